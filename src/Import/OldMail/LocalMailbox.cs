using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Import.OldMail;

/// <summary>The mailbox of an import that runs inside a node. It is named by its id, so it can be renamed.</summary>
internal sealed class LocalMailbox(OldMailDependencies node, MailboxId mailbox) : IImportTarget
{
    private IReadOnlyList<FolderRow> _folders = [];

    public MailboxId Id => mailbox;

    public async Task<UploadAnswer> UploadAsync(
        MultipartContent messages, long octets, CancellationToken cancellationToken)
    {
        if (node.Resources.Reason is not null)
        {
            throw new OldMailFault(OldMailProblem.Unavailable);
        }

        using var slot = node.Upload.TryEnter()
            ?? throw new CommandException(ExitCode.Refused, "Too many uploads are running.") { MayPass = true };
        var boundary = messages.Headers.ContentType!.Parameters.Single().Value!.Trim('"');
        var parts = new MultipartReader(boundary, await messages.ReadAsStreamAsync(cancellationToken));
        return new UploadAnswer(await node.Upload.RunAsync(mailbox, parts, cancellationToken));
    }

    /// <summary>The mailbox is in use, so its messages never follow the old server.</summary>
    public Task<long> MoveAsync(IReadOnlyList<MovedMessage> moves, CancellationToken cancellationToken) =>
        moves.Count == 0 ? Task.FromResult(0L) : throw new NotSupportedException();

    /// <summary>Creates those of the folders that are missing, as far as the mailbox's limit allows.</summary>
    public async Task PrepareAsync(IEnumerable<SourceFolder> folders, CancellationToken cancel)
    {
        RequestedFolder[] wanted =
        [
            .. folders.Where(static folder => !folder.IsInbox && FolderName.IsValid(folder.Name))
                .Select(static folder => new RequestedFolder(folder.Name, folder.SpecialUse, folder.IsSubscribed)),
        ];
        var (outcome, prepared) = await new FolderSetup(node.Folders).ApplyAsync(
            mailbox, existing => FolderPlan.ForImport(existing, wanted, merges: true), cancel);
        if (outcome == ChangeOutcome.LimitReached)
        {
            prepared = await node.Folders.ListAsync(mailbox, withCounts: false, cancel);
        }

        _folders = prepared?.Folders ?? throw new OldMailFault(OldMailProblem.Unavailable);
    }

    /// <summary>Returns the folder that gets the messages, as of the last preparation, or null.</summary>
    /// <param name="number">The folder that got them before. The user may have renamed or deleted it.</param>
    public PassFolder? Find(SourceFolder folder, int number)
    {
        var row = _folders.FirstOrDefault(each => each.Id.Value == number)
            ?? _folders.FirstOrDefault(each => FolderName.Normalize(each.Name) == folder.Name)
            ?? _folders.FirstOrDefault(each => each.SpecialUse is not null
                && string.Equals(each.SpecialUse, folder.SpecialUse, StringComparison.OrdinalIgnoreCase));
        return row is null ? null : new PassFolder(
            row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value, row.UidNext.Value, IsSubscribed: true,
            IsUnopened: false, Messages: 0, Octets: 0);
    }
}
