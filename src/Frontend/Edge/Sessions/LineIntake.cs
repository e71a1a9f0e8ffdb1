using System.Buffers;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Splits input into lines and passes them to the protocol driver, until one needs more than a reply.
/// </summary>
internal struct LineIntake
{
    /// <summary>Unsent replies beyond this are flushed before the next line is taken.</summary>
    private const long UnflushedMax = 16 * 1024;

    private LineFramer _framer;

    /// <returns>
    /// True if no complete line is left. False if a line started other work, or the replies must be flushed first.
    /// </returns>
    public bool Take(
        ref ReadOnlySequence<byte> buffer, IProtocolDriver driver, ClientConnection connection, TimeProvider time)
    {
        var before = buffer.Length;
        var isAll = false;
        while (true)
        {
            var isComplete =
                _framer.TryRead(buffer, driver.LineOctetsMax, out var line, out var consumed, out var fault);
            if ((!isComplete || fault != LineFault.None)
                && buffer.Slice(buffer.Start, consumed) is { IsEmpty: false } skipped)
            {
                driver.Skipped(skipped);
            }

            var rest = buffer.Slice(consumed);
            var run = isComplete && fault == LineFault.None && line.IsSingleSegment && !rest.IsEmpty
                && connection.Login is not { IsDelegated: true } ? driver.TakeRun(line.FirstSpan, rest.FirstSpan) : 0;
            if (isComplete && run == 0)
            {
                Take(line, fault, driver, time.GetUtcNow());
            }

            // Advance only after Take, because the line points into the buffer.
            buffer = run == 0 ? rest : rest.Slice(run);
            if (!isComplete)
            {
                isAll = true;
                break;
            }

            // The rights in another user's mailbox are read again before the next line (invariant I11).
            if (!driver.WriteReplies() || connection.Output.UnflushedBytes >= UnflushedMax
                || connection.Login is { IsDelegated: true })
            {
                break;
            }
        }

        if (before > buffer.Length)
        {
            // Only consumed input resets the idle timeout. A line that trickles in and never ends does not
            // (STANXPOP3-V0002, OXSMTP-EV-04).
            connection.Received(before - buffer.Length);
        }

        return isAll;
    }

    private static void Take(
        in ReadOnlySequence<byte> line, LineFault fault, IProtocolDriver driver, DateTimeOffset now)
    {
        if (fault != LineFault.None)
        {
            driver.Fault(fault, now);
        }
        else if (line.IsSingleSegment)
        {
            driver.Line(line.FirstSpan, now);
        }
        else
        {
            // A line that spans segments is copied. The line length limit bounds the copy.
            var length = (int)line.Length;
            var rented = ArrayPool<byte>.Shared.Rent(length);
            line.CopyTo(rented);
            driver.Line(rented.AsSpan(0, length), now);
            ArrayPool<byte>.Shared.Return(rented, clearArray: true);
        }
    }
}
