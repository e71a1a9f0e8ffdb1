using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>The folder that "keep" or "fileinto" leads to.</summary>
/// <param name="Problem">Why this is not the folder that the script named, or null if it is.</param>
internal readonly record struct FolderTarget(FolderId Id, string Name, string? Problem = null)
{
    public static readonly FolderTarget Inbox = new(FolderId.Inbox, FolderName.Inbox);

    /// <summary>True if the folder has to be created first. <see cref="Id"/> is not set then.</summary>
    public bool IsMissing { get; init; }
}

/// <summary>Finds and creates the folders that scripts name.</summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class FolderTargets(OpenFolders folders)
{
    private static readonly MailboxFolders s_unused =
        new([new(FolderId.Inbox, FolderName.Inbox, default, default, default)], [], IsNew: true);

    private readonly FolderSetup _setup = new(folders);

    public static FiledCopy CopyOf(FolderId folder, ImmutableArray<string> flags) => flags.IsEmpty
        ? new(folder, MessageAttributes.None, [])
        : new(
            folder,
            flags.Where(static flag => flag[0] == '\\').Aggregate(
                MessageAttributes.None, static (all, flag) => all | Enum.Parse<MessageAttributes>(flag.AsSpan(1))),
            flags.RemoveAll(static flag => flag[0] == '\\' || flag.Length > FolderBook.KeywordLengthMax));

    /// <summary>A new mailbox gets its special folders on first need, so they are listed as if they existed.</summary>
    public async ValueTask<IReadOnlyList<SieveFolder>> ListAsync(MailboxId mailbox) =>
        [.. Show(await ListStoredAsync(mailbox))];

    /// <summary>Returns the folder for a message that is kept: the junk folder for junk, and otherwise INBOX.</summary>
    public async ValueTask<FolderTarget> FindDefaultAsync(MailboxId mailbox, bool isJunk) =>
        isJunk && FindByUse(await ListStoredAsync(mailbox), SpecialUses.Junk) is { } junk
            ? new(junk.Id, junk.Name) : FolderTarget.Inbox;

    /// <param name="mayCreate">If false, a folder that would be created is returned as missing.</param>
    public async ValueTask<FolderTarget> FindAsync(
        MailboxId mailbox, SieveAction.Store action, bool isJunk, bool mayCreate)
    {
        if (action.IsKeep)
        {
            return await FindDefaultAsync(mailbox, isJunk);
        }

        var name = FolderName.Normalize(action.Folder);
        if (action.SpecialUse is null && FolderName.IsValid(name)
            && await FindIdAsync(mailbox, name, mayBeRemembered: !mayCreate) is { } named)
        {
            return new(named, name);
        }

        var existing = await ListStoredAsync(mailbox);
        var isCreated = !Plan(existing, action).IsEmpty;
        if (isCreated && !mayCreate)
        {
            return new(default, NameOf(existing, action)) { IsMissing = true };
        }

        if (isCreated)
        {
            var (outcome, made) = await _setup.ApplyAsync(mailbox, now => Plan(now, action), CancellationToken.None);
            existing = outcome != ChangeOutcome.Unavailable
                ? made ?? existing : throw new StoreUnavailableException("A folder could not be created.");
        }

        return Find(existing, action) is { } found
            ? new(found.Id, found.Name)
            : await FindDefaultAsync(mailbox, isJunk) with
            {
                Problem = $"the folder \"{name}\" {(action.Creates ? "cannot be created" : "does not exist")}",
            };
    }

    private static FolderRow? FindByUse(MailboxFolders existing, string? use) => use is null ? null : existing.Folders
        .Where(row => use.Equals(row.SpecialUse, StringComparison.OrdinalIgnoreCase)).MinBy(static row => row.Id.Value);

    private static FolderRow? Find(MailboxFolders existing, SieveAction.Store action) =>
        FindByUse(existing, action.SpecialUse) ?? existing.Find(NameOf(existing, action));

    private static string NameOf(MailboxFolders existing, SieveAction.Store action) =>
        SieveFolderNames.Resolve(action.Folder, Show(existing).Select(static folder => folder.Name));

    private static IEnumerable<SieveFolder> Show(MailboxFolders existing) =>
        existing.Folders.Select(static row => new SieveFolder(row.Name, row.SpecialUse is { } use ? [use] : []))
            .Concat((existing.IsNew ? SpecialUses.All : []).Select(static use => new SieveFolder(use[1..], [use])));

    /// <summary>Returns the next step towards the folder. It is empty if the folder exists or is not created.</summary>
    private static FolderPlan Plan(MailboxFolders existing, SieveAction.Store action)
    {
        var name = NameOf(existing, action);
        var use = SpecialUses.Assignable.FirstOrDefault(
            known => known.Equals(action.SpecialUse, StringComparison.OrdinalIgnoreCase));
        var creates = action.Creates && FolderName.IsValid(name);
        if (Find(existing, action) is not null && !(existing.IsNew && use is not null))
        {
            return new([], [], []);
        }

        if (existing.IsNew && (creates || use is not null || SpecialUses.All.Contains($"\\{name}")))
        {
            return FolderPlan.ForImport(existing, [], merges: false);
        }

        return !creates ? new([], [], []) : new(
            [], [.. existing.MissingFor(name).Select(each => new NewFolder(each, each == name ? use : null))], [name]);
    }

    /// <summary>The spool takes over when a mailbox refuses a folder, so it must read the store.</summary>
    private async ValueTask<FolderId?> FindIdAsync(MailboxId mailbox, string name, bool mayBeRemembered) =>
        mayBeRemembered ? await folders.FindIdAsync(mailbox, name)
        : (await folders.FindAsync(mailbox, name, CancellationToken.None))?.Find(name)?.Id;

    /// <summary>A mailbox that does not exist, as in the test of a tenant's script, looks like a new one.</summary>
    private async ValueTask<MailboxFolders> ListStoredAsync(MailboxId mailbox) =>
        await folders.ListAsync(mailbox, withCounts: false, CancellationToken.None) ?? s_unused;
}
