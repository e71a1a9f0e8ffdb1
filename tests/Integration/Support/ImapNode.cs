using System.Net;
using System.Text.Json.Nodes;
using MailKit.Net.Imap;
using MailKit.Security;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>One node for all tests of real IMAP clients; each test takes users of its own.</summary>
public sealed class ImapNode : IDisposable
{
    private const int UsersMax = 40;

    private readonly Workplace _workplace = new();
    private int _users;

    public ImapNode()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = UsersMax };
        Configure(settings);
        Running = Node.Start(settings);
    }

    internal Node Running { get; }

    internal IPEndPoint Imap => Running.Endpoint("imap");

    internal IPEndPoint Imaps => Running.Endpoint("imaps");

    /// <summary>The path of the node's self-signed certificate.</summary>
    internal string Certificate => Path.Combine(_workplace.DataDirectory, "tls", "cert.pem");

    /// <summary>Adds IMAP listeners on the same address as POP3.</summary>
    internal static void Configure(NodeSettings settings)
    {
        string endpoint = (string)settings.Pop3["Bindings"]![1]!["Endpoint"]!;
        settings.Root[nameof(Imap)] = new JsonObject
        {
            ["Bindings"] = new JsonArray(
                new JsonObject { ["Name"] = "imap", ["Endpoint"] = endpoint, ["Tls"] = "StartTls" },
                new JsonObject { ["Name"] = "imaps", ["Endpoint"] = endpoint, ["Tls"] = "Implicit" }),
        };
    }

    /// <summary>Returns a user that no test has used yet.</summary>
    internal int NextUser()
    {
        int user = Interlocked.Increment(ref _users);
        Assert.True(user <= UsersMax, "There are more tests than users.");
        return user;
    }

    /// <summary>An empty folder for a client's files.</summary>
    internal string NewFolder(string name) =>
        Directory.CreateDirectory(_workplace.File($"{name}-{Guid.NewGuid():N}")).FullName;

    /// <summary>Returns a logged-in MailKit client.</summary>
    internal static ImapClient Open(IPEndPoint imaps, int user)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        ImapClient client = new()
        {
            CheckCertificateRevocation = false,
            // The certificate is self-signed.
            ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        };
        try
        {
            client.Connect(imaps.Address.ToString(), imaps.Port, SecureSocketOptions.SslOnConnect, token);
            client.Authenticate(Node.User(user), Node.Password(user), token);
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Running.Dispose();
        _workplace.Dispose();
    }
}
