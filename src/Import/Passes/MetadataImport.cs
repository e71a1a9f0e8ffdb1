using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Shared.Imap;
using static System.FormattableString;

namespace MailCluster.Import.Passes;

/// <summary>Carries IMAP METADATA (RFC 5464) over, and follows its changes unless it was changed here.</summary>
internal sealed class MetadataImport(
    PassClient node, ImportReport report, SettingMarks marks, CancellationToken cancellationToken)
{
    private ILookup<int, MetadataEntry>? _here;

    /// <summary>These entries describe the old server, and not the user's data.</summary>
    public static bool IsInternal(string name) => name.Split('/')
        is [_, _, "specialuse"] or [_, _, "vendor", "vendor.dovecot" or "cmu", ..];

    public async Task RunAsync(IReadOnlyList<ListedFolder> listed)
    {
        foreach (var same in listed.Where(static each => each.Target is not null).GroupBy(static each => each.Target!))
        {
            await FollowAsync(same.Key.Number, same.Key.Name, same);
        }

        await FollowAsync(0, "the account", listed.Where(static each => each.Folder.IsInbox).Take(1));
    }

    private static string? DigestOf(byte[]? value) =>
        value is null ? null : SourceKey.Short(Convert.ToBase64String(value));

    private async Task FollowAsync(int folder, string title, IEnumerable<ListedFolder> sources)
    {
        if (await ReadAsync(folder == 0, title, sources) is not { } theirs || (theirs.Count == 0 && marks.IsEmpty))
        {
            return;
        }

        _here ??= (await node.ListMetadataAsync(cancellationToken)).Items.ToLookup(static entry => entry.Folder);
        var ours = _here[folder].ToDictionary(static entry => entry.Name, static entry => DigestOf(entry.Value));

        // An IMAP server may not list its other server entries, so they do not count as removed.
        var listable = ours.Keys.Where(each => folder != 0 || !sources.First().Source.IsRemote
            || each.Split('/') is [_, _, "comment" or "vendor", ..]);
        foreach (var name in theirs.Keys.Union(listable))
        {
            var (key, value) = (Invariant($"metadata {folder} {name}"), theirs.GetValueOrDefault(name));
            var (before, now, here) = (marks.Find(key), DigestOf(value), ours.GetValueOrDefault(name));
            if (now == before || now == here)
            {
                await marks.RecordAsync(key, now);
            }
            else if (here != before)
            {
                report.Warn($"{title}: the metadata entry {name} differs from the source's, and stays as it is here.");
            }
            else if (report.DryRun || (value is not { Length: > Annotation.ValueOctetsMax } && await node.ChangeAsync(
                [new MetadataEntry(folder, name, value)], static part => new(Metadata: part), cancellationToken) > 0))
            {
                report.Metadata++;
                await marks.RecordAsync(key, now);
            }
            else
            {
                report.Warn($"{title}: the metadata entry {name} was not imported. It is invalid, or exceeds a limit.");
            }
        }
    }

    /// <summary>Returns null if the source cannot tell, so that the entries here stay.</summary>
    private async Task<Dictionary<string, byte[]?>?> ReadAsync(
        bool isOfServer, string title, IEnumerable<ListedFolder> sources)
    {
        Dictionary<string, byte[]?>? all = null;
        try
        {
            foreach (var folder in sources)
            {
                if (await folder.Source.ReadMetadataAsync(isOfServer, cancellationToken) is not { } found)
                {
                    return null;
                }

                all ??= [];
                foreach (var (name, value) in found.Entries.Where(static entry => !IsInternal(entry.Name)))
                {
                    if (!all.TryAdd(name, value) && DigestOf(all[name]) != DigestOf(value))
                    {
                        report.Warn($"{title}: the metadata entry {name} has several values. The first was imported.");
                    }
                }
            }

            return all;
        }
        catch (FolderFault fault)
        {
            report.Warn($"{title}: its metadata was not imported. {fault.Message}");
            return null;
        }
    }
}
