using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Testing.Recorded;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Plays the calls of the recorded script on a node. tests/Recorded/README.md lists their kinds.</summary>
internal sealed partial class CallPlayer
{
    public const string Password = "correct-horse";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly NodeSettings _settings;
    private string? _tenantToken;

    public CallPlayer(Node node, NodeSettings settings)
    {
        Node = node;
        _settings = settings;
        foreach (string file in Directory.GetFiles(Path.Combine(Script.Folder, "files")))
        {
            File.Copy(file, settings.Workplace.File(Path.GetFileName(file)), overwrite: true);
        }

        settings.Workplace.Write("own.sieve", "redirect \"bob@full.test\";\r\n");
        settings.Workplace.Write("all.sieve", "keep;\r\n");
        settings.Workplace.Write("lunch.ics", Event("SUMMARY:Lunch"));
    }

    public static RecordedScript Script { get; } = new(Programs.Root, "calls");

    /// <summary>Runs admin commands with the node's program instead of this version's.</summary>
    public bool IsRecording { get; init; }

    /// <summary>The node that gets the calls. It is replaced after a restart.</summary>
    public Node Node { get; set; }

    /// <summary>The values that earlier calls have kept, by their names without the dollar sign.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    private string HostTokenFile => (string?)_settings.Root["Http"]!["AdminTokenFile"]
        ?? Path.Combine(_settings.Workplace.DataDirectory, "admin.token");

    public static string Event(string lines) =>
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:one\r\nDTSTAMP:20240101T000000Z\r\n"
        + $"DTSTART:20240305T120000Z\r\n{lines}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    public CallResult Play(ScriptCall call)
    {
        CallLine line = CallLine.Parse(call.Text);
        CallResult result = Attempt();
        if (line.IsAwaited && result.Output.Count == 0)
        {
            Until.True(() => (result = Attempt()).Output.Count > 0, call.Text);
        }

        return result;

        CallResult Attempt()
        {
            ToolResult raw = Run(line);
            if (line.Variable is { } name)
            {
                return new(call.Name, raw.ExitCode, Keep(name, CallOutput.FindUnchanged(raw.Output, line.Filter!)));
            }

            string output = raw.Output.Replace(_settings.Workplace.Folder, "$FILES", StringComparison.Ordinal);
            return new(call.Name, raw.ExitCode, CallOutput.Lines(output, line.Filter));
        }
    }

    public string Expand(string text) => Variable().Replace(text, match => ValueOf(match.Groups[1].Value));

    [GeneratedRegex(@"\$([A-Z][A-Z0-9]+)")]
    private static partial Regex Variable();

    private ToolResult Run(CallLine line) => line.Kind switch
    {
        "smtp" => MailProbe.Deliver(Node, line.Text),
        "pop3" => MailProbe.Count(Node, line.Text),
        "uidl" => MailProbe.ListUniqueIds(Node, line.Text),
        "imap" => MailProbe.AskImap(Node, line.Text),
        "sh" or "stopped" => RunShell(line.Text),
        "scim" => Send(new($"http://{Node.Endpoint("web")}/scim/v2/"), Variables["SCIM"], line.Text),
        "host" or "tenant" when line.IsRequest => Request(TokenFileOf(line.Kind), line.Text),
        "host" or "tenant" => RunCommand(TokenFileOf(line.Kind), line.Words),
        _ => throw new FormatException($"\"{line.Kind}\" is not a kind of call."),
    };

    private string ValueOf(string variable) => variable switch
    {
        "FILES" => _settings.Workplace.Folder,
        "CONFIG" => Node.Configuration,
        "TOKEN" => HostTokenFile,
        _ when Variables.TryGetValue(variable, out string? value) => value,
        _ => $"{Node.Endpoint(variable.ToLowerInvariant())}",
    };

    /// <summary>Returns the lines to record. The value differs between runs, so they have only its name.</summary>
    private List<string> Keep(string variable, Match? match)
    {
        Variables[variable] = match?.Groups[variable].Value ?? "";
        return match is null ? [] : [$"${variable}"];
    }

    private string TokenFileOf(string caller)
    {
        if (caller == "host")
        {
            return HostTokenFile;
        }

        _tenantToken ??= Request(HostTokenFile, """POST tokens {"name":"own","tenant":"Firm"}""").Output;
        return _settings.Workplace.Write("tenant.token", (string)JsonNode.Parse(_tenantToken)!["token"]!);
    }

    private ToolResult RunCommand(string tokenFile, IEnumerable<string> command)
    {
        string[] words = [.. command.Select(Expand), "--token-file", tokenFile];
        if (!IsRecording)
        {
            return AdminCommand.Try(Node, words);
        }

        return Tool.Try(_settings.Program, null, [.. words, "--config", Node.Configuration, "--url", $"{Node.Http}"]);
    }

    private ToolResult RunShell(string command)
    {
        string script = $"mailcluster() {{ \"$0\" \"$@\"; }}; {Expand(command)}";
        ProcessStartInfo start = new("bash", ["-o", "pipefail", "-c", script, _settings.Program])
        {
            WorkingDirectory = _settings.Workplace.Folder,
            Environment = { ["MAILCLUSTER_ADMIN_URL"] = $"{Node.Http}", ["LC_ALL"] = "C.UTF-8", ["TZ"] = "UTC" },
        };
        return Tool.Try(start, null);
    }

    private ToolResult Request(string tokenFile, string call) =>
        Send(new(Node.Http, "admin/v1/"), File.ReadAllText(tokenFile).Trim(), call);

    private ToolResult Send(Uri root, string token, string call)
    {
        string[] parts = Expand(call).Split(' ', 3);
        using HttpRequestMessage request = new(new(parts[0]), new Uri(root, parts[1]));
        request.Headers.Authorization = new("Bearer", token);
        request.Content = parts is [_, _, var body] ? new StringContent(body, Encoding.UTF8, "application/json") : null;
        using HttpResponseMessage response = Http.Send(request);
        using StreamReader reader = new(response.Content.ReadAsStream());
        return new((int)response.StatusCode, reader.ReadToEnd());
    }
}
