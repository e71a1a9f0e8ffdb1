using System.Buffers.Text;
using System.Globalization;
using System.Text;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Clients;

/// <summary>One IMAP connection.</summary>
internal sealed class ImapClient(EventLoop loop, CommandMeter? commands = null) : IDisposable
{
    private const int ResponseMax = 256 * 1024 * 1024;

    private readonly CommandTimer _timer = new(commands);
    private int _commands;

    /// <summary>The result code for a continuation request ("+"), sent for a literal or during IDLE.</summary>
    private const int Waits = 2;

    public Connection Connection { get; } = new(loop);

    /// <summary>
    /// The callback for untagged responses. It gets the text without the leading "* " and without literals, and the
    /// first literal as a separate argument.
    /// </summary>
    public ResponseTaker? Untagged { get; set; }

    public delegate void ResponseTaker(string response, ReadOnlySpan<byte> literal);

    public void Dispose() => Connection.Dispose();

    /// <summary>Connects, reads the greeting, and starts TLS if options are given.</summary>
    public async ValueTask<Outcome> OpenAsync(
        TargetAddresses target, SourcePool sources, System.Net.Security.SslClientAuthenticationOptions? tls)
    {
        var isImplicit = tls is not null && target.Imaps is not null;
        var isConnected = await sources.ConnectAsync(Connection, (isImplicit ? target.Imaps : target.Imap)!);
        var outcome = _timer.End(Stage.Connect, isConnected, Connection);
        if (outcome.IsDone && isImplicit)
        {
            outcome = _timer.End(Stage.Tls, await Connection.StartTlsAsync(target.TlsFor("imaps", tls!)), Connection);
        }

        if (outcome.IsDone)
        {
            outcome = End(Stage.Greeting, await ReadGreetingAsync());
        }

        if (!outcome.IsDone || tls is null || isImplicit)
        {
            return outcome;
        }

        Write("STARTTLS");
        var starts = await Connection.FlushAsync() ? await ReadAsync() : 0;
        if (starts != 1)
        {
            return End(Stage.Tls, starts);
        }

        return _timer.End(Stage.Tls, await Connection.StartTlsAsync(target.TlsFor("imap", tls)), Connection);
    }

    public ValueTask<Outcome> LogInAsync(Population users, int user) =>
        AskAsync(Stage.Login, $"LOGIN \"{users.AddressText(user)}\" \"{users.PasswordText(user)}\"");

    /// <summary>Sends a command and reads up to its tagged response.</summary>
    public async ValueTask<Outcome> AskAsync(Stage stage, string command)
    {
        Write(command);
        var code = await Connection.FlushAsync() ? await ReadAsync() : 0;
        return End(stage, code);
    }

    /// <summary>Runs IDLE for the given time.</summary>
    public async ValueTask<Outcome> IdleAsync(Pause pause, long nanoseconds)
    {
        if (await BeginIdleAsync() is { IsDone: false } failure)
        {
            return failure;
        }

        await pause.For(nanoseconds);
        return await EndIdleAsync();
    }

    public async ValueTask<Outcome> BeginIdleAsync()
    {
        Write("IDLE");
        var code = await Connection.FlushAsync() ? await ReadAsync() : 0;
        return code switch
        {
            Waits => End(Stage.Idle, 1),
            1 => End(Stage.Idle, Outcome.Bad),
            _ => End(Stage.Idle, code),
        };
    }

    public async ValueTask<Outcome> EndIdleAsync()
    {
        var code = await SendDoneAsync() ? await ReadAsync() : 0;
        return OutcomeOf(Stage.Idle, code);
    }

    /// <summary>Continues an IDLE until the session ends, and returns why it ended.</summary>
    /// <param name="renewal">Nanoseconds after which IDLE is issued again, to avoid a logout (RFC 2177 §3).</param>
    public async ValueTask<Outcome> StayIdleAsync(long renewal)
    {
        var timer = new IdleRenewal(this);
        Connection.Timeout += renewal;
        var outcome = Outcome.Done;
        while (outcome.IsDone)
        {
            loop.Wheel.Set(timer, loop.Now + renewal);
            var code = await ReadAsync();
            loop.Wheel.Clear(timer);
            await timer.Sending;
            outcome = code == 1 ? await BeginIdleAsync() : OutcomeOf(Stage.Idle, code);
        }

        return outcome;
    }

