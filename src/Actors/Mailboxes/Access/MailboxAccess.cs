using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>
/// Gives an IMAP session or a JMAP request the folders that its user may use: those of the mailbox that was opened at
/// login, and those that others share. It checks the rights for every request, and reads them from the store, never
/// from a cache. This part lists, finds and opens folders.
/// </summary>
/// <remarks>
/// An instance serves one request at a time. Its methods throw <see cref="Storage.StoreUnavailableException"/> and
/// <see cref="AskFailedException"/>. A <see cref="FolderRow"/> that it returns carries the caller's rights, and is
/// valid for one command.
/// </remarks>
internal sealed partial class MailboxAccess(AccessDependencies services, SaslIdentity caller)
{
    /// <summary>
    /// Limits the sum of length × depth over the shared names in a listing. A listing also names the parents of each
    /// folder, and their names take about that many characters.
    /// </summary>
    private const int NamesWeightMax = 16 * 1024 * 1024;

    private static readonly MailboxFolders NoFolders = new([], [], IsNew: false);

    /// <summary>Set if the user has logged in to another mailbox, as a master or a member. Otherwise null.</summary>
    private readonly FolderAccess? _delegated =
        caller.Delegation is { } other ? new(other.Account.Mailbox, other.Address, other.Rights, "") : null;

    private SharedNamespace? _namespace;
    private bool _hasGrants;
    private SelectedFolder? _selected;
    private FolderAccess? _selectedAccess;

    /// <summary>A folder of the opened mailbox that the current command has read in order to select it.</summary>
    private FolderView? _readAhead;

    public bool HasSelection => _selected is not null;

    /// <summary>The mailbox of the selected folder.</summary>
    public MailboxId SelectedMailbox => OwnerOf(ConfirmedSelection());

    /// <summary>The same mailbox without a check of the rights. It must not be used to read mail.</summary>
    public MailboxId SelectedOwner => OwnerOf(_selectedAccess);

    /// <summary>Whether <see cref="ConfirmAsync"/> must come before the next use of the selected folder.</summary>
    public bool IsConfirmationDue { get; private set; }

    /// <summary>True if the selected folder may have changed since the last <see cref="RefreshAsync"/>.</summary>
    public bool HasNews => IsConfirmationDue || _selected is { HasChanged: true };

    /// <summary>Makes the command see every change and every right that is acknowledged by now (I11).</summary>
    public void BeginCommand()
    {
        _readAhead = null;
        _selected?.RequireSynchronization();
        IsConfirmationDue = _selectedAccess is { IsInNamespace: true };
    }

    /// <summary>Reads the rights on the selected folder again. Returns false if it may no longer be read.</summary>
    public async ValueTask<bool> ConfirmAsync()
    {
        var rights = await ReadRightsAsync(_selectedAccess!.Owner, _selected!.Id);
        var mayRead = rights.Has(AccessRights.Reader);
        _selectedAccess = _selectedAccess with { Rights = rights };
        IsConfirmationDue = !mayRead;
        return mayRead;
    }

    /// <summary>
    /// Returns a function that checks whether the selected folder may still be read. It is safe on any thread. Returns
    /// null unless the folder is one that another user shares.
    /// </summary>
    public Func<ValueTask<bool>>? CreateSelectionCheck()
    {
        if (_selected is null || _selectedAccess is not { IsInNamespace: true })
        {
            return null;
        }

        var owner = _selectedAccess.Owner;
        var folder = _selected.Id;
        return async () =>
        {
            var rights = await ReadRightsAsync(owner, folder);
            return rights.Has(AccessRights.Reader);
        };
    }

    /// <summary>Lists the folders. Returns null if the mailbox is gone.</summary>
    /// <param name="withShares">Adds the folders of others, at no cost for a caller without grants.</param>
    public async ValueTask<MailboxFolders?> ListAsync(bool withCounts, bool withShares)
    {
        var own = await services.Folders.ListAsync(caller.Mailbox, withCounts, CancellationToken.None);
        if (own is null)
        {
            return null;
        }

        if (withCounts)
        {
            own = services.Recent.Correct(caller.Mailbox, own);
        }

        _hasGrants = own.HasGrants;
        if (_delegated is not null)
        {
            return own with { Folders = [.. own.Folders.Select(_delegated.Show)] };
        }

        _namespace = SharedNamespace.Beside(own, _namespace);
        own = own with { Namespace = _namespace };
        if (withShares && own.HasShares)
        {
            return await AddSharedAsync(own, withCounts);
        }

        return own;
    }

