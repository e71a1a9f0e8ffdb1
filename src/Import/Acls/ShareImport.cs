using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Import.Passes;
using MailCluster.Shared.Sharing;
using static System.FormattableString;

namespace MailCluster.Import.Acls;

/// <param name="Rights">The letters of RFC 4314. Empty if the pass has ended the share.</param>
internal sealed record ImportedShare(string Folder, string Grantee, string Rights);

/// <summary>
/// Carries the rights on a mailbox's folders over. A mark records each grant as the source had it. A later pass
/// therefore follows the source, but does not bring back a right that was taken away here.
/// </summary>
/// <param name="formerSources">Other names of the source, whose marks it takes over.</param>
internal sealed class ShareImport(
    AdminClient client, PassClient node, ImportReport report, string source, string[] formerSources)
{
    private const string Kind = "acl";

    private readonly string _path = $"users/{AdminClient.Escape(report.Mailbox)}/shares";

    public static string KeyOf(string source, int folder, string grantee) =>
        SourceKey.Of(Kind, Invariant($"{source}\n{folder}\n{grantee}"));

    /// <summary>Returns the grants as the last pass found them, by <see cref="KeyOf"/>.</summary>
    public static Dictionary<string, AccessRights> ReadMarks(IEnumerable<MarkView> marks) => marks
        .Where(static mark => mark.Key.StartsWith($"{Kind}.", StringComparison.Ordinal))
        .ToDictionary(static mark => mark.Key, static mark => Parse(mark.Note?.Split(' ').ElementAtOrDefault(1)));

    /// <summary>Performs a dry run without a node.</summary>
    public static async Task CountAsync(
        IEnumerable<ListedFolder> folders, ImportReport report, CancellationToken cancellationToken)
    {
        foreach (var folder in folders)
        {
            report.Shares.AddRange((await ReadAsync(folder, report, cancellationToken) ?? [])
                .Select(grant => new ImportedShare(folder.Folder.Name, grant.Key, RightsText.Format(grant.Value))));
        }
    }

    /// <exception cref="CommandException">The node does not answer.</exception>
    public async Task RunAsync(
        IEnumerable<ListedFolder> folders, IEnumerable<MarkView> marks, CancellationToken cancellationToken)
    {
        var last = ReadMarks(marks);
        ILookup<string, ShareView>? shares = null;
        foreach (var same in folders.Where(static folder => folder.Target is not null)
            .GroupBy(static folder => folder.Target!.Number))
        {
            if (await ReadAsync(same, cancellationToken) is not { } wanted || wanted.Count + last.Count == 0)
            {
                continue;
            }

            shares ??= (await client.ListAsync(_path, ShareJson.Default.PageShareView, cancellationToken))
                .Where(static share => share.Kind == ShareText.Folder).ToLookup(static share => share.Name);
            var name = same.First().Target!.Name;
            var held = shares[name].DistinctBy(static share => share.Grantee.ToLowerInvariant())
                .ToDictionary(static share => share.Grantee.ToLowerInvariant(), static share => Parse(share.Rights));
            List<ChangedMark> changed = [];
            foreach (var grantee in wanted.Keys.Union(held.Keys))
            {
                var keys = formerSources.Append(source).Select(each => KeyOf(each, same.Key, grantee)).ToList();
                var (key, lastKey) = (keys[^1], keys.Find(last.ContainsKey) ?? keys[^1]);
                var (before, now) = (last.GetValueOrDefault(lastKey), wanted.GetValueOrDefault(grantee));
                var here = held.GetValueOrDefault(grantee);

                // A grant that was changed here loses what the source has withdrawn, and gains nothing.
                var rights = here == before ? now : here & ~(before & ~now);
                if ((now != before || lastKey != key)
                    && (rights == here || await TrySetAsync(name, grantee, rights, cancellationToken)))
                {
                    changed.Add(new(key, $"{Kind} {RightsText.Format(now)}".TrimEnd()));
                    changed.AddRange(lastKey == key ? [] : [new(lastKey)]);
                }
            }

            _ = await node.ChangeAsync(
                report.DryRun ? [] : changed, static part => new(Marks: part), cancellationToken);
        }
    }

    private static AccessRights Parse(string? letters) =>
        RightsText.TryParse(letters ?? "", out var rights) ? rights : AccessRights.None;

    /// <summary>Returns null if the source cannot tell, so that the folder's grants stay as they are.</summary>
    private static async Task<Dictionary<string, AccessRights>?> ReadAsync(
        ListedFolder folder, ImportReport report, CancellationToken cancellationToken)
    {
        try
        {
            return await folder.Source.ReadAclAsync(cancellationToken) is not { } acl ? null
                : new AclTranslation(report.Mailbox, report.MailboxesByLogin)
                    .Translate(acl, warning => report.Warn($"{folder.Folder.Name}: {warning}"));
        }
        catch (FolderFault fault)
        {
            report.Warn($"{folder.Folder.Name}: its access rights were not imported. {fault.Message}");
            return null;
        }
    }

    /// <summary>Folders whose messages are put together get only the rights that all of them give.</summary>
    private async Task<Dictionary<string, AccessRights>?> ReadAsync(
        IEnumerable<ListedFolder> folders, CancellationToken cancellationToken)
    {
        Dictionary<string, AccessRights>? common = null;
        foreach (var folder in folders)
        {
            if (await ReadAsync(folder, report, cancellationToken) is not { } own)
            {
                return null;
            }

            if (common is not null && common.Count + own.Count > 0)
            {
                report.Warn($"{folder.Folder.Name}: the merged folder gets only the rights that all its parts give.");
            }

            common = common?.ToDictionary(static one => one.Key, one => one.Value & own.GetValueOrDefault(one.Key))
                ?? own;
        }

        return common;
    }

    private async Task<bool> TrySetAsync(
        string folder, string grantee, AccessRights rights, CancellationToken cancellationToken)
    {
        var letters = RightsText.Format(rights);
        try
        {
            await (report.DryRun ? Task.CompletedTask
                : rights == AccessRights.None ? client.DeleteAsync(
                    new UrlQuery(_path).Add("kind", ShareText.Folder).Add("name", folder).Add("grantee", grantee)
                        .ToString(),
                    cancellationToken)
                : client.SendAsync(
                    HttpMethod.Post, _path, new NewShare(ShareText.Folder, folder, grantee, Rights: letters),
                    ShareJson.Default.NewShare, cancellationToken));
            report.Shares.Add(new(folder, grantee, letters));
            return true;
        }
        catch (CommandException fault) when (fault is { MayPass: false, Code: ExitCode.Refused })
        {
            var origin = Path.Exists(report.Source) ? DovecotAclFile.FileName : "the ACL";
            report.Warn($"{folder}: the entry of {origin} for {grantee} was not imported. {fault.Message}");
            return false;
        }
    }
}
