using System.Net;
using System.Text;

namespace MailCluster.Conformance;

/// <summary>An SMTP session with the server under test.</summary>
internal sealed class SmtpPeer(LineClient client, Reply greeting) : IAsyncDisposable
{
    private Reply? _hello;

    public LineClient Client => client;

    public Reply Greeting => greeting;

    /// <summary>The SASL mechanisms in the last EHLO reply.</summary>
    public string[] Mechanisms => Parameters("AUTH") is { Length: > 0 } list ? list.Split(' ') : [];

    /// <summary>The extensions in the last EHLO reply, with their parameters.</summary>
    public IEnumerable<string> Extensions =>
        _hello?.Lines.Skip(1).Select(line => line.Length > 4 ? line[4..] : "") ?? [];

    public bool Offers(string keyword) => Parameters(keyword) is not null;

    /// <summary>Returns the parameters of an EHLO keyword, or null if the keyword is not announced.</summary>
    public string? Parameters(string keyword)
    {
        foreach (var line in Extensions)
        {
            var words = line.Split(' ', 2);
            if (words[0].Equals(keyword, StringComparison.OrdinalIgnoreCase))
            {
                return words.Length == 2 ? words[1] : "";
            }
        }

        return null;
    }

    /// <summary>
    /// The EHLO argument: an address literal, because this client has no host name (RFC 5321 §4.1.4).
    /// </summary>
    public string OwnName =>
        client.LocalAddress.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork
            ? $"[{client.LocalAddress}]"
            : $"[IPv6:{new IPAddress(client.LocalAddress.GetAddressBytes())}]";

    public async Task<Reply> HelloAsync()
    {
        var reply = await AskAsync($"EHLO {OwnName}");
        _hello = reply;
        return reply;
    }

    public async Task<Reply> AskAsync(string command)
    {
        await client.SendAsync(command + "\r\n");
        return await client.ReadSmtpAsync();
    }

    /// <summary>Sends commands in order. Returns the first negative reply, or else the last reply.</summary>
    public async Task<Reply> AskAllAsync(params IEnumerable<string> commands)
    {
        Reply? last = null;
        foreach (var command in commands)
        {
            last = await AskAsync(command);
            if (!last.IsPositive)
            {
                break;
            }
        }

        return last!;
    }

    /// <summary>Runs STARTTLS and sends EHLO again.</summary>
    /// <exception cref="ProbeStoppedException">STARTTLS is not offered or is refused.</exception>
    public async Task SecureAsync()
    {
        if (!Offers("STARTTLS"))
        {
            throw Visit.Missing("STARTTLS is not offered; --tls none sends passwords in the clear");
        }

        var reply = await AskAsync("STARTTLS");
        if (reply.Code != 220)
        {
            throw new ProbeStoppedException(Finding.Fail($"STARTTLS: {reply}"));
        }

        await client.UpgradeAsync();
        await HelloAsync();
    }

    public Task<Reply> MailAsync(Visit visit, string parameters = "") =>
        AskAsync($"MAIL FROM:<{visit.Target.Sender}>{parameters}");

    /// <summary>Sends an already dot-stuffed message with MAIL, RCPT and DATA, and returns the final reply.</summary>
    public Task<Reply> SendMessageAsync(Visit visit, string message) =>
        SendMessageAsync(visit, Encoding.Latin1.GetBytes(message));

    public async Task<Reply> SendMessageAsync(Visit visit, ReadOnlyMemory<byte> message)
    {
        var ready = await AskAllAsync($"MAIL FROM:<{visit.Target.Sender}>", $"RCPT TO:<{visit.Recipient}>", "DATA");
        if (ready.Code != 354)
        {
            throw new ProbeStoppedException(Finding.Fail($"mail to --recipient is refused: {ready}"));
        }

        await client.SendAsync(message);
        return await AskAsync(".");
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