    /// <summary>
    /// Finds a folder like <see cref="OpenFolders.FindAsync"/>, and checks the needed rights. A folder that may not be
    /// listed is not found.
    /// </summary>
    /// <param name="willOpen">True for SELECT and EXAMINE. The same query then also reads the folder's view.</param>
    public async ValueTask<Permitted<MailboxFolders>> FindAsync(string name, AccessRights needed, bool willOpen = false)
    {
        Permitted<FolderRow> shared = default;
        if (await SplitAsync(name) is { } sharedName)
        {
            shared = await FindSharedAsync(sharedName);
        }

        if (shared.Denial is not null)
        {
            return shared.Denial;
        }

        MailboxFolders? folders;
        FolderView? view = null;
        if (shared.Value is not null)
        {
            folders = NoFolders with { Folders = [shared.Value with { Name = name }] };
        }
        else if (willOpen)
        {
            (folders, view) = await services.Folders.FindWithViewAsync(caller.Mailbox, name);
        }
        else
        {
            folders = await services.Folders.FindAsync(caller.Mailbox, name, CancellationToken.None);
        }

        _readAhead = view;

        // The owner needs no check, and a missing folder has no rights to check.
        var access = shared.Value?.Access ?? _delegated;
        if (access is null || folders?.Find(name) is not { } row)
        {
            return folders;
        }

        if (AccessRules.Check(access.Rights, needed) is { } denial)
        {
            return denial;
        }

        if (_delegated is not null)
        {
            return folders with { Folders = folders.Folders.Replace(row, _delegated.Show(row)) };
        }

        return folders;
    }

    public async ValueTask<Permitted<FolderCounts>> CountAsync(FolderRow folder)
    {
        if (AccessRules.Check(folder.Rights, AccessRights.Read) is { } denial)
        {
            return denial;
        }

        var owner = OwnerOf(folder.Access);
        var counts = await services.Folders.CountAsync(owner, folder, CancellationToken.None);
        return services.Recent.Correct(owner, folder, counts);
    }

    /// <summary>Reads a folder without selecting it.</summary>
    public async ValueTask<Permitted<OpenedFolder>> ReadAsync(FolderId folder, FolderAccess? access)
    {
        if (AccessRules.Check(RightsOf(access), AccessRights.Read) is { } denial)
        {
            return denial;
        }

        var view = await services.Folders.ReadAsync(OwnerOf(access), folder);
        return new OpenedFolder(view);
    }

    /// <summary>Selects a folder, in place of the previous one. <see cref="RefreshAsync"/> then reads it.</summary>
    public AccessDenial? Open(FolderId folder, FolderAccess? access, bool isReadOnly)
    {
        Close();
        var readAhead = _readAhead;
        _readAhead = null;
        var rights = RightsOf(access);
        if (AccessRules.Check(rights, AccessRights.Read) is { } denial)
        {
            return denial;
        }

        var owner = OwnerOf(access);
        var leavesRecent = isReadOnly || !rights.Has(AccessRights.Seen);
        _selected = new(services.Folders, services.Recent, owner, folder, leavesRecent);
        _selectedAccess = access;
        if (readAhead is not null && readAhead.Folder == folder && owner == caller.Mailbox)
        {
            _selected.BeginWith(readAhead);
        }

        return null;
    }

    /// <inheritdoc cref="SelectedFolder.RefreshAsync"/>
    public async ValueTask<OpenedFolder?> RefreshAsync(ModSeq atLeast)
    {
        var access = ConfirmedSelection();
        var opened = await _selected!.RefreshAsync(atLeast);
        return access is null ? opened : opened! with { Access = access };
    }

    /// <summary>Finds the UIDs that have been removed from the selected folder since a MODSEQ.</summary>
    public async ValueTask<RemovedUids?> FindRemovedAsync(ModSeq since)
    {
        var owner = OwnerOf(ConfirmedSelection());
        var uids = await services.Folders.FindRemovedAsync(owner, _selected!.Id, since, CancellationToken.None);
        return new(uids);
    }

    /// <inheritdoc cref="SelectedFolder.Watch"/>
    public void Watch(Action? wake) => _selected?.Watch(wake);

    public void Close()
    {
        _selected?.Close();
        _selected = null;
        _selectedAccess = null;
        IsConfirmationDue = false;
    }

    /// <param name="access">Null stands for the mailbox that was opened at login.</param>
    private MailboxId OwnerOf(FolderAccess? access) => access?.Owner ?? caller.Mailbox;

    /// <inheritdoc cref="OwnerOf"/>
    private AccessRights RightsOf(FolderAccess? access) => (access ?? _delegated)?.Rights ?? AccessRights.Owner;

