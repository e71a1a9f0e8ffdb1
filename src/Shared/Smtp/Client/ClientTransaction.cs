using System.Buffers;

namespace MailCluster.Shared.Smtp.Client;

/// <summary>What a recipient has been told so far.</summary>
public enum ClientFate : byte
{
    /// <summary>Nothing yet.</summary>
    Waiting,

    /// <summary>RCPT was answered with 2yz; the message itself is still to come.</summary>
    Accepted,

    /// <summary>The host has the message for it.</summary>
    Taken,

    /// <summary>4yz, or the connection broke.</summary>
    Deferred,

    /// <summary>5yz.</summary>
    Refused,
}

public readonly record struct ClientAnswer(ClientFate Fate, HostReply Reply);

/// <summary>What the caller does next.</summary>
public enum ClientStep
{
    /// <summary>Send what was written, in one piece, and read the next reply.</summary>
    Reply,

    /// <summary>
    /// Send octets of the message: all of them with their final dot, then <see cref="ClientTransaction.DataSent"/>; or,
    /// when <see cref="ClientTransaction.IsChunked"/>, one piece behind <see cref="ClientTransaction.WriteChunk"/>.
    /// </summary>
    Body,

    /// <summary>Every recipient has its answer.</summary>
    Done,
}

/// <summary>Which reply is awaited: each has a time of its own (RFC 5321 §4.5.3.2).</summary>
public enum ClientWait : byte
{
    Reset,
    Mail,
    Recipient,
    DataStart,

    /// <summary>Of a piece by BDAT that is not the last.</summary>
    Chunk,

    /// <summary>All octets are on their way: until the reply comes, nobody knows whether the host has them.</summary>
    DataEnd,

    /// <summary>Data that was ended empty, since nobody was left to get it (RFC 2920 §3.1).</summary>
    EmptyEnd,
    Nothing,
}

/// <summary>
/// One message to one host, from MAIL to the reply behind its last octet. Replies go in, lines and steps come out. A
/// host with PIPELINING gets MAIL, all RCPT and DATA in one flight (RFC 2920 §3.1): at most 100 recipients, whose
/// replies fit into the buffers of a connection.
/// </summary>
public sealed class ClientTransaction(ClientEnvelope envelope, HostAbilities host)
{
    private const int ServiceClosing = 421;
    private const int BadSequence = 503;

    private readonly ClientAnswer[] _answers = new ClientAnswer[envelope.Recipients.Length];
    private readonly bool _isPipelined = host.Offers(HostExtensions.Pipelining);
    private HostReply? _mailRefusal;
    private int _next;
    private int _accepted;

    /// <summary>In the order of the envelope; final when the transaction is done or has broken.</summary>
    public ReadOnlySpan<ClientAnswer> Answers => _answers;

    public ClientWait Awaited { get; private set; } = ClientWait.Nothing;

    /// <summary>Octets go by BDAT, untouched: only so can binary ones be sent (RFC 3030 §3).</summary>
    public bool IsChunked { get; } = envelope.Kind == SmtpBodyKind.BinaryMime;

    /// <summary>The host has answered MAIL: what happens later is about this message, not the host.</summary>
    public bool IsBegun { get; private set; }

    /// <summary>The host has the transaction still open: RSET comes before the next MAIL.</summary>
    public bool MustReset { get; private set; }

    /// <summary>Nothing more can be said on this connection.</summary>
    public bool MustClose { get; private set; }

    /// <summary>
    /// MAIL was "out of sequence": the host takes a second message of a connection only behind RSET.
    /// </summary>
    public bool WantsReset => _mailRefusal is { Code: BadSequence };

    public ClientStep Begin(IBufferWriter<byte> output, bool resetsFirst)
    {
        Awaited = ClientWait.Mail;
        if (resetsFirst)
        {
            output.Write("RSET\r\n"u8);
            Awaited = ClientWait.Reset;
            if (!_isPipelined)
            {
                return ClientStep.Reply;
            }
        }

        ClientCommands.WriteMail(output, envelope, host);
        if (_isPipelined)
        {
            foreach (ref readonly var recipient in envelope.Recipients.AsSpan())
            {
                ClientCommands.WriteRecipient(output, recipient, host, envelope.IsSmtpUtf8);
            }

            output.Write(IsChunked ? default : "DATA\r\n"u8);
        }

        return ClientStep.Reply;
    }

    public ClientStep Take(in ReplyView reply, IBufferWriter<byte> output)
    {
        if (reply.Code == ServiceClosing)
        {
            return Close(reply.Keep());
        }

        switch (Awaited)
        {
            case ClientWait.Reset:
                return reply.IsPositive ? AfterReset(output) : Close(reply.Keep());
            case ClientWait.Mail:
                return TakeMail(reply, output);
            case ClientWait.Recipient:
                return TakeRecipient(reply, output);
            case ClientWait.DataStart:
                return TakeDataStart(reply, output);
            case ClientWait.Chunk when reply.IsPositive:
                return ClientStep.Body;
            case ClientWait.Chunk or ClientWait.DataEnd:
                if (reply.IsIntermediate)
                {
                    return Close(reply.Keep());
                }

                // RFC 3030 §2: behind a BDAT that failed the host's transaction is nobody knows where.
                MustReset = IsChunked && !reply.IsPositive;
                return End(reply.Keep());
            default:
                return End(default);
        }
    }

