using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

/// <summary>Real CalDAV and CardDAV clients against a single node that also has a Kerberos keytab.</summary>
[Trait("Group", "calendars")]
public sealed class DavClientTests(DavClientTests.Fixture fixture) : IClassFixture<DavClientTests.Fixture>
{
    [Fact]
    public void A_node_loads_no_calendar_code_before_the_first_request() =>
        Assert.Empty(fixture.LoadedBeforeUse);

    [Fact]
    [Trait("Requirement", "EX07-RFC-4918")]
    [Trait("Requirement", "OFFINT-03")]
    public void Python_caldav_creates_searches_and_removes_a_calendar()
    {
        using CalendarClients clients = fixture.Clients(1);

        Assert.Equal(
            """
            name: Café & more
            january: single weekly
            february: weekly weekly weekly weekly
            by uid: single
            busy: 2
            open: task
            left: weekly 0
            address: mailto:user0001@example.test
            calendars: 1

            """,
            clients.Python("tour"));
        Assert.Contains("MailCluster.Dav.dll", fixture.Loaded());
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2426")]
    [Trait("Requirement", "EX07-RFC-2445")]
    [Trait("Requirement", "EX07-RFC-2617")]
    public async Task Khal_vdirsyncer_and_Thunderbird_see_each_others_events_and_cards()
    {
        using CalendarClients clients = fixture.Clients(2);
        clients.Vdirsyncer();
        clients.Khal("new", "-a", "synced", "2030-01-07", "08:00", "09:00", "khal");
        await File.WriteAllTextAsync(
            Path.Combine(clients.Folder("vcf"), "card.vcf"),
            "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:card\r\nFN:file\r\nN:file;;;;\r\nEND:VCARD\r\n",
            TestContext.Current.CancellationToken);
        clients.Vdirsyncer();

        Assert.Equal("events: bird khal; cards: bird file", await clients.ThunderbirdAsync(1, "bird"));

        string own = Directory.GetFiles(clients.Folder("ics")).Single();
        clients.Vdirsyncer();
        File.Delete(own);
        clients.Vdirsyncer();
        Assert.Equal(["11:00 bird"], clients.KhalDay());
        Assert.Equal(2, Directory.GetFiles(clients.Folder("vcf")).Length);
        Assert.EndsWith(" bird python\n", clients.Python("sync", "python"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user0003", "207")]
    [InlineData("stranger", "401")]
    [Trait("Requirement", "EX07-RFC-4559")]
    public void Curl_logs_in_with_a_Kerberos_ticket_if_the_principal_has_a_mailbox(string principal, string status)
    {
        ToolResult result = Tool.Try(
            Kdc.With(
                fixture.Kdc.Login(principal, "ticket"), "curl", "-sk", "--noproxy", "*", "--negotiate", "-u", ":",
                "--connect-to", "::127.0.0.1:", "-X", "PROPFIND", "-H", "Depth: 0", "-w", " %{http_code}",
                "-d", "<propfind xmlns='DAV:'><prop><current-user-principal/></prop></propfind>",
                $"https://{Kdc.ServerHost}:{fixture.Running.Endpoint("web").Port}/dav/"),
            null);

        Assert.EndsWith($" {status}\n", result.Output, StringComparison.Ordinal);
        Assert.Equal(status == "207", result.Output.Contains($"/{principal}@example.test/", StringComparison.Ordinal));
    }

    public sealed class Fixture : IDisposable
    {
        private static readonly string[] Assemblies =
        [
            "MailCluster.Dav.dll", "MailCluster.Calendars.dll", "Ical.Net.dll", "NodaTime.dll",
            "FolkerKinzel.VCards.dll",
        ];

        private readonly Workplace _workplace = new();

        public Fixture()
        {
            try
            {
                CalendarClients.MakeCertificate(_workplace);
                Kdc = new Kdc(_workplace);
                Kdc.AddKey($"HTTP/{Kdc.ServerHost}");
                Kdc.AddUser("user0003", "ticket");
                Kdc.AddUser("stranger", "ticket");
                NodeSettings settings = new(_workplace) { SeedUsers = 3 };
                CalendarClients.Configure(settings, _workplace);
                settings.Root["Accounts"] = new JsonObject { ["KerberosKeytabFile"] = Kdc.Keytab };
                settings.Environment["KRB5_CONFIG"] = Kdc.Environment["KRB5_CONFIG"];
                Running = Node.Start(settings);
                Running.Deliver(1, "Subject: plain mail\r\n\r\ntext\r\n");
                LoadedBeforeUse = Loaded();
            }
            catch
            {
                Dispose();
                throw;
            }
        }

        internal Kdc Kdc { get; }

        internal Node Running { get; }

        internal string[] LoadedBeforeUse { get; }

        internal CalendarClients Clients(int user) => new(_workplace, Running.Endpoint("web").Port, user);

        internal string[] Loaded()
        {
            string maps = Running.MappedFiles();
            return Array.FindAll(Assemblies, name => maps.Contains(name, StringComparison.Ordinal));
        }

        public void Dispose()
        {
            Running?.Dispose();
            Kdc?.Dispose();
            _workplace.Dispose();
        }
    }
}
