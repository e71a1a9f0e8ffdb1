using System.Collections.Immutable;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Frontend.Admin;

/// <summary>Prepares the folders that receive the messages of another server.</summary>
internal sealed class FolderOperations(CallerDirectory lookup, OpenFolders folders)
{
    private const int FoldersMax = FolderBook.FoldersMost;

    /// <summary>A mail client may create folders at the same time.</summary>
    private const int AttemptsMax = 3;

    private static readonly Refusal Unavailable =
        new(RefusalKind.Unavailable, "The mailbox cannot be changed now", "Try again.");

    public async Task<Outcome<FolderViews>> PrepareAsync(
        Caller caller, string address, WantedFolders wanted, CancellationToken cancellationToken)
    {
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

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { Id.Mailbox: var mailbox })
        {
            return Refusal.NotFound("mailbox", address);
        }

        try
        {
            for (var attempt = 1; attempt <= AttemptsMax; attempt++)
            {
                if (await folders.ListAsync(mailbox, withCounts: false, cancellationToken) is not { } there)
                {
                    return Refusal.NotFound("mailbox", address);
                }

                var missing = Missing(wanted.Folders, there);
                if (missing.IsEmpty)
                {
                    return new FolderViews(
                        [.. there.Folders.Select(static row => new FolderImageView(
                            row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value))]);
                }

                // Subscribe first. A retry after an interruption would skip folders that exist by then.
                await SubscribeAsync(mailbox, wanted.Folders, missing);
                var changed = await folders.ChangeAsync(mailbox, new MailboxChange.CreateFolders(missing), []);
                if (changed.Outcome == ChangeOutcome.LimitReached)
                {
                    return Refusal.Invalid("The list of folders", "The mailbox would exceed its folder limit.");
                }
            }

            return Unavailable;
        }
        catch (AskFailedException)
        {
            return Unavailable;
        }
    }

    public async Task<Refusal?> EndAsync(
        Caller caller, string address, EndedFolders ended, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { Id.Mailbox: var mailbox })
        {
            return Refusal.NotFound("mailbox", address);
        }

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

    private static ImmutableArray<NewFolder> Missing(IReadOnlyList<WantedFolder> wanted, MailboxFolders there)
    {
        var known = there.Folders.Select(static row => FolderName.Normalize(row.Name))
            .ToHashSet(StringComparer.Ordinal);
        var uses = there.Folders.Select(static row => row.SpecialUse).OfType<string>().ToHashSet();
        var missing = ImmutableArray.CreateBuilder<NewFolder>();
        foreach (var folder in wanted)
        {
            var name = FolderName.Normalize(folder.Name);
            foreach (var parent in FolderName.Parents(name).Where(known.Add))
            {
                missing.Add(new NewFolder(parent, null));
            }

            if (known.Add(name))
            {
                missing.Add(new NewFolder(
                    name, SpecialUses.All.Contains(folder.SpecialUse ?? "") && uses.Add(folder.SpecialUse!)
                        ? folder.SpecialUse : null));
            }
        }

        return missing.ToImmutable();
    }

    /// <summary>Subscribes to new folders only. Existing folders keep the user's choice.</summary>
    private async Task SubscribeAsync(
        MailboxId mailbox, IReadOnlyList<WantedFolder> wanted, ImmutableArray<NewFolder> missing)
    {
        var names = missing.Select(static folder => folder.Name).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<string> subscribed =
        [
            .. wanted.Where(static folder => folder.IsSubscribed)
                .Select(static folder => FolderName.Normalize(folder.Name)).Where(names.Contains),
        ];
        if (!subscribed.IsEmpty)
        {
            await folders.ChangeAsync(
                mailbox, new MailboxChange.Subscribe([FolderName.Inbox, .. subscribed], IsSubscribed: true), []);
        }
    }
}
