using System.Buffers.Text;
using System.Runtime.CompilerServices;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>One SMTP connection and the message that it is currently sending.</summary>
internal sealed class SmtpClient : IDisposable
{
    private const int PieceMax = 32 * 1024;
    private const int PendingMax = 64 * 1024;
    private const int QueueIdMax = 64;

    private readonly RunContext _run;
    private readonly ClientPlan _plan;
    private readonly Connection _connection;
    private readonly SizeDistribution _sizes;
    private readonly CommandTimer _timer;
    private readonly byte[] _queueId = new byte[QueueIdMax];
    private readonly int[] _users;
    private readonly int[] _accepted;
    private int _queueIdLength;
    private int _recipients;
    private int _acceptedCount;
    private int _sender;
    private long _number;
    private int _size;

    public SmtpClient(RunContext run, ClientPlan plan, SizeDistribution sizes, CommandMeter commands)
    {
        _timer = new CommandTimer(commands);
        _run = run;
        _plan = plan;
        _sizes = sizes;
        _connection = new Connection(run.Loop);
        _users = new int[plan.RecipientsMax];
        _accepted = new int[plan.RecipientsMax];
        run.Connections++;
    }

    public Connection Connection => _connection;

    public bool IsOpen => _connection.IsOpen;

    /// <summary>The size of the most recent body, in bytes.</summary>
    public int Size => _size;

    private bool Submits => _plan.Kind == ClientKind.Submission;

    public void Dispose()
    {
        _connection.Dispose();
        _run.Connections--;
    }

    /// <summary>Connects and prepares the session for mail: greeting, EHLO, and TLS and login if needed.</summary>
    public async ValueTask<Outcome> OpenAsync()
    {
        var target = _run.Targets.Next();
        var encrypts = _plan.Tls > 0 && _run.Random.NextDouble() < _plan.Tls;
        var isImplicit = Submits && encrypts && target.Submissions is not null;
        var (key, address) = (Submits, isImplicit) switch
        {
            (_, true) => ("submissions", target.Submissions),
            (true, _) => ("submission", target.Submission),
            _ => ("smtp", target.Smtp),
        };
        var outcome = _timer.End(Stage.Connect, await _run.Sources.ConnectAsync(_connection, address!), _connection);
        if (outcome.IsDone && isImplicit)
        {
            outcome = _timer.End(Stage.Tls, await _connection.StartTlsAsync(target.TlsFor(key, _run.Tls)), _connection);
        }

        if (outcome.IsDone)
        {
            outcome = Expect(Stage.Greeting, await ReadReplyAsync(), 220);
        }

        if (outcome.IsDone)
        {
            outcome = Expect(Stage.Ehlo, await AskAsync("EHLO load.invalid\r\n"u8), 250);
        }

        if (outcome.IsDone && encrypts && !isImplicit)
        {
            outcome = await StartTlsAsync(target.TlsFor(key, _run.Tls));
        }

        if (outcome.IsDone && Submits)
        {
            outcome = await LogInAsync();
        }

        return outcome;
    }

    /// <summary>Buffers MAIL, RCPT and DATA for the next message, or only MAIL in lockstep.</summary>
    public void WriteEnvelope()
    {
        _number = _run.NextNumber();
        _size = LoadMessage.BodySize(_sizes.Draw(_run.Random));
        if (!Submits)
        {
            _sender = _run.Users.Draw(_run.Random, 0);
        }

        _connection.Write("MAIL FROM:<"u8);
        WriteSender();
        _connection.Write(">\r\n"u8);
        // Half of the messages have one recipient, a quarter have two, and so on.
        _recipients = 1;
        while (_recipients < _users.Length && _run.Random.Next(2) == 0)
        {
            _recipients++;
        }

        for (var index = 0; index < _recipients; index++)
        {
            var user = _run.Users.Draw(_run.Random, Submits ? 0 : _plan.Tenant);
            if (_users.AsSpan(0, index).Contains(user))
            {
                _recipients = index; // a repeated recipient gets one copy, which the ledger would see as a loss
                break;
            }

            _users[index] = user;
        }

        if (!_plan.Lockstep)
        {
            for (var index = 0; index <= _recipients; index++)
            {
                WriteAfterMail(index);
            }
        }
    }

