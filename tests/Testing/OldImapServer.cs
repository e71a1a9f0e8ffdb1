using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MailCluster.Testing;

/// <summary>A message of an <see cref="OldImapServer"/>.</summary>
/// <param name="Id">Its subject and its X-GM-MSGID.</param>
public sealed record OldMessage(int Uid, int Id, string Flags = "", string Labels = "", int Padding = 0)
{
    public string Text => string.Create(
        CultureInfo.InvariantCulture, $"Subject: {Id}\r\n\r\n{Id}{new string('x', Padding)}\r\n");
}

/// <summary>A folder of an <see cref="OldImapServer"/>. Its messages are in the order of their UIDs.</summary>
public sealed record OldFolder(string Attributes, params OldMessage[] Messages)
{
    public int UidValidity { get; init; } = 7;
}

/// <summary>An IMAP server on loopback from which users import. A test can replace any of its answers.</summary>
public sealed class OldImapServer : IDisposable
{
    public const string Password = "old-secret-4711";

    private readonly TcpListener _listener;
    private readonly X509Certificate2 _certificate;
    private int _connections;

    public OldImapServer(X509Certificate2 certificate, string address = "127.0.0.1")
    {
        _certificate = certificate;
        _listener = new(IPAddress.Parse(address), 0);
        _listener.Start();
        _ = AcceptAsync();
    }

    public IPEndPoint Endpoint => (IPEndPoint)_listener.LocalEndpoint;

    public int Connections => Volatile.Read(ref _connections);

    public bool IsGmail { get; init; }

    /// <summary>If set, a connection begins with this line and without TLS, as on port 143.</summary>
    public string? PlainGreeting { get; init; }

    public ConcurrentDictionary<string, OldFolder> Folders { get; } = new() { ["INBOX"] = new("") };

    /// <summary>The commands without their tags.</summary>
    public ConcurrentQueue<string> Commands { get; } = [];

    /// <summary>Gets each command with its tag, and returns true if it has answered, or wants no answer.</summary>
    public Func<string, TextWriter, bool>? Intercept { get; set; }