    private ValueTask<bool> SendDoneAsync()
    {
        Connection.Write("DONE\r\n"u8);
        return Connection.FlushAsync();
    }

    private void Write(string command)
    {
        _timer.Restart();
        Connection.Write(
            Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"a{++_commands} {command}\r\n")));
    }

    private async ValueTask<int> ReadGreetingAsync()
    {
        while (true)
        {
            if (ResponseLength(Connection.Received) is > 0 and var length)
            {
                var isOk = Connection.Received.StartsWith("* OK"u8);
                Connection.Take(length);
                return isOk ? 1 : Outcome.No;
            }

            if (!await Connection.FillAsync())
            {
                return 0;
            }
        }
    }

    /// <summary>
    /// Reads up to a tagged response or continuation request. Returns 1 for OK, <see cref="Waits"/>,
    /// <see cref="Outcome.No"/>, <see cref="Outcome.Bad"/>, or 0 if the connection closed.
    /// </summary>
    private async ValueTask<int> ReadAsync()
    {
        while (true)
        {
            if (ResponseLength(Connection.Received) is > 0 and var length)
            {
                var code = Take(Connection.Received[..length]);
                Connection.Take(length);
                if (code != 0)
                {
                    return code;
                }
            }
            else if (Connection.Received.Length > ResponseMax || !await Connection.FillAsync())
            {
                return 0;
            }
        }
    }

    /// <summary>Handles one response. Returns 0 for an untagged one, after which more will follow.</summary>
    private int Take(ReadOnlySpan<byte> response)
    {
        if (response[0] == (byte)'+')
        {
            return Waits;
        }

        if (response[0] == (byte)'*')
        {
            if (Untagged is { } taker)
            {
                var literal = TakeLiteral(response, out var text);
                taker(text, literal);
            }

            return 0;
        }

        var status = response[(response.IndexOf((byte)' ') + 1)..];
        return status.StartsWith("OK"u8) ? 1 : status.StartsWith("NO"u8) ? Outcome.No : Outcome.Bad;
    }

    private static ReadOnlySpan<byte> TakeLiteral(ReadOnlySpan<byte> response, out string text)
    {
        var first = response[..(response.IndexOf((byte)'\n') + 1)];
        if (!TryReadLiteral(first, out var octets))
        {
            text = Encoding.Latin1.GetString(response[2..].TrimEnd("\r\n"u8));
            return default;
        }

        var rest = response[(first.Length + octets)..];
        text = Encoding.Latin1.GetString(first[2..]) + Encoding.Latin1.GetString(rest);
        return response.Slice(first.Length, octets);
    }

    /// <summary>Returns the length of the first response including its literals, or 0 if it is incomplete.</summary>
    private static int ResponseLength(ReadOnlySpan<byte> received)
    {
        for (var at = 0; ;)
        {
            var end = received[at..].IndexOf((byte)'\n');
            if (end < 0)
            {
                return 0;
            }

            var line = received.Slice(at, end + 1);
            at += line.Length;
            if (!TryReadLiteral(line, out var octets))
            {
                return at;
            }

            at += octets;
            if (at >= received.Length)
            {
                return 0;
            }
        }
    }

    private static bool TryReadLiteral(ReadOnlySpan<byte> line, out int octets)
    {
        octets = 0;
        return line.EndsWith("}\r\n"u8) && line.LastIndexOf((byte)'{') is >= 0 and var at
            && Utf8Parser.TryParse(line[(at + 1)..], out octets, out var length) && at + length + 4 == line.Length;
    }

    /// <summary>Records the end of a command, whose code is 1 if it succeeded.</summary>
    private Outcome End(Stage stage, int code) => _timer.End(stage, OutcomeOf(stage, code));

    private Outcome OutcomeOf(Stage stage, int code) => code switch
    {
        1 => Outcome.Done,
        0 => Outcome.Lost(stage, Connection),
        _ => Outcome.Refused(stage, code),
    };

    private sealed class IdleRenewal(ImapClient client) : WheelTimer
    {
        public Task Sending { get; private set; } = Task.CompletedTask;

        public override void Fire() => Sending = client.SendDoneAsync().AsTask();
    }
}
