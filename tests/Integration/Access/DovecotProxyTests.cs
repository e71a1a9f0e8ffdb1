using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Access;

/// <summary>
/// Puts the real Dovecot as a proxy in front of a node. The client comes from ::1, and Dovecot from 127.0.0.1.
/// </summary>
[Trait("Group", "sieve")]
public sealed class DovecotProxyTests : IDisposable
{
    private readonly Workplace _workplace = new();
    private readonly IPEndPoint _sieve = new(IPAddress.IPv6Loopback, FreePort.OnLoopback().Port);

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public void Sessions_and_failed_logins_have_the_address_of_the_proxys_client()
    {
        Tool.Require("/usr/lib/dovecot/managesieve");
        NodeSettings settings = new(_workplace) { SeedUsers = 2 };
        settings.Root["Sieve"] = JsonNode.Parse("""{ "Bindings": [{ "Name": "sieve", "Endpoint": "127.0.0.1:0" }] }""");
        settings.Root["Accounts"] = JsonNode.Parse("""{ "TrustedNetworks": ["127.0.0.1"] }""");
        using Node node = Node.Start(settings);
        node.Admin("login-name", "add", "web12p3", Node.User(1));
        using Dovecot proxy = new(_workplace, hasImap: true, settings: ProxySettings(node));
        IPEndPoint pop3 = new(IPAddress.IPv6Loopback, proxy.Pop3.Port);

        using Dialogue mail = Dialogue.Pop3(pop3, "web12p3", Node.Password(1));
        mail.Ask("STAT", "+OK 0 0");
        using Dialogue scripts = Dialogue.Connect(_sieve);
        Assert.StartsWith("OK", LogIn(scripts, "web12p3", Node.Password(1)), StringComparison.Ordinal);
        scripts.Ask("LISTSCRIPTS", "OK");

        string sessions = node.Admin("user", "sessions", Node.User(1));
        Assert.Contains("\tpop3\t::1\t", sessions, StringComparison.Ordinal);
        Assert.Contains("\tsieve\t::1\t", sessions, StringComparison.Ordinal);

        using Dialogue guesser = Dialogue.Connect(pop3);
        guesser.Expect("+OK");
        guesser.Ask($"USER {Node.User(2)}", "+OK");
        guesser.Ask("PASS typo", "-ERR");
        node.WaitForLog("Failed login from ::1 by pop3");
        using Dialogue scriptGuesser = Dialogue.Connect(_sieve);
        Assert.StartsWith("NO", LogIn(scriptGuesser, Node.User(2), "typo"), StringComparison.Ordinal);
        node.WaitForLog("Failed login from ::1 by sieve");

        using Dialogue untrusted = Dialogue.Connect(node.Endpoint("pop3", ipv6: true));
        Assert.DoesNotContain("XCLIENT", untrusted.Expect("+OK"), StringComparison.Ordinal);
        untrusted.Ask("XCLIENT ADDR=192.0.2.7", "-ERR Unknown command");
    }

    private static string LogIn(Dialogue sieve, string user, string password)
    {
        string line;
        do
        {
            line = sieve.ReadLine();
        }
        while (line.StartsWith('"'));
        string response = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{password}"));
        return sieve.Ask($"AUTHENTICATE \"PLAIN\" \"{response}\"");
    }

    private static string Passdb(string protocol, IPEndPoint node) => $$"""
        protocol {{protocol}} {
          passdb {
            driver = static
            args = proxy=y nopassword=y starttls=any-cert host={{node.Address}} port={{node.Port}}
          }
        }
        """;

    private string ProxySettings(Node node) => $$"""
        protocols = pop3 sieve
        listen = 127.0.0.1, ::1
        auth_failure_delay = 0
        service managesieve-login {
          inet_listener sieve {
            port = {{_sieve.Port}}
          }
        }
        {{Passdb("pop3", node.Pop3)}}
        {{Passdb("sieve", node.Endpoint("sieve"))}}
        """;
}
