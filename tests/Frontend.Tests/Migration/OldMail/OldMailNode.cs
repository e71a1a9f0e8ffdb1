using System.Security.Cryptography.X509Certificates;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Testing;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

public sealed class SqliteOldMailNode() : OldMailNode(isCluster: false);

public sealed class PostgresOldMailNode() : OldMailNode(isCluster: true);

/// <summary>A node whose imports may reach 127.0.0.1 and 127.0.0.3, and look for new mail every second.</summary>
public abstract class OldMailNode(bool isCluster) : ManagedNode(isCluster, hasMasterKey: true)
{
    public X509Certificate2 Certificate { get; } = OldImapServer.NewCertificate("127.0.0.1", "127.0.0.2");

    /// <summary>Replaces settings of the nodes that are started from now on.</summary>
    public Dictionary<string, string> Changes { get; } = [];

    internal OldMailOperations Imports => Service<OldMailOperations>();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    internal static OldMailLogin LoginAt(OldImapServer server, string password = OldImapServer.Password) =>
        new(server.Endpoint.ToString(), "ann@old.test", password);

    internal static OldMessage[] Numbered(int count) =>
        [.. Enumerable.Range(1, count).Select(static id => new OldMessage(id, id))];

    internal static bool IsDownload(string command) => command.Contains("BODY.PEEK[]", StringComparison.Ordinal);

    internal static bool Refuse(string command, TextWriter output, string text)
    {
        output.WriteLine($"{command.Split(' ')[0]} NO {text}");
        return true;
    }

    internal async Task<string> AddUserAsync() => $"ann@{await AddTenantAsync()}";

    internal async Task<OldMailPreview> TestAsync(string user, OldMailLogin login) =>
        ValueOf(await Imports.TestAsync(Caller.Host, user, login, Cancel));

    internal async Task BeginAsync(string user, OldMailLogin login) =>
        ValueOf(await Imports.StartAsync(Caller.Host, user, login, Cancel));

    internal async Task StopAsync(string user) => ValueOf(await Imports.StopAsync(Caller.Host, user, Cancel));

    /// <summary>Fails at once if the import ends in another way.</summary>
    internal async Task<OldMailView> WaitAsync(string user, Func<OldMailView, bool> isReached)
    {
        OldMailView view = null!;
        await Until.TrueAsync(async () =>
        {
            view = ValueOf(await Imports.ShowAsync(Caller.Host, user, Cancel));
            return isReached(view) || !view.IsActive;
        });
        if (!isReached(view))
        {
            Assert.Fail($"{view}\n{await Running.LogUpToNowAsync()}");
        }

        return view;
    }

    internal Task<OldMailView> WaitAsync(string user, OldMailState state) =>
        WaitAsync(user, view => view.State == state);

    /// <summary>Returns "folder subject flags keywords" for each message except the notices, sorted.</summary>
    internal async Task<string[]> ListMailAsync(string user) =>
        [.. (await ListAllAsync(user)).Where(static line => !line.Contains("old mail", StringComparison.Ordinal))];

    internal Task WaitForNoticeAsync(string user, string subject) => Until.TrueAsync(
        async () => (await ListAllAsync(user)).Exists(line => line.Contains(subject, StringComparison.Ordinal)));

    internal async Task<bool> HasPasswordAsync(OldImapServer server) => (await SqlAsync(
        "SELECT server FROM old_mail_import WHERE secret IS NOT NULL AND server = $1", server.Endpoint.ToString()))
        .Length > 0;

    protected override void Configure(Dictionary<string, string> settings)
    {
        var authority = NewPath();
        Directory.CreateDirectory(Path.GetDirectoryName(authority)!);
        File.WriteAllText(authority, Certificate.ExportCertificatePem());
        settings["Outbound:AuthorityFile"] = authority;
        settings["Import:Enabled"] = "true";
        settings["Import:AllowedNetworks:0"] = "127.0.0.1/32";
        settings["Import:AllowedNetworks:1"] = "127.0.0.3/32";
        settings["Import:FollowInterval"] = "00:00:01";
        settings["Import:FoldersMax"] = "20";
        settings["Import:MessageSizeMax"] = "10000000";
        settings["Import:FailedLoginsPerTenant"] = "7";
        foreach (var (key, value) in Changes)
        {
            settings[key] = value;
        }
    }

    private static T ValueOf<T>(Outcome<T> outcome)
        where T : class
    {
        Assert.Null(outcome.Refusal);
        return outcome.Value!;
    }

    private async Task<List<string>> ListAllAsync(string user)
    {
        using var client = await LogInAsync(user);
        List<string> lines = [];
        foreach (var folder in await client.GetFoldersAsync(client.PersonalNamespaces[0], cancellationToken: Cancel))
        {
            await folder.OpenAsync(FolderAccess.ReadOnly, Cancel);
            var items = MessageSummaryItems.Flags | MessageSummaryItems.Envelope;
            foreach (var each in await folder.FetchAsync(0, -1, items, Cancel))
            {
                var flags = each.Flags & ~MessageFlags.Recent;
                var keywords = string.Join(' ', each.Keywords.Order(StringComparer.Ordinal));
                lines.Add($"{folder.FullName} {each.Envelope!.Subject} {flags} {keywords}".TrimEnd());
            }
        }

        lines.Sort(StringComparer.Ordinal);
        return lines;
    }
}
