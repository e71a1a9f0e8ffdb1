using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

/// <summary>One user's real CalDAV and CardDAV clients, which are given only the server's address.</summary>
internal sealed class CalendarClients(Workplace workplace, int port, int user) : IDisposable
{
    private InteractiveProcess? _thunderbird;

    /// <summary>Whether the clients work in the one shared calendar and address book instead of the own ones.</summary>
    public bool UsesShares { get; init; }

    private string Url => $"https://127.0.0.1:{port}/";

    private string Authority => workplace.File("ca.pem");

    /// <summary>Creates a CA and a certificate for 127.0.0.1, which the clients verify.</summary>
    public static void MakeCertificate(Workplace workplace)
    {
        Tool.RequireRoot();
        Tool.Require("openssl", "vdirsyncer", "khal", "thunderbird", "ip");
        string[] request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
        (string ca, string key) = (workplace.File("ca.pem"), workplace.File("ca.key"));
        Tool.Run("openssl", [.. request, "-subj", "/CN=Test CA", "-keyout", key, "-out", ca]);
        Tool.Run(
            "openssl",
            [
                .. request, "-subj", "/CN=web", "-CA", ca, "-CAkey", key, "-keyout", workplace.File("web.key"),
                "-out", workplace.File("web.pem"), "-addext", "basicConstraints=CA:FALSE",
                "-addext", "subjectAltName=IP:127.0.0.1",
            ]);
    }

    public static void Configure(NodeSettings settings, Workplace workplace)
    {
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0" } ] }""");
        JsonObject files = new()
        {
            ["CertificateFile"] = workplace.File("web.pem"), ["KeyFile"] = workplace.File("web.key"),
        };
        settings.Root["Tls"] = new JsonObject { ["Certificates"] = new JsonArray(files) };
    }

    /// <summary>Runs a command of caldav_client.py, and returns its output.</summary>
    public string Python(params string[] command) => Tool.Run(
        "/usr/bin/python3",
        [
            "-W", "ignore", Script("caldav_client.py"), Authority, Url + "dav/", Node.User(user), Node.Password(user),
            .. command,
        ]);

    /// <summary>
    /// Syncs until there are so many events, adds an event and a card, and lists all titles. The script describes the
    /// titles that have another meaning.
    /// </summary>
    public async Task<string> ThunderbirdAsync(int events, string title)
    {
        if (_thunderbird is null)
        {
            _thunderbird = new(new ProcessStartInfo(
                "python3",
                [
                    "-B", Script("thunderbird_calendar.py"), workplace.File($"profile{user}"), Authority,
                    port.ToString(CultureInfo.InvariantCulture), Node.User(user), Node.Password(user),
                    UsesShares ? "/shared~" : "/default/",
                ]));
            Assert.Equal("ready\n", await _thunderbird.ExpectAsync("\n"));
        }

        _thunderbird.Type($"{events} {title}\n");
        return (await _thunderbird.ExpectAsync("\n")).TrimEnd();
    }

    /// <summary>vdirsyncer's folder for a calendar ("ics") or an address book ("vcf").</summary>
    public string Folder(string kind, string? pattern = null) => Directory
        .GetDirectories(workplace.File($"{kind}{user}"), pattern ?? (UsesShares ? "shared~*" : "default")).Single();

    public void Vdirsyncer()
    {
        ToolResult result = TryVdirsyncer();
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public ToolResult TryVdirsyncer()
    {
        string configuration = workplace.File($"vdirsyncer{user}.conf");
        if (!File.Exists(configuration))
        {
            File.WriteAllText(
                configuration,
                $"[general]\nstatus_path = \"{workplace.File($"status{user}")}\"\n"
                + Pair("ics", "caldav") + Pair("vcf", "carddav"));
            ToolResult found = Tool.Try("vdirsyncer", "y\ny\ny\ny\ny\n", "-c", configuration, "discover");
            Assert.True(found.ExitCode == 0, found.Output);
        }

        return Tool.Try("vdirsyncer", "", "-c", configuration, "sync");
    }

    public string Khal(params string[] command)
    {
        string configuration = workplace.Write($"khal{user}.conf", $"""
            [calendars]
            [[synced]]
            path = {Folder("ics")}
            [sqlite]
            path = {workplace.File($"khal{user}.db")}
            [locale]
            local_timezone = Europe/Berlin
            default_timezone = Europe/Berlin
            timeformat = %H:%M
            dateformat = %Y-%m-%d
            longdateformat = %Y-%m-%d
            datetimeformat = %Y-%m-%d %H:%M
            longdatetimeformat = %Y-%m-%d %H:%M
            """);
        return Tool.Run("khal", ["-c", configuration, .. command]);
    }

    /// <summary>Returns the sorted times and titles that khal shows for the day of the test events.</summary>
    public string[] KhalDay() =>
    [
        .. Khal("list", "--format", "{start-time} {title}", "--day-format", "", "2030-01-07", "1d")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal),
    ];

    public void Dispose() => _thunderbird?.Dispose();

    private static string Script(string name) => Path.Combine(Programs.Root, "tests/Integration/Support", name);

    private string Pair(string kind, string protocol) => $"""
        [pair {kind}]
        a = "{kind}_local"
        b = "{kind}_remote"
        collections = ["from b"]
        [storage {kind}_local]
        type = "filesystem"
        path = "{workplace.File($"{kind}{user}")}"
        fileext = ".{kind}"
        [storage {kind}_remote]
        type = "{protocol}"
        url = "{Url}"
        verify = "{Authority}"
        username = "{Node.User(user)}"
        password = "{Node.Password(user)}"

        """;
}
