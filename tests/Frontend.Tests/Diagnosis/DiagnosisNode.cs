using System.Globalization;
using System.Text;
using System.Text.Json;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Diagnosis;

public sealed class SqliteDiagnosisNode() : DiagnosisNode(isCluster: false);

public sealed class PostgresDiagnosisNode() : DiagnosisNode(isCluster: true);

/// <summary>A node on which all protocols take passwords without TLS, so that a test can type the commands.</summary>
public abstract class DiagnosisNode(bool isCluster) : ManagedNode(isCluster)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public Uri Web => new($"http://{Running.Node.Listeners.First(one => one.Binding == "web").Endpoint}");

    public static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    /// <summary>Returns how many commands of one kind the node has timed, and the sum of their seconds.</summary>
    public async Task<(int Count, double Seconds)> TimedAsync(string protocol, string command, string result)
    {
        using var http = Running.Client();
        var lines = (await http.GetStringAsync("/metrics", Cancelled)).Split('\n');
        double Value(string part)
        {
            var start = $"mailcluster_command_duration_seconds_{part}"
                + $"{{command=\"{command}\",protocol=\"{protocol}\",result=\"{result}\"}} ";
            var line = Array.Find(lines, line => line.StartsWith(start, StringComparison.Ordinal));
            return line is null ? 0 : double.Parse(line.AsSpan(start.Length), CultureInfo.InvariantCulture);
        }

        return ((int)Value("count"), Value("sum"));
    }

    /// <summary>Waits until the node has timed exactly this many commands of one kind.</summary>
    public async Task AssertTimedAsync(int count, string protocol, string command, string result)
    {
        await Until.TrueAsync(async () => (await TimedAsync(protocol, command, result)).Count >= count);
        Assert.Equal(count, (await TimedAsync(protocol, command, result)).Count);
    }

    /// <summary>Waits for a line of the log that has the event and contains the texts.</summary>
    public async Task<JsonElement> LoggedAsync(int id, params string[] texts) =>
        JsonElement.Parse(await Running.WaitForLogAsync([$"\"event\":{id},", .. texts]));

    internal async Task<LineClient> ImapAsync(string user, RunningNode? node = null)
    {
        var imap = new LineClient(node ?? Running, "imap");
        await imap.ReadAsync("* OK");
        await imap.ImapAsync($"LOGIN {user} \"{Password}\"");
        return imap;
    }

    protected override void Configure(Dictionary<string, string> settings)
    {
        settings["Log:Format"] = "Json";
        settings["Imap:LoginType"] = "PlainTextLogin";
        settings["Pop3:LoginType"] = "PlainTextLogin";
        settings["Sieve:LoginType"] = "PlainTextLogin";
        settings["Sieve:Bindings:0:Name"] = "sieve";
        settings["Sieve:Bindings:0:Endpoint"] = "127.0.0.1:0";
        settings["Smtp:Bindings:1:RequireTlsForPlaintextAuth"] = "false";
        settings["Smtp:Bindings:2:Name"] = "filtered";
        settings["Smtp:Bindings:2:Endpoint"] = "127.0.0.1:0";
        settings["Smtp:Bindings:2:Milters:0:Address"] = $"unix:{NewPath()}";
        settings["Dav:AllowPlainHttp"] = "true";
        settings["Jmap:Enabled"] = "true";
        settings["Jmap:AllowPlainHttp"] = "true";
        settings["Accounts:MaxLogonDelay"] = "00:00:00";
    }
}
