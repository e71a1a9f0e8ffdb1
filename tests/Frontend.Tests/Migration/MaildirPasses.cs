using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Support;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Writes small Maildirs, and imports them for a user of a new tenant.</summary>
public abstract class MaildirPasses(ManagedNode node) : IAsyncLifetime
{
    private string _domain = "";

    protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    protected ManagedNode Node => node;

    protected string Top { get; } = node.NewPath();

    protected string Ann => $"ann@{_domain}";

    protected string Bob => $"bob@{_domain}";

    protected string Root => $"{Top}/vmail/ann";

    public async ValueTask InitializeAsync() => _domain = await node.AddTenantAsync();

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    protected static string Counts(JsonNode report) =>
        $"{report["imported"]} {report["recognized"]} {report["deleted"]}";

    /// <summary>Replaces a folder. Each letter is a body, its position is the UID, and "-" was deleted.</summary>
    protected static string Write(string path, int validity, string bodies, string host = "old")
    {
        Directory.CreateDirectory($"{path}/new");
        Array.ForEach(Directory.CreateDirectory($"{path}/cur").GetFiles(), static file => file.Delete());
        var list = Invariant($"3 V{1_719_400_000 + validity} N{bodies.Length + 1} G{validity}\n");
        foreach (var (index, body) in bodies.Index().Where(static each => each.Item != '-'))
        {
            var file = Invariant($"{path}/cur/{index + 1}.{host}:2,");
            File.WriteAllText(file, $"Message-ID: <same@old.test>\n\n{body}\n");
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch.AddYears(55));
            list += Invariant($"{index + 1} :{index + 1}.{host}\n");
        }

        File.WriteAllText($"{path}/dovecot-uidlist", list);
        return path;
    }

    protected async Task<JsonNode> PassAsync(string path, params string[] options) =>
        JsonNode.Parse(await node.OkAsync($"import maildir {path} --mailbox {Ann} --json", options))!;

    protected async Task<string> SizesAsync(string user)
    {
        using var client = node.Running.Client();
        var view = JsonNode.Parse(await client.GetStringAsync($"/admin/v1/users/{user}/move", Cancelled))!;
        return string.Join(' ', view["folders"]!.AsArray().Where(static each => (int)each!["messages"]! > 0)
            .Select(static each => $"{each!["name"]}={each["messages"]}").Order(StringComparer.Ordinal));
    }
}
