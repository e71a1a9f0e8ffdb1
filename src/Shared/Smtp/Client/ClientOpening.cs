using System.Buffers;
using System.Text;

namespace MailCluster.Shared.Smtp.Client;

public enum OpeningStep
{
    /// <summary>The caller must send the output and read the next reply.</summary>
    Reply,

    /// <summary>The server accepted EHLO or HELO, and <see cref="ClientOpening.Abilities"/> is set.</summary>
    Open,

    /// <summary>The server rejected the session. <see cref="ClientOpening.Refusal"/> has its reply.</summary>
    Refused,
}

/// <summary>
/// Opens an outbound SMTP session: reads the greeting, sends EHLO, and falls back to HELO if the server rejects EHLO
/// (RFC 5321 §3.2). After STARTTLS it starts again with EHLO (RFC 3207 §4.2).
/// </summary>
/// <param name="ownName">The node's host name for EHLO and HELO, in A-labels.</param>
public sealed class ClientOpening(string ownName)
{
    private Awaited _awaited;

    private enum Awaited : byte
    {
        Greeting,
        Ehlo,
        Helo,
    }

    public HostAbilities? Abilities { get; private set; }

    public HostReply Refusal { get; private set; }

    /// <summary>
    /// The 5yz reply to EHLO, unless it only says that the command is unknown. A server that blocks us there often
    /// closes the connection or answers HELO with a mere 503.
    /// </summary>
    internal HostReply? EhloRefusal { get; private set; }

    /// <summary>Whether the greeting has arrived. The greeting has its own timeout (RFC 5321 §4.5.3.2.1).</summary>
    public bool IsGreeted => _awaited != Awaited.Greeting;

    public OpeningStep Take(in ReplyView reply, IBufferWriter<byte> output)
    {
        if (reply.IsPositive)
        {
            if (_awaited == Awaited.Greeting)
            {
                return SayHello(output);
            }

            Abilities = HostAbilities.Of(reply, _awaited == Awaited.Ehlo);
            return OpeningStep.Open;
        }

        if (_awaited == Awaited.Ehlo && reply.Code >= 500)
        {
            _awaited = Awaited.Helo;
            EhloRefusal = reply.Code is 500 or 502 ? null : reply.Keep();
            return Write("HELO "u8, output);
        }

        Refusal = reply.Code is 500 or 502 or 503 && EhloRefusal is { } first ? first : reply.Keep();
        return OpeningStep.Refused;
    }

    /// <summary>Sends EHLO. After STARTTLS the caller calls this directly, because there is no new greeting.</summary>
    public OpeningStep SayHello(IBufferWriter<byte> output)
    {
        _awaited = Awaited.Ehlo;
        return Write("EHLO "u8, output);
    }

    private OpeningStep Write(ReadOnlySpan<byte> verb, IBufferWriter<byte> output)
    {
        output.Write(verb);
        Encoding.ASCII.GetBytes(ownName, output);
        output.Write("\r\n"u8);
        return OpeningStep.Reply;
    }
}