    /// <summary>Reads the replies to the commands from <see cref="WriteEnvelope"/>.</summary>
    /// <param name="notes">Counts a refused recipient when the message is accepted for the others.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<Outcome> ReadEnvelopeAsync(OperationMeter notes)
    {
        // Commands that fail only because an earlier one was refused are not counted.
        _timer.Restart();
        var mail = ExpectPositive(Stage.Mail, await ReadReplyAsync());
        var refusal = mail;
        _acceptedCount = 0;
        for (var index = 0; index < _recipients; index++)
        {
            var code = await ReplyAfterMailAsync(index);
            var recipient = mail.IsDone ? ExpectPositive(Stage.Rcpt, code) : mail;
            if (code is >= 200 and < 300)
            {
                _accepted[_acceptedCount++] = _users[index];
            }
            else if (refusal.IsDone)
            {
                refusal = recipient;
            }
        }

        var reply = await ReplyAfterMailAsync(_recipients);
        if (reply != 354 && _acceptedCount == 0)
        {
            return refusal;
        }

        var data = Expect(Stage.Data, reply, 354);
        if (!data.IsDone)
        {
            return refusal.IsDone ? data : refusal;
        }

        if (!refusal.IsDone)
        {
            notes.Note(refusal);
        }

        return Outcome.Done;
    }

    /// <summary>Buffers the header, body and final dot. The next flush sends whatever is still buffered.</summary>
    public async ValueTask WriteMessageAsync()
    {
        var to = _run.Users.Address(_users[0]);
        var room = _connection.Room(LoadMessage.HeaderSizeMax + (3 * to.Length));
        _connection.Advance(_run.Message.WriteHeader(room, _number, _size, Sender(), to));
        for (var offset = 0; offset < _size - 2;)
        {
            var piece = _run.Message.Piece(_number, _size, offset);
            piece = piece[..Math.Min(piece.Length, PieceMax)];
            _connection.Write(piece.Span);
            offset += piece.Length;
            if (_connection.Pending > PendingMax && !await _connection.FlushAsync())
            {
                return;
            }
        }

        _connection.Write("\r\n.\r\n"u8);
    }

    /// <summary>Reads the final reply to a message. The next envelope may already have been sent.</summary>
    public async ValueTask<Outcome> ReadVerdictAsync(Sent sent)
    {
        var outcome = ExpectPositive(Stage.Body, await ReadReplyAsync());
        if (!outcome.IsDone)
        {
            return outcome;
        }

        _run.Ledger?.Acknowledge(sent.Number, _queueId.AsSpan(0, _queueIdLength), sent.Users.Span);
        return Outcome.Done;
    }

    /// <summary>Captures the current message's details, which pipelining the next envelope would overwrite.</summary>
    public Sent Take() => new(_number, _size, _accepted.AsMemory(0, _acceptedCount));

    public async ValueTask QuitAsync()
    {
        _timer.Restart();
        ExpectPositive(Stage.Quit, await AskAsync("QUIT\r\n"u8));
    }

    /// <summary>Reads all lines of a reply and returns its code, or 0 if the connection closed.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<int> ReadReplyAsync()
    {
        while (true)
        {
            var line = _connection.Received;
            var end = line.IndexOf((byte)'\n');
            if (end < 0)
            {
                if (line.Length > 16 * 1024 || !await _connection.FillAsync())
                {
                    return 0;
                }

                continue;
            }

            line = line[..end];
            var isCode = Utf8Parser.TryParse(line, out int code, out var digits) && digits == 3;
            var isLast = line.Length < 4 || line[3] != (byte)'-';
            if (isLast && code == 250)
            {
                KeepQueueId(line);
            }

            _connection.Take(end + 1);
            if (!isCode)
            {
                return 0;
            }

            if (isLast)
            {
                return code;
            }
        }
    }

