using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Admin.Sharing.Shares;

/// <summary>Shares a user's folders, calendars and address books within the tenant.</summary>
internal sealed class ShareOperations(
    CallerDirectory lookup, IShareStore shares, GrantChanges grants, ICollectionStore collections, OpenFolders folders)
{
    /// <summary>Keeps the commit short, because changes of the directory run one at a time.</summary>
    private const int FoldersPerChangeMax = 1000;

    public Task<Outcome<Page<ShareView>>> ListAsync(
        Caller caller, string address, PageRequest page, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).Validate(() => Check(page))
        .RunAsync<Page<ShareView>>(async user =>
        {
            var granted = await shares.ListGrantsAsync(user.Id.Mailbox, null);
            var (rows, next) = Slice(granted.Where(static grant => grant.Part.Kind != ShareKind.Mailbox), page);
            var all = await collections.ListAsync(user.Id.Mailbox, cancellationToken);
            return new Page<ShareView>(
                Array.ConvertAll(rows, grant => new ShareView(
                    grant.Part.Kind.Word(), grant.Part.Name, DisplayNameOf(grant.Part, all), grant.Identifier,
                    ShareText.LevelOf(grant.Part.Kind, grant.Rights), RightsText.Format(grant.Rights))),
                next);
        });

    /// <summary>Lists what others share with the user: directly, through a group or through the tenant.</summary>
    public Task<Outcome<Page<ReceivedShareView>>> ListReceivedAsync(
        Caller caller, string address, PageRequest page, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).Validate(() => Check(page))
        .RunAsync<Page<ReceivedShareView>>(async user =>
        {
            var received = await shares.ListReceivedAsync(user.Id, null, Enum.GetValues<ShareKind>());
            var sorted = received.OrderBy(static share => share.Part.Kind)
                .ThenBy(static share => share.OwnerAddress, StringComparer.Ordinal)
                .ThenBy(static share => share.Part.Name, StringComparer.Ordinal);
            var (rows, next) = Slice(sorted, page);
            var collectionOwners = rows.Where(static share => KindOf(share.Part.Kind) is not null)
                .Select(static share => share.Owner).Distinct();
            var homes = new Dictionary<MailboxId, ImmutableArray<Collection>>();
            foreach (var owner in collectionOwners)
            {
                homes[owner] = await collections.ListAsync(owner, cancellationToken);
            }

            return new Page<ReceivedShareView>(
                Array.ConvertAll(rows, share => View(user, share, homes.GetValueOrDefault(share.Owner, []))), next);
        });

    /// <summary>Replaces the rights that the grantee has been given on this folder or collection.</summary>
    public Task<Refusal?> AddAsync(
        Caller caller, string address, NewShare wanted, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken)
        .Validate(() => Check(new ShareSelection(wanted.Kind, wanted.Name, wanted.Grantee, wanted.Subfolders)))
        .RunAsync(async user =>
        {
            var kind = ShareText.ParseKind(wanted.Kind)!.Value;
            if (RightsOf(kind, wanted) is not { } rights)
            {
                return Refusal.Invalid("The access", kind switch
                {
                    ShareKind.Folder => "Use either the level read or write, or some of the rights lrswipkxtea.",
                    ShareKind.Calendar => "Use the level busy, read or write.",
                    _ => "Use the level read or write.",
                });
            }

            if (AccessRules.LacksLookup(rights))
            {
                caller.Warn(AccessRules.NoEffect);
            }

            if (user.SwitchedOff.HasFlag(UserSwitches.Sharing))
            {
                caller.Warn($"The share has no effect while the switch sharing is off for {user.Address}.");
            }

            var parts = await FindAsync(user, new(kind, wanted.Name), wanted.Subfolders, cancellationToken);
            if (parts.IsRefused)
            {
                return parts.Refusal;
            }

            return await grants.SetAsync(
                caller, "share.add", user, parts.Value, wanted.Grantee, rights, cancellationToken);
        });

    public Task<Refusal?> RemoveAsync(
        Caller caller, string address, ShareSelection selection, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken).Validate(() => Check(selection))
        .RunAsync(async user =>
        {
            // A grant can outlive its collection, or come before its folder, so neither has to exist.
            var named = new SharedPart(ShareText.ParseKind(selection.Kind)!.Value, selection.Name!);
            var found = await FindAsync(user, named, withSubfolders: false, cancellationToken);
            if (found.Refusal is { Kind: not RefusalKind.NotFound })
            {
                return found.Refusal;
            }

            var part = found.Value?[0] ?? named;
            List<SharedPart> parts = [part];
            if (selection.Subfolders == true)
            {
                var granted = await shares.ListGrantsAsync(user.Id.Mailbox, null);
                var below = granted.Select(static grant => grant.Part)
                    .Where(each => each.Kind == part.Kind && FolderName.IsBelow(each.Name, part.Name));
                parts.AddRange(below.Distinct());
            }

            return await grants.SetAsync(
                caller, "share.remove", user, [.. parts], selection.Grantee!, AccessRights.None, cancellationToken);
        });

    private static Refusal? Check(PageRequest page)
    {
        if (page.Fault is { } fault)
        {
            return fault;
        }

        var isPosition = page.TryAfterNumber(out var after) && after <= int.MaxValue;
        return isPosition ? null : PageRequest.InvalidAfter;
    }

    private static Refusal? Check(ShareSelection selection)
    {
        if (ShareText.ParseKind(selection.Kind) is not { } kind)
        {
            return Refusal.Invalid("The kind", $"Use {ShareText.KindForms}.");
        }

        if (selection.Name is not { Length: > 0 and <= FolderName.LengthMax } name || !name.All(FolderName.IsAllowed))
        {
            return Refusal.Invalid("The name", $"Name the {kind.Noun()}.");
        }

        if (selection.Subfolders == true && kind != ShareKind.Folder)
        {
            return Refusal.Invalid("The request", "Only a folder has subfolders.");
        }

        return GrantChanges.Check(selection.Grantee);
    }

    /// <summary>Levels and letters have separate fields, because "read" and "edit" are valid letters too.</summary>
    private static AccessRights? RightsOf(ShareKind kind, NewShare wanted)
    {
        if (wanted.Rights is null)
        {
            return ShareText.ParseLevel(kind, wanted.Level ?? ShareText.Read);
        }

        if (kind != ShareKind.Folder || wanted.Level is not null)
        {
            return null;
        }

        if (!RightsText.TryParse(wanted.Rights, out var rights) || rights == AccessRights.None)
        {
            return null;
        }

        return rights;
    }

    private static (T[] Rows, string? Next) Slice<T>(IEnumerable<T> all, PageRequest page)
    {
        _ = page.TryAfterNumber(out var after);
        T[] rows = [.. all.Skip((int)after).Take(page.RowsToRead)];
        if (rows.Length <= page.Rows)
        {
            return (rows, null);
        }

        return (rows[..^1], (after + page.Rows).ToString(CultureInfo.InvariantCulture));
    }

    private static CollectionKind? KindOf(ShareKind kind) => kind switch
    {
        ShareKind.Calendar => CollectionKind.Calendar,
        ShareKind.AddressBook => CollectionKind.AddressBook,
        _ => null,
    };

    private static string DisplayNameOf(SharedPart part, ImmutableArray<Collection> all) =>
        all.FirstOrDefault(each => each.Kind == KindOf(part.Kind) && each.Name == part.Name)?.DisplayName ?? part.Name;

    private static ReceivedShareView View(AccountRecord user, ReceivedShare share, ImmutableArray<Collection> all) =>
        new(
            share.OwnerAddress, share.Part.Kind.Word(), share.Part.Name, DisplayNameOf(share.Part, all),
            ShareText.LevelOf(share.Part.Kind, share.Rights), RightsText.Format(share.Rights),
            share.Rights.Has(AccessRights.SendAs),
            share.Part.Kind == ShareKind.Mailbox ? $"{share.OwnerAddress}*{user.Address}" : null, share.IsAvailable);

    /// <summary>Returns the part under its stored name, followed by its subfolders.</summary>
    private async Task<Outcome<SharedPart[]>> FindAsync(
        AccountRecord user, SharedPart named, bool withSubfolders, CancellationToken cancellationToken)
    {
        if (KindOf(named.Kind) is { } kind)
        {
            return await FindCollectionAsync(user, named, kind, cancellationToken);
        }

        return await FindFoldersAsync(user, named, withSubfolders, cancellationToken);
    }

    private async Task<Outcome<SharedPart[]>> FindCollectionAsync(
        AccountRecord user, SharedPart named, CollectionKind kind, CancellationToken cancellationToken)
    {
        var all = await collections.ListAsync(user.Id.Mailbox, cancellationToken);
        if (CollectionNames.CheckUnique(all, kind, named.Name) is { } ambiguous)
        {
            return ambiguous;
        }

        if (CollectionNames.Find(all, kind, named.Name) is not { } collection)
        {
            return Refusal.NotFound(named.Kind.Noun(), named.Name);
        }

        return new[] { named with { Name = collection.Name } };
    }

    private async Task<Outcome<SharedPart[]>> FindFoldersAsync(
        AccountRecord user, SharedPart named, bool withSubfolders, CancellationToken cancellationToken)
    {
        if (await new FolderSetup(folders).PrepareAsync(user.Id.Mailbox, cancellationToken) is not { } existing)
        {
            return new Refusal(RefusalKind.Unavailable, "The mailbox is unavailable", "Try again in a moment.");
        }

        var name = FolderName.Normalize(named.Name);
        SharedPart[] parts =
        [
            .. existing.Folders.Select(static folder => folder.Name)
                .Where(each => each == name || (withSubfolders && FolderName.IsBelow(each, name)))
                .Order(StringComparer.Ordinal).Select(SharedPart.Folder),
        ];
        if (parts.Length == 0)
        {
            return Refusal.NotFound("folder", named.Name);
        }

        if (parts.Length > FoldersPerChangeMax)
        {
            return Refusal.Full(
                "There are too many subfolders", $"Share at most {FoldersPerChangeMax} folders at a time.");
        }

        return parts;
    }
}