    /// <summary>The final dot is on its way.</summary>
    public ClientStep DataSent()
    {
        Awaited = ClientWait.DataEnd;
        return ClientStep.Reply;
    }

    /// <param name="octets">That follow at once, in the same write.</param>
    public ClientStep WriteChunk(IBufferWriter<byte> output, int octets, bool isLast)
    {
        ClientCommands.WriteChunk(output, octets, isLast);
        Awaited = isLast ? ClientWait.DataEnd : ClientWait.Chunk;
        return ClientStep.Reply;
    }

    /// <summary>The connection has ended or cannot be understood: who has no final answer is deferred.</summary>
    public ClientStep Close(HostReply why)
    {
        MustClose = true;
        for (var i = 0; i < _answers.Length; i++)
        {
            if (_answers[i].Fate is ClientFate.Waiting or ClientFate.Accepted)
            {
                _answers[i] = _mailRefusal is { } refusal
                    ? new ClientAnswer(FateOf(refusal.Code), refusal)
                    : new ClientAnswer(ClientFate.Deferred, why);
            }
        }

        return ClientStep.Done;
    }

    /// <summary>
    /// Whether a reply to RCPT means that the transaction has enough recipients: status X.5.3, or 452 or the older 552
    /// (RFC 5321 §4.5.3.1.10). A full mailbox has those codes too, but a status of X.2.X.
    /// </summary>
    internal static bool SaysTooManyRecipients(int code, string status) =>
        status is "4.5.3" or "5.5.3" || (code is 452 or 552 && status is not [_, '.', '2', '.', ..]);

    private static ClientFate FateOf(int code) => code switch
    {
        < 300 => ClientFate.Taken,
        < 500 => ClientFate.Deferred,
        _ => ClientFate.Refused,
    };

    private ClientStep AfterReset(IBufferWriter<byte> output)
    {
        Awaited = ClientWait.Mail;
        if (!_isPipelined)
        {
            ClientCommands.WriteMail(output, envelope, host);
        }

        return ClientStep.Reply;
    }

    private ClientStep TakeMail(in ReplyView reply, IBufferWriter<byte> output)
    {
        if (reply.IsIntermediate)
        {
            return Close(reply.Keep());
        }

        IsBegun = true;
        if (!reply.IsPositive)
        {
            _mailRefusal = reply.Keep();
            if (!_isPipelined)
            {
                return End(default);
            }
        }

        Awaited = ClientWait.Recipient;
        return WriteNextRecipient(output);
    }

    private ClientStep TakeRecipient(in ReplyView reply, IBufferWriter<byte> output)
    {
        if (reply.IsIntermediate)
        {
            return Close(reply.Keep());
        }

        if (reply.IsPositive)
        {
            _answers[_next] = new ClientAnswer(ClientFate.Accepted, default);
            _accepted++;
        }
        else
        {
            var said = reply.Keep();
            var isTooMany = _accepted > 0 && SaysTooManyRecipients(said.Code, said.Status);
            _answers[_next] = new ClientAnswer(isTooMany ? ClientFate.Deferred : FateOf(reply.Code), said);
        }

        return ++_next < _answers.Length ? WriteNextRecipient(output) : AfterRecipients(output);
    }

    private ClientStep WriteNextRecipient(IBufferWriter<byte> output)
    {
        if (!_isPipelined)
        {
            ClientCommands.WriteRecipient(output, envelope.Recipients[_next], host, envelope.IsSmtpUtf8);
        }

        return ClientStep.Reply;
    }

    private ClientStep AfterRecipients(IBufferWriter<byte> output)
    {
        var isWanted = _accepted > 0 && _mailRefusal is null;
        if (!isWanted && (IsChunked || !_isPipelined))
        {
            MustReset = true;
            return End(default);
        }

        if (IsChunked)
        {
            return ClientStep.Body;
        }

        Awaited = ClientWait.DataStart;
        if (!_isPipelined)
        {
            output.Write("DATA\r\n"u8);
        }

        return ClientStep.Reply;
    }

    private ClientStep TakeDataStart(in ReplyView reply, IBufferWriter<byte> output)
    {
        if (reply.IsPositive)
        {
            return Close(reply.Keep());
        }

        if (!reply.IsIntermediate)
        {
            MustReset = true;
            return End(reply.Keep());
        }

        if (_accepted == 0)
        {
            output.Write(".\r\n"u8);
            Awaited = ClientWait.EmptyEnd;
            return ClientStep.Reply;
        }

        // MAIL refused, RCPT accepted: the host is in another transaction, whose recipients would get an empty message.
        return _mailRefusal is { } refusal ? Close(refusal) : ClientStep.Body;
    }

    /// <param name="last">For those that RCPT accepted.</param>
    private ClientStep End(HostReply last)
    {
        Awaited = ClientWait.Nothing;
        for (var i = 0; i < _answers.Length; i++)
        {
            if (_mailRefusal is { } refusal)
            {
                _answers[i] = new ClientAnswer(FateOf(refusal.Code), refusal);
            }
            else if (_answers[i].Fate == ClientFate.Accepted)
            {
                _answers[i] = new ClientAnswer(FateOf(last.Code), last);
            }
        }

        return ClientStep.Done;
    }
}
