using System.Buffers.Binary;
using System.Net.Sockets;

namespace MailCluster.Remote.Milter;

/// <summary>
/// The client for one milter. Messages are checked concurrently, each on its own connection. Connections are reused if
/// the milter supports that (QUIT_NC in protocol version 6).
/// </summary>
/// <param name="timeout">The time limit for one message, from connecting to the verdict.</param>
public sealed class MilterClient(MilterAddress address, TimeSpan timeout, TimeProvider time) : IDisposable
{
    /// <summary>The maximum number of idle connections. Each one occupies a thread in the milter.</summary>
    private const int KeptMax = 16;

    /// <summary>The idle timeout. A firewall or a restart may have silently dropped an older connection.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Stack<Kept> _kept = [];
    private bool _isDisposed;

    /// <exception cref="OperationCanceledException">The caller cancelled the operation.</exception>
    public async ValueTask<MilterVerdict> AskAsync(MilterMessage message, CancellationToken cancellationToken)
    {
        using var clock = new MilterTime(time, timeout, cancellationToken);
        while (true)
        {
            var kept = Take();
            try
            {
                return await AskAsync(message, kept, clock).ConfigureAwait(false);
            }
            catch (Exception e) when (e is SocketException or MilterFaultException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (e is not OperationCanceledException && kept is { Channel.HasAnswered: false })
                {
                    // The milter closed the pooled connection just as it was reused, so try another one.
                    continue;
                }

                return e switch
                {
                    MilterFaultException fault => new MilterVerdict.Failed(fault.Fault, fault.Message),
                    SocketException => new MilterVerdict.Failed(MilterFault.Away, e.Message),
                    _ => new MilterVerdict.Failed(MilterFault.Slow, "the milter timed out"),
                };
            }
        }
    }

    /// <summary>Connects and negotiates, without a message. Returns null if that works, and else the cause.</summary>
    internal async Task<string?> ProbeAsync(CancellationToken cancellationToken)
    {
        using var clock = new MilterTime(time, timeout, cancellationToken);
        try
        {
            clock.Step();
            using var channel = new MilterChannel(await address.ConnectAsync(clock.Token).ConfigureAwait(false));
            _ = await NegotiateAsync(channel, clock).ConfigureAwait(false);
            channel.Write(MilterCommand.Quit, []);
            _ = await TrySendAsync(channel, clock).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is SocketException or MilterFaultException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return e is OperationCanceledException ? "it timed out" : e.Message;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            while (_kept.TryPop(out var kept))
            {
                kept.Channel.Dispose();
            }
        }
    }

    private async ValueTask<MilterVerdict> AskAsync(MilterMessage message, Kept? kept, MilterTime clock)
    {
        clock.Step();
        var channel = kept?.Channel ?? new(await address.ConnectAsync(clock.Token).ConfigureAwait(false));
        var isKept = false;
        try
        {
            var agreement = kept?.Agreement ?? await NegotiateAsync(channel, clock).ConfigureAwait(false);
            var conversation = new MilterConversation(channel, agreement, message, clock);
            var verdict = await conversation.RunAsync().ConfigureAwait(false);
            var isGoingOn = conversation.IsOpenEnded && agreement.KnowsNextClient;
            channel.Write(isGoingOn ? MilterCommand.NextClient : MilterCommand.Quit, []);
            isKept = await TrySendAsync(channel, clock).ConfigureAwait(false) && isGoingOn && Keep(channel, agreement);
            return verdict;
        }
        finally
        {
            if (!isKept)
            {
                channel.Dispose();
            }
        }
    }

    /// <summary>Offers the features that we support and reads which of them the milter uses.</summary>
    private static async ValueTask<MilterAgreement> NegotiateAsync(MilterChannel channel, MilterTime clock)
    {
        var offer = new byte[12];
        BinaryPrimitives.WriteUInt32BigEndian(offer, MilterAgreement.VersionMax);
        BinaryPrimitives.WriteUInt32BigEndian(offer.AsSpan(4), (uint)MilterActions.Ours);
        BinaryPrimitives.WriteUInt32BigEndian(offer.AsSpan(8), (uint)MilterSteps.Ours);
        channel.Write(MilterCommand.Negotiate, offer);
        await channel.SendAsync(clock.Token).ConfigureAwait(false);
        var (answer, content) = await channel.ReadAsync(clock.Token).ConfigureAwait(false);
        if (answer != MilterAnswer.Negotiate || content.Length < offer.Length)
        {
            throw new MilterFaultException(MilterFault.Protocol, "invalid reply to option negotiation");
        }

        // The requested actions are not checked: some milters request more than was offered but never use them.
        var version = BinaryPrimitives.ReadUInt32BigEndian(content.Span);
        var steps = (MilterSteps)BinaryPrimitives.ReadUInt32BigEndian(content.Span[8..]);
        return version is >= 2 and <= MilterAgreement.VersionMax
            ? new(version, steps & MilterSteps.Ours)
            : throw new MilterFaultException(MilterFault.Protocol, $"unsupported protocol version {version}");
    }

    /// <summary>Sends the final command and returns false if that fails. The verdict is valid either way.</summary>
    private static async ValueTask<bool> TrySendAsync(MilterChannel channel, MilterTime clock)
    {
        try
        {
            await channel.SendAsync(clock.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    private Kept? Take()
    {
        lock (_gate)
        {
            while (_kept.TryPop(out var kept))
            {
                if (time.GetElapsedTime(kept.Since) < KeptFor && kept.Channel.IsQuiet)
                {
                    kept.Channel.HasAnswered = false;
                    return kept;
                }

                kept.Channel.Dispose();
            }
        }

        return null;
    }

    private bool Keep(MilterChannel channel, MilterAgreement agreement)
    {
        lock (_gate)
        {
            if (_isDisposed || _kept.Count == KeptMax)
            {
                return false;
            }

            _kept.Push(new(channel, agreement, time.GetTimestamp()));
            return true;
        }
    }

    private sealed record Kept(MilterChannel Channel, MilterAgreement Agreement, long Since);
}
