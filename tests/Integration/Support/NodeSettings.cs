using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Testing;

namespace MailCluster.Integration.Support;

/// <summary>
/// The settings for starting a node. Every port is 0, so the system chooses it and the ready file reports it. Mail is
/// accepted however full the disk is, unless a test changes that.
/// </summary>
internal sealed class NodeSettings
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    public NodeSettings(Workplace workplace)
    {
        Workplace = workplace;
        Root = (JsonObject)JsonNode.Parse("""
            {
              "Node": { "Name": "mx1.example.test", "DrainTimeout": "00:00:20" },
              "Smtp": {
                "Bindings": [
                  { "Name": "gateway", "Role": "Gateway", "Endpoint": "127.0.0.1:0,[::1]:0", "Tls": "StartTls" },
                  { "Name": "submission", "Role": "Submission", "Endpoint": "127.0.0.1:0", "Tls": "StartTls" },
                  { "Name": "submissions", "Role": "Submission", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" }
                ]
              },
              "Pop3": {
                "Bindings": [
                  { "Name": "pop3", "Endpoint": "127.0.0.1:0,[::1]:0", "Tls": "StartTls" },
                  { "Name": "pop3s", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" }
                ],
                "LoginType": "PlainTextLogin"
              },
              "BackPressure": { "MinFreeDisk": 0, "MaxTurnDelay": "00:00:00", "MaxCommitDelay": "00:00:00" },
              "Http": { "Endpoint": "127.0.0.1:0" }
            }
            """)!;
        Root["Node"]!["DataDirectory"] = workplace.DataDirectory;
        Gateway["MaxInboundConnections"] = 5000;
        Gateway["MaxInboundConnectionPerSource"] = 5000;
        Gateway["MessageRateLimit"] = null;
        foreach (var binding in Root["Smtp"]!["Bindings"]!.AsArray())
        {
            // Turn off the tarpit, which would cost unrelated tests 5 s per error.
            binding!["TarpitInterval"] = "00:00:00";
            binding["AuthTarpitInterval"] = "00:00:00";
        }

        Pop3["MaxConnectionsPerUser"] = null;
    }

    public Workplace Workplace { get; }

    public JsonObject Root { get; }

    public JsonObject Gateway => (JsonObject)Root["Smtp"]!["Bindings"]![0]!;

    public JsonObject BackPressure => (JsonObject)Root[nameof(BackPressure)]!;

    public JsonObject Pop3 => (JsonObject)Root[nameof(Pop3)]!;

    /// <summary>The number of users to create: user0001@example.test with password pass0001, and so on.</summary>
    public int SeedUsers { get; set; } = 5;

    /// <summary>A command prefix, such as strace. The program and its arguments are appended.</summary>
    public string[] Wrapper { get; set; } = [];

    public string Program { get; set; } = Programs.MailCluster;

    /// <summary>A command, such as a script, to run instead of "mailcluster serve".</summary>
    public string[]? Command { get; set; }

    public TimeSpan LongestStart { get; set; } = TimeSpan.FromSeconds(90);

    /// <summary>Runs after the process has been started, before the wait for its ready file.</summary>
    public Action<Node>? WhileStarting { get; set; }

    public List<string> MoreArguments { get; } = [];

    /// <summary>Variables to add to the test's own environment.</summary>
    public Dictionary<string, string> Environment { get; } = [];

    /// <summary>Starts a new process, for a test of its start, its exit or its memory.</summary>
    public bool HasOwnProcess { get; set; }

    /// <summary>
    /// Marks a node that several tests use, although it starts during the first of them. A node that starts outside
    /// any test needs no mark. See <see cref="FixtureState"/>.
    /// </summary>
    public bool IsOfFixture { get; set; }

    /// <summary>Whether a process that has run other nodes can be reused. See <see cref="NodeProcess"/>.</summary>
    public bool MayShareProcess => !HasOwnProcess && Program == Programs.MailCluster && Command is null
        && WhileStarting is null && (Wrapper is [] || NodeNetwork.IsLasting(Wrapper))
        && Environment.Keys.All(name => name.StartsWith("DOTNET_", StringComparison.Ordinal));

    public string WriteConfiguration()
    {
        JsonObject file = new() { ["MailCluster"] = Root.DeepClone() };
        if (Program == Programs.MailCluster)
        {
            // The default costs up to a second for each administrator's login. Older releases lack the key.
            (file["MailCluster"]!["Accounts"] ??= new JsonObject())["AdministratorIterations"] ??= 4096;

            // Few tests are about the start of a node, and the others would only wait for it.
            var node = file["MailCluster"]!["Node"]!;
            node["JobDelay"] ??= "00:00:00";
            if (Root["Cluster"] is not null)
            {
                node["WarmUp"] ??= "00:00:00";
            }

            SetLongLimits(file["MailCluster"]!);
        }

        return Workplace.Write("mailcluster.json", file.ToJsonString(Indented));
    }

    private static void SetLongLimits(JsonNode root)
    {
        foreach ((string path, string timeout) in LongLimits.Timeouts)
        {
            JsonNode? section = path.Split(':').Aggregate((JsonNode?)root, (parent, name) => parent?[name]);
            if (section is JsonObject keys)
            {
                keys["Timeout"] ??= timeout;
            }
        }
    }
}
