using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Migration.MailUploads;

/// <summary>Prepares the folders that receive the messages of another server.</summary>
internal sealed class FolderOperations(CallerDirectory lookup, OpenFolders folders, AuditLog auditLog)
{
    private const int FoldersMax = FolderBook.FoldersMost;

    private static readonly Refusal Unavailable =
        new(RefusalKind.Unavailable, "The mailbox cannot be changed now", "Try again.");

    public async Task<Outcome<FolderViews>> PrepareAsync(
        Caller caller, string address, WantedFolders wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (wanted.Folders.Count > FoldersMax)
        {
            return Refusal.Invalid("The list of folders", $"Send at most {FoldersMax} folders.");
        }

        if (wanted.Folders.FirstOrDefault(static folder => !FolderName.IsValid(folder.Name)) is { } invalid)
        {
            return Refusal.Invalid(
                "The list of folders",
                $"\"{invalid.Name}\" is too long, has an empty level, or has a character that IMAP does not allow.");
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { Id.Mailbox: var mailbox } user)
        {
            return Refusal.NotFound("mailbox", address);
        }

        using var audit = caller.Audit("mailbox.folders", user)
            .Set("folders", null, wanted.Folders.Select(static folder => folder.Name));
        await auditLog.RecordAsync(audit, cancellationToken);
        var requested = wanted.Folders.Select(
            static folder => new RequestedFolder(folder.Name, folder.SpecialUse, folder.IsSubscribed));
        var (outcome, prepared) = await new FolderSetup(folders).ApplyAsync(
            mailbox, existing => FolderPlan.ForImport(existing, requested, wanted.Merges == true), cancellationToken);
        return outcome switch
        {
            ChangeOutcome.Done => new FolderViews(
                [.. prepared!.Folders.Select(static row => new FolderImageView(
                    row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value))]),
            ChangeOutcome.Conflict => Refusal.NotFound("mailbox", address),
            ChangeOutcome.LimitReached =>
                Refusal.Invalid("The list of folders", "The mailbox would exceed its folder limit."),
            _ => Unavailable,
        };
    }

    public async Task<Refusal?> EndAsync(
        Caller caller, string address, EndedFolders ended, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { Id.Mailbox: var mailbox } user)
        {
            return Refusal.NotFound("mailbox", address);
        }

        using var audit = caller.Audit("mailbox.upload-end", user);
        await auditLog.RecordAsync(audit, cancellationToken);
        try
        {
            foreach (var folder in ended.Folders.Take(FoldersMax))
            {
                var changed = await folders.ChangeAsync(
                    mailbox, new MailboxChange.EndImport(new FolderId(folder)), []);
                if (changed.Outcome == ChangeOutcome.Unavailable)
                {
                    return Unavailable;
                }
            }

            return null;
        }
        catch (AskFailedException)
        {
            return Unavailable;
        }
    }
}
