using System.Collections.Concurrent;
using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MailCluster.Integration.Accounts.Ldap;

/// <summary>
/// An LDAPS server for what real servers do not do on request. It accepts every bind, even one without a password.
/// </summary>
internal sealed class ScriptedDirectory : IDisposable
{
    private readonly TcpListener _listener;
    private readonly X509Certificate2 _certificate;
    private readonly CancellationTokenSource _stop = new();
    private int _connections;

    public ScriptedDirectory(DirectoryAuthority authority, string address = "127.0.0.1")
    {
        _certificate = authority.Issue("scripted.test", address);
        _listener = new(IPAddress.Parse(address), 0);
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public string Url => $"ldaps://{_listener.LocalEndpoint}";

    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The server completes the handshake and then answers nothing.</summary>
    public bool IsSilent { get; set; }

    public ConcurrentQueue<string> Passwords { get; } = [];

    /// <summary>Maps a password to the reply to its bind. Null leaves the bind unanswered.</summary>
    public Func<string, byte[]?> Bind { get; set; } = static _ => Result(0, operation: 1);

    /// <summary>Maps the requested attributes to the replies. The default result is success.</summary>
    public Func<string[], IEnumerable<byte[]>> Search { get; set; } = static _ => [];

    /// <param name="attributes">Each is "name: value".</param>
    public static byte[] Entry(string name, params IEnumerable<string> attributes) => Write(4, writer =>
    {
        writer.WriteOctetString(Encoding.UTF8.GetBytes(name));
        using AsnWriter.Scope list = writer.PushSequence();
        IEnumerable<string[]> pairs = attributes.Select(one => one.Split(": ", 2));
        foreach (IGrouping<string, string[]> values in pairs.GroupBy(pair => pair[0]))
        {
            using AsnWriter.Scope attribute = writer.PushSequence();
            writer.WriteOctetString(Encoding.UTF8.GetBytes(values.Key));
            using AsnWriter.Scope set = writer.PushSetOf();
            values.ToList().ForEach(value => writer.WriteOctetString(Encoding.UTF8.GetBytes(value[1])));
        }
    });

    public static byte[] Reference(string url) =>
        Write(19, writer => writer.WriteOctetString(Encoding.UTF8.GetBytes(url)));

    public static byte[] Result(
        byte code, string? referral = null, int operation = 5, string text = "") => Write(operation, writer =>
    {
        writer.WriteEncodedValue([0x0A, 1, code]);
        writer.WriteOctetString([]);
        writer.WriteOctetString(Encoding.UTF8.GetBytes(text));
        if (referral is not null)
        {
            using AsnWriter.Scope urls = writer.PushSequence(new(TagClass.ContextSpecific, 3));
            writer.WriteOctetString(Encoding.UTF8.GetBytes(referral));
        }
    });

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _certificate.Dispose();
        _stop.Dispose();
    }

    private static byte[] Write(int operation, Action<AsnWriter> content)
    {
        AsnWriter writer = new(AsnEncodingRules.BER);
        using (writer.PushSequence(new(TagClass.Application, operation)))
        {
            content(writer);
        }

        return writer.Encode();
    }

    private async Task AcceptAsync()
    {
        CancellationToken stop = _stop.Token;
        try
        {
            while (true)
            {
                TcpClient client = await _listener.AcceptTcpClientAsync(stop);
                Interlocked.Increment(ref _connections);
                _ = ServeAsync(client, stop);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or SocketException)
        {
            // The test has ended.
        }
    }

    private async Task ServeAsync(TcpClient client, CancellationToken stop)
    {
        client.NoDelay = true;
        await using SslStream tls = new(client.GetStream());
        try
        {
            await tls.AuthenticateAsServerAsync(new() { ServerCertificate = _certificate }, stop);

            // The client waits for each reply, and each of its requests fits into one TLS record.
            byte[] buffer = new byte[16384];
            while (await tls.ReadAsync(buffer, stop) is > 0 and int length)
            {
                AsnReader request = new AsnReader(buffer.AsMemory(0, length), AsnEncodingRules.BER).ReadSequence();
                ReadOnlyMemory<byte> id = request.ReadEncodedValue();
                foreach (byte[] reply in IsSilent ? [] : Answer(request))
                {
                    AsnWriter writer = new(AsnEncodingRules.BER);
                    writer.PushSequence();
                    writer.WriteEncodedValue(id.Span);
                    writer.WriteEncodedValue(reply);
                    writer.PopSequence();
                    await tls.WriteAsync(writer.Encode(), stop);
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or AuthenticationException)
        {
            // The client has left, or the test has ended.
        }
    }

    private List<byte[]> Answer(AsnReader request)
    {
        Asn1Tag tag = request.PeekTag();
        if (!tag.IsConstructed)
        {
            return [];
        }

        AsnReader body = request.ReadSequence(tag);
        for (int skipped = tag.TagValue == 0 ? 2 : 7; skipped > 0; skipped--)
        {
            body.ReadEncodedValue();
        }

        if (tag.TagValue == 0)
        {
            string password = Encoding.UTF8.GetString(body.ReadOctetString(body.PeekTag()));
            Passwords.Enqueue(password);
            return Bind(password) is { } reply ? [reply] : [];
        }

        List<string> attributes = [];
        for (AsnReader list = body.ReadSequence(); list.HasData;)
        {
            attributes.Add(Encoding.UTF8.GetString(list.ReadOctetString()));
        }

        List<byte[]> replies = [.. Search([.. attributes])];
        return replies is [.., [0x65, ..]] ? replies : [.. replies, Result(0)];
    }
}
