using System.Buffers;
using System.Text;

namespace MailCluster.Shared.Smtp.Client;

public enum OpeningStep
{
    /// <summary>Send what was written and read the next reply.</summary>
    Reply,

    /// <summary>The host knows who we are: <see cref="ClientOpening.Abilities"/> are there.</summary>
    Open,

    /// <summary>It takes no mail now, or not from us: <see cref="ClientOpening.Refusal"/> says so.</summary>
    Refused,
}

/// <summary>
/// Greeting, EHLO, and HELO when the host does not know EHLO (RFC 5321 §3.2). Under a new TLS layer it begins again
/// with EHLO (RFC 3207 §4.2).
/// </summary>
/// <param name="ownName">What we call ourselves: the node's name with A-labels.</param>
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

    /// <summary>The greeting is over: RFC 5321 §4.5.3.2.1 gives it a time of its own.</summary>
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

    /// <summary>EHLO, without a greeting before it: under new TLS.</summary>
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
