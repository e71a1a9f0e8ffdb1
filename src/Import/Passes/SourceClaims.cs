using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Shared.Mailboxes.Folders;
using static System.FormattableString;

namespace MailCluster.Import.Passes;

/// <summary>Whether a source may go into a mailbox if it has gone into another one.</summary>
internal enum SourceSharing
{
    /// <summary>The source is an export or an mbox file, which is not recorded.</summary>
    Unchecked,

    Refused,

    /// <summary>The operator names source and mailbox. The same name may be given again within one domain.</summary>
    WithinDomain,

    Allowed,
}

/// <summary>Keeps one source out of two mailboxes. A mark records each place that a mailbox got mail from.</summary>
internal sealed class SourceClaims(PassClient node, ImportReport report, CancellationToken cancellationToken)
{
    public const string Option = "--allow-same-source";
    public const string Advice = $"If that is intended, add {Option}.";

    /// <summary>Returns the reason to refuse each mailbox of one run that has the source of another.</summary>
    public static Dictionary<string, string> FindShared(IEnumerable<(string Mailbox, string? Place)> sources) => (
        from source in sources
        where source.Place is not null
        group source.Mailbox by source.Place into same
        from mailbox in same
        let other = same.FirstOrDefault(each => !each.Equals(mailbox, StringComparison.OrdinalIgnoreCase))
        where other is not null
        select (mailbox, $"{same.Key} is also the source of {other}, so neither gets it. {Advice}"))
        .DistinctBy(static each => each.mailbox).ToDictionary();

    /// <exception cref="CommandException">The source has gone into another mailbox.</exception>
    public async Task ClaimAsync(IReadOnlyList<ListedFolder> listed, List<MarkView> marks)
    {
        // The UIDVALIDITY tells apart the Maildirs that are unpacked at one path in turn.
        var keys = listed.SelectMany(
                static folder => folder.Source.Places,
                static (folder, place) => SourceKey.Of("claim", Invariant($"{place}\n{folder.Source.UidValidity}")))
            .Except(marks.Select(static mark => mark.Key)).ToList();
        if (report.Sharing == SourceSharing.Unchecked || keys.Count == 0)
        {
            return;
        }

        var inbox = listed.FirstOrDefault(static folder => folder.Folder.IsInbox)?.Source.UidValidity;
        var owner = await FindOwnerAsync(keys, inbox);
        if (!owner.Refuses && !report.DryRun)
        {
            // If two commands run at the same time, at least one sees the other's marks.
            await node.WriteAsync(keys.Select(static key => new ChangedMark(key, "claim")), cancellationToken);
            owner = await FindOwnerAsync(keys, inbox);
            await node.WriteAsync(
                owner.Refuses ? keys.Select(static key => new ChangedMark(key)) : [], cancellationToken);
        }

        if (owner.Address is { } other)
        {
            var text = $"{report.Source}, or a folder of it, has already been imported into {other}.";
            report.Warn(owner.Refuses ? throw new CommandException(ExitCode.Refused, $"{text} {Advice}") : text);
        }
    }

    /// <summary>The note on the inbox shows who has used this very name, also with version 0.7.0.</summary>
    private async Task<(string? Address, bool Refuses)> FindOwnerAsync(List<string> keys, uint? inbox)
    {
        var named = FolderNote.KeyOf(report.SourceId, FolderName.Inbox);
        var domain = report.Mailbox[report.Mailbox.LastIndexOf('@')..];
        return (
            from owner in await node.FindOwnersAsync([named, .. keys], cancellationToken)
            where owner.Key != named || FolderNote.Parse(owner.Key, owner.Note)?.UidValidity == inbox
            group owner.Key by owner.Address into held
            let isAllowed = report.Sharing == SourceSharing.Allowed || (report.Sharing == SourceSharing.WithinDomain
                && held.Contains(named) && held.Key.EndsWith(domain, StringComparison.OrdinalIgnoreCase))
            orderby isAllowed
            select (held.Key, !isAllowed)).FirstOrDefault();
    }
}