    /// <summary>Returns the access to the selected folder, which is null for the user's own folders.</summary>
    private FolderAccess? ConfirmedSelection()
    {
        if (IsConfirmationDue)
        {
            throw new InvalidOperationException("The rights on the selected folder have not been confirmed.");
        }

        return _selectedAccess;
    }

    private async ValueTask<AccessRights> ReadRightsAsync(MailboxId owner, FolderId folder)
    {
        var share = await services.SharedFolders.FindReceivedAsync(caller.Account, owner, folder);
        return share is { AllowsImap: true } ? share.Rights : AccessRights.None;
    }

    /// <summary>Adds the folders that others share with the user, and the user's subscriptions to them.</summary>
    private async ValueTask<MailboxFolders> AddSharedAsync(MailboxFolders own, bool withCounts)
    {
        var received =
            await services.Shares.ListReceivedAsync(caller.Account, null, ShareKind.Mailbox, ShareKind.Folder);
        ReceivedShare[] shares = [.. received.Where(static share => share.AllowsImap)];
        var granted = shares.ToDictionary(static share => (share.Owner, share.Part));
        var folders = own.Folders.ToBuilder();
        var subscribed = own.Subscribed.ToBuilder();
        var sharedFolders = await services.SharedFolders.ListAsync(caller.Account, shares, withCounts);

        // Short names come first, so that the limit leaves out the longest ones.
        var weight = 0L;
        foreach (var (owner, folder, isSubscribed) in sharedFolders.OrderBy(static shared => shared.Folder.Name.Length))
        {
            var onMailbox = granted.GetValueOrDefault((owner, SharedPart.Mailbox));
            var onFolder = granted.GetValueOrDefault((owner, SharedPart.Folder(folder.Name)));
            var rights = (onMailbox?.Rights ?? AccessRights.None) | (onFolder?.Rights ?? AccessRights.None);
            var depth = 1L + folder.Name.Count(FolderName.Separator);
            weight += folder.Name.Length * depth;
            if (!rights.Has(AccessRights.Lookup) || weight > NamesWeightMax)
            {
                continue;
            }

            var showsCounts = withCounts && rights.Has(AccessRights.Read);
            var counts = showsCounts ? services.Recent.Correct(owner, folder, folder.Counts!) : null;
            var address = (onMailbox ?? onFolder)!.OwnerAddress;
            var access = new FolderAccess(owner, address, rights, _namespace!.RootOf(address));
            var shown = access.Show(folder) with { Counts = counts };
            folders.Add(shown);
            if (isSubscribed)
            {
                subscribed.Add(shown.Name);
            }
        }

        return own with { Folders = folders.DrainToImmutable(), Subscribed = subscribed.DrainToImmutable() };
    }

    /// <summary>
    /// Splits a name in the shared namespace into its owner and the owner's folder. Returns null for any other name,
    /// and if the owner is not a user of the caller's tenant.
    /// </summary>
    private async ValueTask<SharedName?> SplitAsync(string name)
    {
        if (_delegated is not null || !name.StartsWith(SharedNamespace.UsualPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        if (_namespace is null)
        {
            // The listing sets the namespace, whose prefix depends on the names of the user's own folders.
            await ListAsync(withCounts: false, withShares: false);
        }

        if (_namespace?.Split(name) is not var (root, address, folder))
        {
            return null;
        }

        var isValid = address.All(FolderName.IsAllowed) && (folder.Length == 0 || FolderName.IsValid(folder));
        if (!isValid)
        {
            return null;
        }

        var owner = await services.Directory.FindLoginAsync(address, CancellationToken.None);
        if (owner is null || owner.Tenant != caller.Tenant)
        {
            return null;
        }

        return new(owner.Id.Mailbox, root, folder);
    }

    /// <summary>Returns neither a folder nor a denial if the folder does not exist or may not be listed.</summary>
    private async ValueTask<Permitted<FolderRow>> FindSharedAsync(SharedName name)
    {
        var folders = await services.Folders.FindAsync(name.Owner, name.Folder, CancellationToken.None);
        if (folders?.Find(name.Folder) is not { } folder)
        {
            return default;
        }

        // The rights are read by the folder's id. After a concurrent rename, its name could have another one's rights.
        var share = await services.SharedFolders.FindReceivedAsync(caller.Account, name.Owner, folder.Id);
        if (share is null || !share.Rights.Has(AccessRights.Lookup))
        {
            return default;
        }

        if (!share.AllowsImap)
        {
            return AccessDenial.OwnerUnavailable;
        }

        var access = new FolderAccess(name.Owner, share.OwnerAddress, share.Rights, name.Root);
        return access.Show(folder);
    }

    /// <param name="Folder">The owner's name of the folder. It is empty for the root.</param>
    private sealed record SharedName(MailboxId Owner, string Root, string Folder);
}