    public async ValueTask<int> AskAsync(ReadOnlyMemory<byte> command)
    {
        _connection.Write(command.Span);
        return await _connection.FlushAsync() ? await ReadReplyAsync() : 0;
    }

    private ValueTask<int> AskAsync(ReadOnlySpan<byte> command)
    {
        _connection.Write(command);
        return AskAsync(ReadOnlyMemory<byte>.Empty);
    }

    /// <summary>Buffers the RCPT with this index, or DATA if the index is the number of recipients.</summary>
    private void WriteAfterMail(int index)
    {
        if (index == _recipients)
        {
            _connection.Write("DATA\r\n"u8);
            return;
        }

        _connection.Write("RCPT TO:<"u8);
        _connection.Write(_run.Users.Address(_users[index]));
        _connection.Write(">\r\n"u8);
    }

    /// <summary>Reads the reply to a RCPT or to DATA. In lockstep, it sends that command first.</summary>
    private ValueTask<int> ReplyAfterMailAsync(int index)
    {
        if (!_plan.Lockstep)
        {
            return ReadReplyAsync();
        }

        WriteAfterMail(index);
        _timer.Restart();
        return AskAsync(ReadOnlyMemory<byte>.Empty);
    }

    private async ValueTask<Outcome> StartTlsAsync(System.Net.Security.SslClientAuthenticationOptions tls)
    {
        if (await AskAsync("STARTTLS\r\n"u8) is var code and not 220)
        {
            return Expect(Stage.Tls, code, 220);
        }

        var outcome = _timer.End(Stage.Tls, await _connection.StartTlsAsync(tls), _connection);
        if (!outcome.IsDone)
        {
            return outcome;
        }

        return Expect(Stage.Ehlo, await AskAsync("EHLO load.invalid\r\n"u8), 250);
    }

    private async ValueTask<Outcome> LogInAsync()
    {
        _sender = _run.Users.Draw(_run.Random, _plan.Tenant);
        var address = _run.Users.AddressText(_sender);
        var plain = Convert.ToBase64String(
            System.Text.Encoding.ASCII.GetBytes($"\0{address}\0{_run.Users.PasswordText(_sender)}"));
        var code = await AskAsync(System.Text.Encoding.ASCII.GetBytes($"AUTH PLAIN {plain}\r\n"));
        return Expect(Stage.Auth, code, 235);
    }

    private ReadOnlySpan<byte> Sender() => Submits ? _run.Users.Address(_sender) : "sender@load.invalid"u8;

    private void WriteSender() => _connection.Write(Sender());

    /// <summary>Stores the queue id: the last word of "250 2.6.0 ... ID", without brackets.</summary>
    private void KeepQueueId(ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd("\r .>"u8);
        var id = line[(line.LastIndexOfAny(" <="u8) + 1)..];
        id = id[..Math.Min(id.Length, QueueIdMax)];
        id.CopyTo(_queueId);
        _queueIdLength = id.Length;
    }

    private Outcome Expect(Stage stage, int code, int expected) =>
        _timer.End(stage, code == expected ? Outcome.Done : Failure(stage, code));

    private Outcome ExpectPositive(Stage stage, int code) =>
        _timer.End(stage, code is >= 200 and < 300 ? Outcome.Done : Failure(stage, code));

    private Outcome Failure(Stage stage, int code) =>
        code == 0 ? Outcome.Lost(stage, _connection) : Outcome.Refused(stage, code);
}

/// <summary>A message that has been sent and is waiting for the server's reply.</summary>
internal readonly record struct Sent(long Number, int Size, ReadOnlyMemory<int> Users);
