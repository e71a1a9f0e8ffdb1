using System.Net;

namespace MailCluster.Conformance;

/// <summary>The context of a probe: the target, a clock, and methods that open sessions.</summary>
internal sealed class Visit(Target target, TimeProvider time, CancellationToken stop)
{
    /// <summary>A probe may wait this long without needing --slow.</summary>
    private static readonly TimeSpan ShortWait = TimeSpan.FromSeconds(20);

    public Target Target => target;

    public TimeProvider Time => time;

    public CancellationToken Stop => stop;

    public string Recipient => target.Recipient ?? throw Missing("give --recipient ADDRESS");

    public (string User, string Password) Account =>
        target is { User: { } user, Password: { } password }
            ? (user, password)
            : throw Missing("give --user and --password-stdin");

    public static ProbeStoppedException Missing(string whatToGive) => new(Finding.NotRun(whatToGive));

    /// <exception cref="ProbeStoppedException">The wait is long, and --slow was not given.</exception>
    public void WantsTime(TimeSpan wait)
    {
        if (wait > ShortWait && !target.Slow)
        {
            throw Missing("give --slow");
        }
    }

    /// <summary>Connects to an SMTP port and reads the greeting, without checking it.</summary>
    public async Task<SmtpPeer> ConnectAsync(TargetEndpoint endpoint, IPAddress? source = null)
    {
        var client = await OpenAsync(endpoint, source, target.Tls);
        return new SmtpPeer(client, await client.ReadSmtpAsync());
    }

    /// <summary>Opens an SMTP session and sends EHLO. The session is encrypted only with implicit TLS.</summary>
    /// <exception cref="ProbeStoppedException">The greeting or the EHLO reply was negative.</exception>
    public async Task<SmtpPeer> GreetedAsync(TargetEndpoint? endpoint = null, IPAddress? source = null)
    {
        var peer = await ConnectAsync(endpoint ?? target.Smtp, source);
        try
        {
            if (peer.Greeting.Code != 220)
            {
                throw new ProbeStoppedException(Finding.Fail($"greeting: {peer.Greeting}"));
            }

            var hello = await peer.HelloAsync();
            return hello.Code == 250 ? peer : throw new ProbeStoppedException(Finding.Fail($"EHLO: {hello}"));
        }
        catch
        {
            await peer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens an SMTP session that is ready for AUTH, on the submission port if one was given.</summary>
    public async Task<SmtpPeer> SecuredAsync()
    {
        var peer = await GreetedAsync(target.Submission ?? target.Smtp);
        try
        {
            if (target.Tls == TlsUse.StartTls)
            {
                await peer.SecureAsync();
            }

            return peer;
        }
        catch
        {
            await peer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens a POP3 session and reads the greeting. The session is encrypted only with implicit TLS.</summary>
    public async Task<Pop3Peer> Pop3Async()
    {
        var endpoint = target.Pop3 ?? throw Missing("give --pop3 host:port");
        var client = await OpenAsync(endpoint, null, target.Pop3Tls);
        return new Pop3Peer(client, await client.ReadSingleAsync());
    }

    /// <summary>Opens a POP3 session that is ready for USER, running STLS if configured.</summary>
    public async Task<Pop3Peer> SecuredPop3Async()
    {
        var peer = await Pop3Async();
        try
        {
            if (target.Pop3Tls == TlsUse.StartTls)
            {
                await peer.SecureAsync();
            }

            return peer;
        }
        catch
        {
            await peer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens a POP3 session and logs in.</summary>
    public async Task<Pop3Peer> MailboxAsync()
    {
        var (user, password) = Account;
        var peer = await SecuredPop3Async();
        try
        {
            await peer.AskAsync($"USER {user}");
            var login = await peer.AskAsync($"PASS {password}");
            return login.IsOk ? peer : throw new ProbeStoppedException(Finding.Fail($"login: {login}"));
        }
        catch
        {
            await peer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens an IMAP session that is ready for LOGIN, running STARTTLS if configured.</summary>
    public async Task<ImapPeer> SecuredImapAsync()
    {
        var endpoint = target.Imap ?? throw Missing("give --imap host:port");
        var client = await OpenAsync(endpoint, null, target.ImapTls);
        var peer = new ImapPeer(client, await client.ReadSingleAsync());
        try
        {
            if (target.ImapTls == TlsUse.StartTls)
            {
                await peer.SecureAsync();
            }

            return peer;
        }
        catch
        {
            await peer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Opens an IMAP session and logs in, without selecting a mailbox.</summary>
    public async Task<ImapPeer> LoggedInImapAsync()
    {
        var (user, password) = Account;
        var peer = await SecuredImapAsync();
        var login = await peer.AskAsync($"LOGIN {Quoted(user)} {Quoted(password)}");
        if (login.IsOk)
        {
            return peer;
        }

        await peer.DisposeAsync();
        throw new ProbeStoppedException(Finding.Fail($"login: {login}"));

        static string Quoted(string text) =>
            $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
    }

    private async Task<LineClient> OpenAsync(TargetEndpoint endpoint, IPAddress? source, TlsUse tls)
    {
        var client = await LineClient.ConnectAsync(endpoint, source, time, target.Timeout, stop);
        try
        {
            if (tls == TlsUse.Implicit)
            {
                await client.UpgradeAsync();
            }

            return client;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }

    /// <summary>Sends one message to the test mailbox. The probe fails if the server refuses it.</summary>
    public async Task DeliverAsync(string id, string rest)
    {
        await using var peer = await GreetedAsync();
        var reply = await peer.SendMessageAsync(this, Message(id) + rest);
        if (reply.Code != 250)
        {
            throw new ProbeStoppedException(Finding.Fail($"the message was not accepted: {reply}"));
        }
    }

    /// <summary>Returns the first header fields of a test message. The subject identifies it as a test.</summary>
    public string Message(string id) =>
        $"From: <{(target.Sender.Length > 0 ? target.Sender : Recipient)}>\r\nTo: <{Recipient}>\r\n"
        + $"Date: {time.GetUtcNow():ddd, dd MMM yyyy HH:mm:ss} +0000\r\n"
        + $"Subject: mailcluster conformance {id}: a test message, delete it\r\n";
}
