using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Outbound;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>A node with all four mail protocols. Each test adds a tenant with the shared mailbox info@.</summary>
public sealed class TeamNode : IDisposable
{
    public const string Password = "a long password";

    public TeamNode()
    {
        NodeSettings settings = new(Workplace) { SeedUsers = 1 };
        ImapNode.Configure(settings);
        settings.Root["Sieve"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0" }] }""");
        settings.Root["Accounts"] =
            new JsonObject { ["MaxLogonFailuresPerSource"] = null, ["MaxLogonDelay"] = "00:00:00" };
        settings.Pop3["MaxConnectionsPerUser"] = 2;
        Hosts.Connect(settings);
        Running = Node.Start(settings);
        Api = new(Running, File.ReadAllText(Path.Combine(Workplace.DataDirectory, "admin.token")));
    }

    internal Workplace Workplace { get; } = new();

    internal OtherHosts Hosts { get; } = new();

    internal Node Running { get; }

    internal NodeApi Api { get; }

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        Running.Dispose();
        Hosts.Dispose();
        Workplace.Dispose();
    }

    internal static string Plain(string user, string authorizationIdentity = "") =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes($"{authorizationIdentity}\0{user}\0{Password}"));

    /// <summary>Adds ann, who has all rights in info@, and bob, who has none. The mailbox gets one message.</summary>
    internal void AddTeam(string domain)
    {
        Api.AddDomain(domain);
        Api.Call("POST", "shared-mailboxes", new { address = $"info@{domain}" });
        SetMember(domain, "ann", new { write = true, send = true });
        Api.Receive($"info@{domain}", "From: someone@first.test\r\nSubject: for the team\r\n\r\nbody\r\n");
    }

    internal void SetMember(string domain, string name, object rights) =>
        Api.Call("PUT", $"shared-mailboxes/info@{domain}/members/{name}@{domain}", rights);

    internal Dialogue Pop3(string user) => Dialogue.Pop3(Running.Pop3, user, Password);

    /// <summary>Returns the reply to a POP3 login.</summary>
    internal string TryPop3(string user, string password = Password)
    {
        using Dialogue pop3 = Dialogue.Connect(Running.Pop3);
        pop3.Expect("+OK");
        pop3.Ask($"USER {user}", "+OK");
        string reply = pop3.Ask($"PASS {password}");
        pop3.SendLine("QUIT");
        return reply;
    }

    /// <summary>Returns the reply to an SMTP login.</summary>
    internal string TrySmtp(string user, string authorizationIdentity = "")
    {
        using Dialogue smtp = Dialogue.Smtp(Running.Endpoint("submissions"), tls: true);
        return smtp.Ask($"AUTH PLAIN {Plain(user, authorizationIdentity)}");
    }

    /// <summary>Lists the subjects and flags in a folder with MailKit.</summary>
    internal (string Subject, MessageFlags Flags)[] Read(SaslMechanism login, bool isSent = false)
    {
        IPEndPoint imaps = Running.Endpoint("imaps");
        using ImapClient client = new() { ServerCertificateValidationCallback = (_, found, _, _) => found is not null };
        client.Connect(imaps.Address.ToString(), imaps.Port, SecureSocketOptions.SslOnConnect, Cancelled);
        client.Authenticate(login, Cancelled);
        IMailFolder folder = isSent ? client.GetFolder(SpecialFolder.Sent)! : client.Inbox;
        folder.Open(FolderAccess.ReadOnly, Cancelled);
        return folder.Count == 0 ? [] :
        [
            .. folder.Fetch(0, -1, MessageSummaryItems.Envelope | MessageSummaryItems.Flags, Cancelled)
                .Select(message => (message.Envelope!.Subject!, message.Flags!.Value & ~MessageFlags.Recent)),
        ];
    }

    internal ToolResult SieveConnect(string user, params string[] words)
    {
        Tool.Require("sieve-connect");
        IPEndPoint sieve = Running.Endpoint("sieve");
        return Tool.Try("sieve-connect", Password + "\n", [
            "--nosrv", "-s", $"{sieve.Address}", "-p", $"{sieve.Port}", "-u", user, "--notlsverify",
            "--authmech", "PLAIN", "--passwordfd", "0", .. words]);
    }

    internal JsonNode[] Audit(string domain, string action) =>
    [
        .. Api.Call("GET", $"audit?tenant={domain}")!["items"]!.AsArray().OfType<JsonNode>()
            .Where(entry => (string?)entry["action"] == action),
    ];
}