    /// <summary>Returns a self-signed certificate for the addresses.</summary>
    public static X509Certificate2 NewCertificate(params string[] addresses)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Guid.NewGuid()}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        foreach (var address in addresses)
        {
            names.AddIpAddress(IPAddress.Parse(address));
        }

        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
    }

    public void Dispose() => _listener.Dispose();

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static IEnumerable<int> Select(string set, bool isByUid, OldMessage[] messages)
    {
        var byUid = Comparer<OldMessage>.Create(static (one, other) => one.Uid.CompareTo(other.Uid));
        return
            from range in set.Split(',')
            let ends = Array.ConvertAll(range.Split(':'), Number)
            from number in Enumerable.Range(ends[0], ends[^1] - ends[0] + 1)
            let index = isByUid ? Array.BinarySearch(messages, new(number, 0), byUid) : number - 1
            where index >= 0 && index < messages.Length
            select index;
    }

    private static string ItemsOf(OldMessage message, string command)
    {
        var text = message.Text;
        if (command.Contains("BODY.PEEK[]<", StringComparison.Ordinal))
        {
            var part = Array.ConvertAll(command.Split('<', '>')[1].Split('.'), Number);
            var piece = text[Math.Min(part[0], text.Length)..Math.Min(part[0] + part[1], text.Length)];
            return $"BODY[]<{part[0]}> {{{piece.Length}}}\r\n{piece}";
        }

        if (command.Contains("BODY.PEEK[]", StringComparison.Ordinal))
        {
            return $"BODY[] {{{text.Length}}}\r\n{text}";
        }

        var items = $"FLAGS ({message.Flags}) INTERNALDATE \"01-Jan-2024 10:00:00 +0000\" RFC822.SIZE {text.Length}";
        return command.Contains("X-GM-MSGID", StringComparison.Ordinal)
            ? $"{items} X-GM-MSGID {message.Id} X-GM-LABELS ({message.Labels})" : items;
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (await _listener.AcceptTcpClientAsync() is var client)
            {
                Interlocked.Increment(ref _connections);
                new Thread(() => Serve(client)) { IsBackground = true }.Start();
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test has ended.
        }
    }

    private void Serve(TcpClient client)
    {
        try
        {
            client.NoDelay = true;
            if (PlainGreeting is not null && !AwaitStartTls(client.GetStream()))
            {
                return;
            }

            using var stream = new SslStream(client.GetStream());
            stream.AuthenticateAsServer(_certificate);
            using var input = new StreamReader(stream);
            using var output = new StreamWriter(stream, Encoding.Latin1, 16 * 1024) { NewLine = "\r\n" };
            Converse(input, output);
        }
        catch (Exception fault) when (fault is IOException or AuthenticationException or ObjectDisposedException)
        {
            // The client has disconnected.
        }
        finally
        {
            client.Dispose();
        }
    }

    /// <summary>Returns false if the client sends anything else.</summary>
    private bool AwaitStartTls(NetworkStream stream)
    {
        using var input = new StreamReader(stream, leaveOpen: true);
        stream.Write(Encoding.ASCII.GetBytes($"{PlainGreeting}\r\n"));
        if (input.ReadLine()?.Split(' ', 2) is not [var tag, var command])
        {
            return false;
        }

        Commands.Enqueue(command);
        stream.Write(Encoding.ASCII.GetBytes($"{tag} OK done\r\n"));
        return command == "STARTTLS";
    }

    private void Converse(StreamReader input, StreamWriter output)
    {
        var capabilities = $"CAPABILITY IMAP4rev1 SASL-IR AUTH=PLAIN AUTH=LOGIN{(IsGmail ? " X-GM-EXT-1" : "")}";
        if (PlainGreeting is null)
        {
            output.WriteLine($"* OK [{capabilities}] ready");
            output.Flush();
        }

        OldMessage[] selected = [];
        while (input.ReadLine() is { } line)
        {
            var words = line.Split(' ');
            Commands.Enqueue(line[(words[0].Length + 1)..]);
            if (Intercept?.Invoke(line, output) != true)
            {
                var result = words[1] == "CAPABILITY"
                    ? $"OK [{capabilities}] done" : Answer(line, ref selected, output);
                output.WriteLine($"{words[0]} {result}");
            }

            output.Flush();
        }
    }

    private string Answer(string line, ref OldMessage[] selected, StreamWriter output)
    {
        var words = line.Split(' ');
        var name = Folders.Keys.Where(one => line.Contains(one, StringComparison.Ordinal)).MaxBy(one => one.Length);
        switch (words[1])
        {
            case "AUTHENTICATE" when words is [_, _, "PLAIN", var response]:
                var password = Encoding.UTF8.GetString(Convert.FromBase64String(response)).Split('\0')[^1];
                return password == Password ? "OK done" : "NO [AUTHENTICATIONFAILED] wrong, says 10.1.2.3";
            case "LIST" when line.EndsWith("\"\" \"\"", StringComparison.Ordinal):
                output.WriteLine("* LIST (\\Noselect) \"/\" \"\"");
                return "OK done";
            case "LIST" or "LSUB":
                foreach (var (each, listed) in Folders.Where(one => name is null || one.Key == name))
                {
                    output.WriteLine($"* {words[1]} ({listed.Attributes}) \"/\" \"{each}\"");
                }

                return "OK done";
            case "STATUS" when name is not null:
                output.WriteLine($"* STATUS \"{name}\" (MESSAGES {Folders[name].Messages.Length})");
                return "OK done";
            case "EXAMINE" when name is not null:
                var folder = Folders[name];
                selected = folder.Messages;
                output.WriteLine($"* {selected.Length} EXISTS\r\n* OK [UIDVALIDITY {folder.UidValidity}] ok");
                output.WriteLine($"* OK [UIDNEXT {(selected is [.., var last] ? last.Uid : 0) + 1}] ok");
                return "OK [READ-ONLY] done";
            case "FETCH" or "UID":
                var isByUid = words[1] == "UID";
                foreach (var index in Select(words[isByUid ? 3 : 2], isByUid, selected))
                {
                    var message = selected[index];
                    output.WriteLine($"* {index + 1} FETCH (UID {message.Uid} {ItemsOf(message, line)})");
                }

                return "OK done";
            default:
                return "NO not supported";
        }
    }
}
