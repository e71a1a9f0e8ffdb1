using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Import.Acls;
using MailCluster.Import.Users;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Moves;

/// <summary>Carries all but the mail during one "move run" between clusters, and reports it.</summary>
internal sealed class ClusterChanges(AdminClient client, AdminClient source, string export, TextWriter log)
{
    private readonly Lock _gate = new();
    private readonly HashSet<ClusterPair> _switched = [];
    private readonly HashSet<string> _shown = [];
    private Dictionary<string, ClusterPair> _users = [];

    /// <summary>Null if a cluster is too old. Mail can then be copied, but no mailbox switched.</summary>
    private ClusterTenant? _tenant;

    public async Task PrepareAsync(bool finishes, bool isDryRun, CancellationToken cancel)
    {
        if ((_tenant = await ClusterTenant.OpenAsync(client, source, export, cancel)) is null)
        {
            Show([finishes ? throw new CommandException(ExitCode.Refused, MovedDataClient.TooOld)
                : $"Warning: only mail is copied. {MovedDataClient.TooOld}"]);
            return;
        }

        _ = isDryRun ? [] : await CarryTenantAsync(null);
        _users = _tenant.Baseline.Users.OrderBy(static pair => pair.Here == 0)
            .DistinctBy(static pair => ClusterNames.Fold(pair.Name))
            .ToDictionary(static pair => ClusterNames.Fold(pair.Name));
    }

    /// <returns>The changes that could not be carried.</returns>
    public Task<List<string>> CompleteAsync() => CarryTenantAsync(_switched);

    /// <summary>Returns the address under which the export has the user's mail.</summary>
    public string ExportedAs(string address) =>
        _users.GetValueOrDefault(ClusterNames.Fold(address))?.Exported ?? address;

    /// <summary>Refuses an address that two different users have, so that nobody gets the mail of another.</summary>
    public async Task RequireSameUserAsync(string address, CancellationToken cancel)
    {
        var path = $"users/{AdminClient.Escape(address)}";
        var there = await source.GetAsync(path, UserJson.Default.UserView, cancel);
        var here = await client.GetAsync(path, UserJson.Default.UserView, cancel);
        if (_users.GetValueOrDefault(ClusterNames.Fold(address)) is { There: not 0 } pair
            && (pair.There, pair.Here) != (there.Number, here.Number))
        {
            throw new SourceFault("The address belongs to different users on the two clusters.");
        }

        if (here is { Contained: true, Move: not MoveNames.Finished } && !there.Contained)
        {
            throw new SourceFault("The account is contained only here. Contain it there too, or release it here.");
        }
    }

    /// <summary>
    /// Updates a user who still works at the old cluster. Passwords, groups and the quota apply here already. What
    /// depends on folders is left to the last pass, which also reports what fails.
    /// </summary>
    public async Task RefreshUserAsync(string address, CancellationToken cancel)
    {
        if (_tenant is not null)
        {
            var notes = new ClusterNotes();
            await new ClusterCollections(client, source, address, cancel).CopyAsync(isLast: false);
            _ = await new ClusterSettings(client, source, _tenant.Baseline, notes, cancel)
            {
                Skipped = ["share", "annotation", FileSettings.Scripts],
            }.CarryAsync(OwnerKind.User, new() { Name = address }, address);
            Show(notes.Done);
        }
    }

    /// <summary>Replaces the user's settings. What fails is a difference in the verification that follows.</summary>
    public async Task CarryUserAsync(ImportReport report, CancellationToken cancel)
    {
        // Shares and published URLs name their calendars.
        await new ClusterCollections(client, source, report.Mailbox, cancel).CopyAsync(isLast: true);
        var (notes, carried) = (new ClusterNotes(), new ClusterPair { Name = report.Mailbox });
        var made = await new ClusterSettings(client, source, _tenant!.Baseline, notes, cancel)
            .CarryAsync(OwnerKind.User, carried, report.Mailbox);
        report.Shares.AddRange(made.Where(static one => one.Table == "share").Select(ShareOf));
        report.Scripts.AddRange(made.Where(static one => one.Table == FileSettings.Scripts)
            .SelectMany(static one => one.Rows)
            .Select(static row => new ImportedScript(row["name"], ImportedScript.Imported, row["is_active"] == "1")));
        notes.Warnings.ForEach(report.Warn);
        notes.Problems.ForEach(problem => report.Warn($"Not carried: {problem}"));
        Show(notes.Done);
        if (_users.TryGetValue(ClusterNames.Fold(report.Mailbox), out var pair))
        {
            lock (_gate)
            {
                pair.Digests = carried.Digests;
                _ = _switched.Add(pair);
            }
        }
    }

    private static ImportedShare ShareOf(MovedSetting share)
    {
        var key = share.Key.Split('\n', 3);
        var rights = share.Rows is [var row] ? Enum.Parse<AccessRights>(row["rights"]) : AccessRights.None;
        return Enum.Parse<ShareKind>(key[1]) switch
        {
            ShareKind.Mailbox => new(
                "the mailbox", key[0],
                $"{ShareText.LevelOf(ShareKind.Mailbox, rights)} {(rights.Has(AccessRights.SendAs) ? "send" : "")}"
                    .Trim()),
            ShareKind.Folder => new(key[2], key[0], RightsText.Format(rights)),
            var kind => new($"{kind.Word()} {key[2]}", key[0], RightsText.Format(rights)),
        };
    }

    private async Task<List<string>> CarryTenantAsync(IReadOnlySet<ClusterPair>? switched)
    {
        var notes = new ClusterNotes();
        try
        {
            return (await _tenant!.CarryAsync(notes, switched)).Problems;
        }
        finally
        {
            Show([.. notes.Done, .. notes.Warnings.Concat(notes.Problems).Select(static text => $"Warning: {text}")]);
        }
    }

    private void Show(List<string> lines)
    {
        lock (_gate)
        {
            lines.FindAll(_shown.Add).ForEach(line => log.WriteLine(SourceFiles.Visible(line)));
        }
    }
}
