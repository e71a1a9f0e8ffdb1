using System.Buffers;
using System.Globalization;
using System.Text;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// One user's HTTP/1.1 connection (RFC 9112). Unlike HttpClient, it runs on the event loop and uses the run's source
/// addresses. It connects again after "Connection: close", with which a draining node sends its clients elsewhere.
/// </summary>
internal sealed class HttpConnection(RunContext run, int user, bool usesTls, CommandMeter commands) : IDisposable
{
    private const int LineMax = 64 << 10;
    private const int BodyMax = 256 << 20;

    private readonly ArrayBufferWriter<byte> _body = new();
    private readonly CommandTimer _timer = new(commands);
    private Connection _connection = new(run.Loop);
    private string _host = "";

    /// <summary>The body of the last response.</summary>
    public ReadOnlySpan<byte> Body => _body.WrittenSpan;

    /// <summary>The Location field of the last response, if it had one.</summary>
    public string? Location { get; private set; }

    public void Dispose() => _connection.Dispose();

    /// <summary>Posts the JSON text, or sends GET without one. Any status but 200 is a failure.</summary>
    public async ValueTask<Outcome> SendAsync(Stage stage, string path, string? json = null)
    {
        Location = null;
        if (!_connection.IsOpen && await OpenAsync() is { IsDone: false } failure)
        {
            return failure;
        }

        var login = Encoding.UTF8.GetBytes($"{run.Users.AddressText(user)}:{run.Users.PasswordText(user)}");
        var content = json is null ? ""
            : $"Content-Type: application/json\r\nContent-Length: {Encoding.UTF8.GetByteCount(json)}\r\n";
        _connection.Write(Encoding.UTF8.GetBytes(
            $"{(json is null ? "GET" : "POST")} {path} HTTP/1.1\r\nHost: {_host}\r\n"
            + $"Authorization: Basic {Convert.ToBase64String(login)}\r\n{content}\r\n{json}"));
        if (!await _connection.FlushAsync() || await ReadResponseAsync() is not { } status)
        {
            return _timer.End(stage, Outcome.Lost(stage, _connection));
        }

        var outcome = status == 200 ? Outcome.Done : Outcome.Refused(stage, status);

        // The session's redirect counts as part of the request that follows it.
        return stage == Stage.Login && Location is not null ? outcome : _timer.End(stage, outcome);
    }

    private static int? NumberOf(string? text, NumberStyles style) =>
        int.TryParse(text, style, CultureInfo.InvariantCulture, out var number) && number >= 0 ? number : null;

    private async ValueTask<Outcome> OpenAsync()
    {
        var target = run.Targets.Next();
        _connection = new Connection(run.Loop);
        _host = target.Target.Names?.GetValueOrDefault("jmap") ?? target.Target.Jmap!.ToString();
        var outcome = _timer.End(Stage.Connect, await run.Sources.ConnectAsync(_connection, target.Jmap!), _connection);
        if (!outcome.IsDone || !usesTls)
        {
            return outcome;
        }

        return _timer.End(Stage.Tls, await _connection.StartTlsAsync(target.TlsFor("jmap", run.Tls)), _connection);
    }

    private async ValueTask<int?> ReadResponseAsync()
    {
        var status = NumberOf((await ReadLineAsync())?.Split(' ').ElementAtOrDefault(1), NumberStyles.None);
        var fields = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        while (status is not null && (await ReadLineAsync())?.Split(':', 2) is [var name, var value])
        {
            fields[name] = value.Trim();
        }

        _body.ResetWrittenCount();
        Location = fields.GetValueOrDefault("Location");
        var isComplete = fields.ContainsKey("Transfer-Encoding") ? await ReadChunksAsync()
            : NumberOf(fields.GetValueOrDefault("Content-Length"), NumberStyles.None) is { } length
                && await ReadBodyAsync(length);
        if (!isComplete || fields.GetValueOrDefault("Connection") == "close")
        {
            _connection.Dispose();
        }

        return isComplete ? status : null;
    }

    private async ValueTask<bool> ReadChunksAsync()
    {
        while (NumberOf(await ReadLineAsync(), NumberStyles.HexNumber) is { } size
            && await ReadBodyAsync(size) && await ReadLineAsync() == "")
        {
            if (size == 0)
            {
                return true;
            }
        }

        return false;
    }

    private async ValueTask<bool> ReadBodyAsync(int length)
    {
        while (length > 0 && _body.WrittenCount < BodyMax
            && (!_connection.Received.IsEmpty || await _connection.FillAsync()))
        {
            var count = Math.Min(length, _connection.Received.Length);
            _body.Write(_connection.Received[..count]);
            _connection.Take(count);
            length -= count;
        }

        return length == 0;
    }

    private async ValueTask<string?> ReadLineAsync()
    {
        int end;
        while ((end = _connection.Received.IndexOf("\r\n"u8)) < 0)
        {
            if (_connection.Received.Length > LineMax || !await _connection.FillAsync())
            {
                return null;
            }
        }

        var line = Encoding.Latin1.GetString(_connection.Received[..end]);
        _connection.Take(end + 2);
        return line;
    }
}
