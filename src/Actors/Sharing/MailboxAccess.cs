using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>
/// The way into the folders that one caller may use: those of the mailbox that was opened at login, and those that
/// others share. It checks the rights of every request, which it reads from the store and never from a cache. This
/// part lists, finds and opens folders.
/// </summary>
/// <remarks>
/// An instance serves one request at a time. Its methods throw <see cref="Storage.StoreUnavailableException"/> and
/// <see cref="AskFailedException"/>. A <see cref="FolderRow"/> that it returns carries the caller's rights, and is
/// valid for one command.
/// </remarks>
internal sealed partial class MailboxAccess(AccessDependencies services, SaslIdentity caller)
{
    /// <summary>
    /// Bounds the sum of length × depth of the shared names in a listing, which is what their parents' names take.
    /// </summary>
    private const int NamesWeightMax = 16 * 1024 * 1024;

    private static readonly MailboxFolders NoFolders = new([], [], IsNew: false);

    /// <summary>Null if the caller has opened the own mailbox.</summary>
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
        (_selectedAccess, IsConfirmationDue) = (_selectedAccess with { Rights = rights }, !mayRead);
        return mayRead;
    }

    /// <summary>
    /// Returns a check whether the selected folder may still be read, which is safe on any thread. Null if no grant is
    /// needed for that.
    /// </summary>
    public Func<ValueTask<bool>>? CreateSelectionCheck() =>
        (_selectedAccess, _selected) is ({ IsInNamespace: true, Owner: var owner }, { Id: var folder })
            ? async () => (await ReadRightsAsync(owner, folder)).Has(AccessRights.Reader) : null;

    /// <summary>Returns null if the mailbox is gone.</summary>
    /// <param name="withShares">Adds the folders of others, at no cost for a caller without grants.</param>
    public async ValueTask<MailboxFolders?> ListAsync(bool withCounts, bool withShares)
    {
        if (await services.Folders.ListAsync(caller.Mailbox, withCounts, CancellationToken.None) is not { } own)
        {
            return null;
        }

        own = withCounts ? services.Recent.Correct(caller.Mailbox, own) : own;
        _hasGrants = own.HasGrants;
        if (_delegated is not null)
        {
            return own with { Folders = [.. own.Folders.Select(_delegated.Show)] };
        }

        own = own with { Namespace = _namespace = SharedNamespace.Beside(own, _namespace) };
        return withShares && own.HasShares ? await AddSharedAsync(own, withCounts) : own;
    }

    /// <summary>Like <see cref="OpenFolders.FindAsync"/>. A folder that may not be listed is not found.</summary>
    public async ValueTask<Permitted<MailboxFolders>> FindAsync(string name, AccessRights needed, bool willOpen = false)
    {
        var found = await SplitAsync(name) is { } parts ? await FindSharedAsync(parts) : default;
        if (found.Denial is not null)
        {
            return found.Denial;
        }

        (var folders, _readAhead) = found.Value is { } shared
            ? (NoFolders with { Folders = [shared with { Name = name }] }, null)
            : willOpen ? await services.Folders.FindWithViewAsync(caller.Mailbox, name)
            : (await services.Folders.FindAsync(caller.Mailbox, name, CancellationToken.None), null);
        if (_delegated is not null && folders?.Find(name) is { } row)
        {
            folders = folders with { Folders = folders.Folders.Replace(row, _delegated.Show(row)) };
        }

        return (found.Value?.Access ?? _delegated) is { } access && folders?.Find(name) is not null
            && AccessRules.Check(access.Rights, needed) is { } denial ? denial : folders;
    }

    public async ValueTask<Permitted<FolderCounts>> CountAsync(FolderRow folder) =>
        AccessRules.Check(folder.Rights, AccessRights.Read) is { } denial ? denial : services.Recent.Correct(
            OwnerOf(folder.Access), folder,
            await services.Folders.CountAsync(OwnerOf(folder.Access), folder, CancellationToken.None));

    /// <summary>Reads a folder without selecting it.</summary>
    public async ValueTask<Permitted<OpenedFolder>> ReadAsync(FolderId folder, FolderAccess? access) =>
        AccessRules.Check(RightsOf(access), AccessRights.Read) is { } denial ? denial
            : new OpenedFolder(await services.Folders.ReadAsync(OwnerOf(access), folder));

    /// <summary>Selects a folder, in place of the previous one. <see cref="RefreshAsync"/> then reads it.</summary>
    public AccessDenial? Open(FolderId folder, FolderAccess? access, bool isReadOnly)
    {
        Close();
        var denial = AccessRules.Check(RightsOf(access), AccessRights.Read);
        if (denial is null)
        {
            var leavesRecent = isReadOnly || !RightsOf(access).Has(AccessRights.Seen);
            _selected = new(services.Folders, services.Recent, OwnerOf(access), folder, leavesRecent);
            _selectedAccess = access;
            if (_readAhead is { } view && view.Folder == folder && OwnerOf(access) == caller.Mailbox)
            {
                _selected.BeginWith(view);
            }
        }

        _readAhead = null;
        return denial;
    }

    public async ValueTask<OpenedFolder?> RefreshAsync(ModSeq atLeast)
    {
        var access = ConfirmedSelection();
        var opened = await _selected!.RefreshAsync(atLeast);
        return access is null ? opened : opened! with { Access = access };
    }

    public async ValueTask<RemovedUids?> FindRemovedAsync(ModSeq since) => new(await services.Folders.FindRemovedAsync(
        OwnerOf(ConfirmedSelection()), _selected!.Id, since, CancellationToken.None));

    /// <inheritdoc cref="SelectedFolder.Watch"/>
    public void Watch(Action? wake) => _selected?.Watch(wake);

    public void Close()
    {
        _selected?.Close();
        (_selected, _selectedAccess, IsConfirmationDue) = (null, null, false);
    }

    private MailboxId OwnerOf(FolderAccess? access) => access?.Owner ?? caller.Mailbox;

    private AccessRights RightsOf(FolderAccess? access) => (access ?? _delegated)?.Rights ?? AccessRights.Owner;

    private FolderAccess? ConfirmedSelection() => !IsConfirmationDue ? _selectedAccess
        : throw new InvalidOperationException("The rights on the selected folder have not been confirmed.");

    private async ValueTask<AccessRights> ReadRightsAsync(MailboxId owner, FolderId folder) =>
        await services.SharedFolders.FindReceivedAsync(caller.Account, owner, folder) is { AllowsImap: true } share
            ? share.Rights : AccessRights.None;

    private async ValueTask<MailboxFolders> AddSharedAsync(MailboxFolders own, bool withCounts)
    {
        ReceivedShare[] shares =
        [
            .. (await services.Shares.ListReceivedAsync(caller.Account, null, ShareKind.Mailbox, ShareKind.Folder))
                .Where(static share => share.AllowsImap),
        ];
        var granted = shares.ToDictionary(static share => (share.Owner, share.Part));
        var (folders, subscribed) = (own.Folders.ToBuilder(), own.Subscribed.ToBuilder());
        var weight = 0L;
        foreach (var (owner, folder, isSubscribed) in
            (await services.SharedFolders.ListAsync(caller.Account, shares, withCounts))
                .OrderBy(static shared => shared.Folder.Name.Length))
        {
            var member = granted.GetValueOrDefault((owner, SharedPart.Mailbox));
            var direct = granted.GetValueOrDefault((owner, SharedPart.Folder(folder.Name)));
            var rights = (member?.Rights ?? AccessRights.None) | (direct?.Rights ?? AccessRights.None);
            weight += folder.Name.Length * (1L + folder.Name.Count(FolderName.Separator));
            if (rights.Has(AccessRights.Lookup) && weight <= NamesWeightMax)
            {
                var address = (member ?? direct)!.OwnerAddress;
                var counts = withCounts && rights.Has(AccessRights.Read)
                    ? services.Recent.Correct(owner, folder, folder.Counts!) : null;
                var access = new FolderAccess(owner, address, rights, _namespace!.RootOf(address));
                folders.Add(access.Show(folder) with { Counts = counts });
                if (isSubscribed)
                {
                    subscribed.Add(folders[^1].Name);
                }
            }
        }

        return own with { Folders = folders.DrainToImmutable(), Subscribed = subscribed.DrainToImmutable() };
    }

    /// <summary>Returns null unless the name is in the shared namespace and names a user of the tenant.</summary>
    private async ValueTask<SharedName?> SplitAsync(string name)
    {
        if (_delegated is not null || !name.StartsWith(SharedNamespace.UsualPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        _ = _namespace is null ? await ListAsync(withCounts: false, withShares: false) : null;
        return _namespace?.Split(name) is var (root, address, folder) && address.All(FolderName.IsAllowed)
            && (folder.Length == 0 || FolderName.IsValid(folder))
            && await services.Directory.FindLoginAsync(address, CancellationToken.None) is { } owner
            && owner.Tenant == caller.Tenant ? new(owner.Id.Mailbox, root, folder) : null;
    }

    /// <summary>Returns neither a folder nor a denial if the folder does not exist or may not be listed.</summary>
    private async ValueTask<Permitted<FolderRow>> FindSharedAsync(SharedName name)
    {
        // The rights are read by the folder's id, so that a concurrent rename cannot lend those of another folder.
        var folders = await services.Folders.FindAsync(name.Owner, name.Folder, CancellationToken.None);
        if (folders?.Find(name.Folder) is not { } folder
            || await services.SharedFolders.FindReceivedAsync(caller.Account, name.Owner, folder.Id) is not { } share
            || !share.Rights.Has(AccessRights.Lookup))
        {
            return default;
        }

        return !share.AllowsImap ? AccessDenial.OwnerUnavailable
            : new FolderAccess(name.Owner, share.OwnerAddress, share.Rights, name.Root).Show(folder);
    }

    /// <param name="Folder">The owner's name of the folder. It is empty for the root.</param>
    private sealed record SharedName(MailboxId Owner, string Root, string Folder);
}
