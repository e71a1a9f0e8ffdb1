using System.Buffers.Text;
using System.Runtime.CompilerServices;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Clients;

/// <summary>One POP3 connection.</summary>
internal sealed class Pop3Client(EventLoop loop, CommandMeter? commands = null) : IDisposable
{
    private const int LineMax = 16 * 1024;
    private const int MessageMax = 256 * 1024 * 1024;

    private readonly CommandTimer _timer = new(commands);
    private int _bodyTaken;

    public Connection Connection { get; } = new(loop);

    /// <summary>The message count that STAT reported.</summary>
    public int Messages { get; private set; }

    public bool IsOpen => Connection.IsOpen;

    public void Dispose() => Connection.Dispose();

    /// <summary>Connects and waits for the greeting.</summary>
    public async ValueTask<Outcome> OpenAsync(
        TargetAddresses target, SourcePool sources, System.Net.Security.SslClientAuthenticationOptions? tls)
    {
        var isImplicit = tls is not null && target.Pop3s is not null;
        var isConnected = await sources.ConnectAsync(Connection, (isImplicit ? target.Pop3s : target.Pop3)!);
        var outcome = _timer.End(Stage.Connect, isConnected, Connection);
        if (outcome.IsDone && isImplicit)
        {
            outcome = _timer.End(Stage.Tls, await Connection.StartTlsAsync(target.TlsFor("pop3s", tls!)), Connection);
        }

        if (outcome.IsDone)
        {
            outcome = End(Stage.Greeting, await ReadStatusAsync());
        }

        if (!outcome.IsDone || tls is null || isImplicit)
        {
            return outcome;
        }

        if (await AskAsync("STLS\r\n"u8) is var starts and not 1)
        {
            return End(Stage.Tls, starts);
        }

        return _timer.End(Stage.Tls, await Connection.StartTlsAsync(target.TlsFor("pop3", tls)), Connection);
    }

    public async ValueTask<Outcome> LogInAsync(Population users, int user)
    {
        Connection.Write("USER "u8);
        Connection.Write(users.Address(user));
        if (await AskAsync("\r\n"u8) is var name and not 1)
        {
            return End(Stage.Login, name);
        }

        Connection.Write("PASS "u8);
        Connection.Write(users.Password(user));
        return End(Stage.Login, await AskAsync("\r\n"u8));
    }

    public async ValueTask<Outcome> StatAsync() => End(Stage.Stat, await AskAsync("STAT\r\n"u8));

    public async ValueTask<Outcome> QuitAsync() => End(Stage.Quit, await AskAsync("QUIT\r\n"u8));

    public async ValueTask<Outcome> MarkAsync(int number)
    {
        WriteNumbered("DELE "u8, number);
        return End(Stage.Dele, await AskAsync(default));
    }

    /// <summary>Sends UIDL. The listing is then in <see cref="Message"/>.</summary>
    public async ValueTask<Outcome> ListIdsAsync()
    {
        Connection.Write("UIDL\r\n"u8);
        await Connection.FlushAsync();
        return await ReadMessageAsync(Stage.Uidl);
    }

    public void WriteRetrieve(int number) => WriteNumbered("RETR "u8, number);

    /// <summary>
    /// Reads the response to RETR. <see cref="Message"/> stays valid until the next response is read.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<Outcome> ReadMessageAsync(Stage stage = Stage.Retr)
    {
        if (await ReadStatusAsync() is var code and not 1)
        {
            return End(stage, code);
        }

        // In an empty message, the terminating dot is the first line.
        for (var looked = 0; ;)
        {
            var received = Connection.Received;
            if (received.StartsWith(".\r\n"u8))
            {
                _bodyTaken = 3;
                return End(stage, 1);
            }

            var end = received.Length <= looked ? -1 : received[looked..].IndexOf("\r\n.\r\n"u8);
            if (end >= 0)
            {
                _bodyTaken = looked + end + 5;
                return End(stage, 1);
            }

            looked = Math.Max(0, received.Length - 4);
            if (received.Length > MessageMax || !await Connection.FillAsync())
            {
                return End(stage, 0);
            }
        }
    }

    /// <summary>The message as RETR sent it, still dot-stuffed.</summary>
    public ReadOnlySpan<byte> Message => _bodyTaken <= 3 ? default : Connection.Received[..(_bodyTaken - 3)];

    /// <summary>Returns 1 for +OK, -1 for -ERR, or 0 if the connection closed.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<int> ReadStatusAsync()
    {
        TakeMessage();
        while (true)
        {
            var line = Connection.Received;
            var end = line.IndexOf((byte)'\n');
            if (end < 0)
            {
                if (line.Length > LineMax || !await Connection.FillAsync())
                {
                    return 0;
                }

                continue;
            }

            var isOk = line.StartsWith("+OK"u8);
            if (isOk && line.Length > 4 && Utf8Parser.TryParse(line[4..], out int count, out _))
            {
                Messages = count;
            }

            Connection.Take(end + 1);
            return isOk ? 1 : -1;
        }
    }

    public async ValueTask<int> SendAsync(ReadOnlyMemory<byte> octets)
    {
        Connection.Write(octets.Span);
        return await Connection.FlushAsync() ? await ReadStatusAsync() : 0;
    }

    private ValueTask<int> AskAsync(ReadOnlySpan<byte> command)
    {
        Connection.Write(command);
        return SendAsync(ReadOnlyMemory<byte>.Empty);
    }

    private void TakeMessage()
    {
        if (_bodyTaken > 0)
        {
            Connection.Take(_bodyTaken);
            _bodyTaken = 0;
        }
    }

    private void WriteNumbered(ReadOnlySpan<byte> verb, int number)
    {
        var room = Connection.Room(24);
        verb.CopyTo(room);
        Utf8Formatter.TryFormat(number, room[verb.Length..], out var length);
        length += verb.Length;
        room[length++] = (byte)'\r';
        room[length++] = (byte)'\n';
        Connection.Advance(length);
    }

    /// <summary>Records the end of a command, whose code is 1 if it succeeded.</summary>
    private Outcome End(Stage stage, int code) => _timer.End(stage, OutcomeOf(stage, code));

    private Outcome OutcomeOf(Stage stage, int code) => code switch
    {
        1 => Outcome.Done,
        0 => Outcome.Lost(stage, Connection),
        _ => Outcome.Refused(stage, code),
    };
}
