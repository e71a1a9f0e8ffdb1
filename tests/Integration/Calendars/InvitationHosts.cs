using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.NodeHost;

namespace MailCluster.Integration.Calendars;

/// <summary>
/// Two hosts that check senders and reach each other by SMTP. Their domains have DKIM keys but no SPF or DMARC
/// records. The domain spf.test allows all loopback addresses by SPF.
/// </summary>
public sealed class InvitationHosts : IDisposable
{
    private readonly Workplace _homePlace = new();
    private readonly Workplace _otherPlace = new();
    private readonly OtherHosts _hosts = new();

    public InvitationHosts()
    {
        try
        {
            _hosts.Dns.AddText("spf.test", "v=spf1 ip4:127.0.0.0/8 -all");
            _hosts.Dns.AddText("_dmarc.strict.test", "v=DMARC1; p=quarantine");
            Home = Start(_homePlace, "example.test", users: 15);
            Other = Start(_otherPlace, "other.test", users: 0);
            Other.Admin("domain", "add", "other.test");
            Other.Admin("user", "add", "friend@other.test", "--password", "friend's");
            AddKey(Home, "example.test");
            AddKey(Other, "other.test");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal Node Home { get; }

    internal Node Other { get; }

    public void Dispose()
    {
        Home?.Dispose();
        Other?.Dispose();
        _hosts.Dispose();
        _homePlace.Dispose();
        _otherPlace.Dispose();
    }

    internal static void AddWebListener(NodeSettings settings) =>
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0" } ] }""");

    private Node Start(Workplace workplace, string domain, int users)
    {
        NodeSettings settings = new(workplace) { SeedUsers = users };
        settings.Root["Node"]!["Name"] = $"mx10.{domain}";
        settings.Gateway["Endpoint"] = _hosts.AddHost(domain).ToString();
        settings.Gateway["SenderChecks"] = "Policy";
        settings.Root["Sieve"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0" } ] }""");
        AddWebListener(settings);
        _hosts.Connect(settings);
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndHour"] = 20;
        // The hourly count starts again at a full hour, which a test may cross.
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndDay"] = 20;
        return Node.Start(settings);
    }

    private void AddKey(Node node, string domain)
    {
        using RSA key = ReadyRsaKeys.Create();
        string record = $"v=DKIM1; k=rsa; p={Convert.ToBase64String(key.ExportSubjectPublicKeyInfo())}";
        _hosts.Dns.AddText($"test._domainkey.{domain}", record[..200], record[200..]);
        string file = _homePlace.Write($"{domain}.pem", key.ExportPkcs8PrivateKeyPem());
        node.Admin("domain", "key", "import", domain, "test", file);
    }
}
