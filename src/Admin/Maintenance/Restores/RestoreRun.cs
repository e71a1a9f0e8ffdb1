using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>Applies the entries of one backup to the running store, in their order, and counts what it does.</summary>
/// <param name="bucketCopy">The run closes it. Null if no copy of the bucket is used.</param>
internal sealed class RestoreRun(
    Caller caller, BackupStart start, DirectoryRestore directory, MailRestoreDependencies mail,
    CollectionRestore collections, RestoreView first, bool revives, IDisposable? bucketCopy)
{
    private const int WarningsMax = 100;
    private const int NamesMax = 10_000;
    private const int ProblemsMax = 1000;

    /// <summary>The aliases of the current domain that have been named.</summary>
    private readonly HashSet<string> _aliases = [];

    private volatile RestoreView _view = first;
    private int _differences;
    private TenantId? _tenant;
    private SavedDomain? _savedDomain;
    private Placed<DomainRecord>? _domain;
    private MailboxRestore? _mailbox;
    private (RestoredUser Record, bool IsSame) _user;
    private SavedFolder[] _savedFolders = [];

    /// <summary>The progress so far. It may be read on any thread.</summary>
    public RestoreView View => _view;

    /// <exception cref="StoreUnavailableException">The store or the backup has failed.</exception>
    /// <exception cref="ObjectStoreException">The bucket or its copy is unavailable.</exception>
    /// <exception cref="InvalidDataException">An entry is damaged or out of order.</exception>
    public async Task RunAsync(IAsyncEnumerator<BackupEntry> entries, CancellationToken cancellationToken)
    {
        using var copy = bucketCopy;
        try
        {
            await ApplyAsync(entries, cancellationToken);
        }
        catch when (_mailbox is not null)
        {
            await _mailbox.AbandonAsync();
            throw;
        }
    }

    /// <summary>The list is immutable, because another thread reports the progress.</summary>
    private static IReadOnlyList<string> Append(IReadOnlyList<string> list, string text, int max) =>
        list.Count > max ? list
        : list.ToImmutableList().Add(list.Count < max ? text : "There are more, which are not listed.");

    private async Task ApplyAsync(IAsyncEnumerator<BackupEntry> entries, CancellationToken cancellationToken)
    {
        _tenant = start.Mailbox is null ? await PlaceTenantAsync(cancellationToken) : null;
        while (await entries.MoveNextAsync())
        {
            cancellationToken.ThrowIfCancellationRequested();
            var (item, content) = entries.Current;
            await ((BackupCheck.IsValid(item) ? item : null) switch
            {
                { Start: null, Domain: { } domain } => BeginDomainAsync(domain, cancellationToken),
                { Start: null, User: { } user } when _savedDomain is not null =>
                    BeginUserAsync(user, cancellationToken),
                { Start: null, Message: { } message } => RestoreAsync(message, content!, cancellationToken),
                { Start: null, Collection: { } collection } => RestoreAsync(collection, cancellationToken),
                { Start: null, Aliases: { } aliases } => AddAsync(aliases, cancellationToken),
                _ => throw new InvalidDataException("The backup has an entry that is damaged or out of order."),
            });
        }

        await FinishMailboxAsync(cancellationToken);
        using var audit = caller.Audit("share.restore", _tenant, start.Tenant.Name).Set("restore", null, _view.Id);
        (await directory.FinishAsync(cancellationToken)).ForEach(WarnOf);
    }

    private async Task<TenantId?> PlaceTenantAsync(CancellationToken cancellationToken)
    {
        using var audit = caller.Audit("tenant.add", null, start.Tenant.Name).Set("restore", null, _view.Id);
        audit.NewTenant = start.Tenant.Name;
        var placed = Checked(await directory.PlaceTenantAsync(cancellationToken), "tenant", start.Tenant.Name);
        if (placed is { IsNew: false, Record: { } tenant })
        {
            await CompareAsync(
                new(OwnerKind.Tenant, tenant.Id.Value, tenant.Name), start.Tenant.Settings, cancellationToken);
        }

        return placed.Record?.Id ?? new(SettingsOwner.Absent);
    }

    private async Task BeginDomainAsync(SavedDomain domain, CancellationToken cancellationToken)
    {
        await FinishMailboxAsync(cancellationToken);
        _savedDomain = domain;
        _domain = null;
        _aliases.Clear();

        // A single user may have moved to another domain, so the saved one is added only when it is needed.
        if (start.Mailbox is null && await PlaceDomainAsync(cancellationToken) is { IsNew: false, Record: { } found })
        {
            await CompareAsync(new(OwnerKind.Domain, found.Id.Value, found.Name), domain.Settings, cancellationToken);
        }
    }

    private async Task<Placed<DomainRecord>> PlaceDomainAsync(CancellationToken cancellationToken)
    {
        if (_domain is not null)
        {
            return _domain;
        }

        var (name, tenant) = (_savedDomain!.Name, await directory.FindTenantAsync(cancellationToken));
        using var audit = caller.Audit("domain.add", tenant, name).Set("restore", null, _view.Id);
        audit.NewTenant = tenant is null ? start.Tenant.Name : null;
        _domain = await directory.PlaceAsync(_savedDomain, cancellationToken);
        if (_domain.IsNew)
        {
            _view = _view with { NewDomains = _view.NewDomains + 1 };
            Warn($"Check the DNS records of {name}, because they may have changed since the backup.");
        }

        return Checked(_domain, "domain", name);
    }

    private async Task BeginUserAsync(SavedUser saved, CancellationToken cancellationToken)
    {
        await FinishMailboxAsync(cancellationToken);
        var address = $"{saved.LocalPart}@{_savedDomain!.Name}";
        var placed = await directory.FindSameAsync(saved, cancellationToken) switch
        {
            null => await PlaceUserAsync(saved, cancellationToken),
            var same when _tenant is null || same.Tenant == _tenant => new(RestoredUser.Of(same)),
            _ when _domain?.Record is null => new(Record: null),
            _ => new(null, Obstacle: "the user belongs to another tenant now"),
        };
        if (Checked(placed, "user", placed.Record?.Address ?? address).Record is not { } user)
        {
            return;
        }

        if (!placed.IsNew)
        {
            await CompareAsync(
                new(OwnerKind.User, user.Mailbox.Value, user.Address), saved.Settings, cancellationToken);
        }

        _mailbox = new(user.Mailbox, mail);
        _savedFolders = saved.Folders;
        _user = (user, directory.IsSame(saved, user));
        if (!await _mailbox.PrepareAsync(saved, _user.IsSame, cancellationToken))
        {
            Warn($"{user.Address} has reached its folder limit, so the mail of the missing folders goes to INBOX.");
        }
    }

    private async Task<Placed<RestoredUser>> PlaceUserAsync(SavedUser saved, CancellationToken cancellationToken)
    {
        var domain = await PlaceDomainAsync(cancellationToken);
        if (domain.Record is not { } record)
        {
            return new(Record: null) { StaysRemoved = domain.StaysRemoved };
        }

        var address = $"{saved.LocalPart}@{record.Name}";
        var renames =
            new RestoredAddresses(await directory.FindRenamedAsync(record.Tenant, saved.Addresses, cancellationToken));
        using var audit = caller.Audit("user.add", record.Tenant, address).Set("restore", null, _view.Id);
        var placed = await directory.PlaceAsync(renames.Apply(saved, address), domain, cancellationToken);
        if (placed.IsNew)
        {
            _view = _view with { NewUsers = _view.NewUsers + 1 };
            renames.Warnings.ForEach(Warn);
            NameAliases(placed.Aliases, record.Name);
        }

        return placed;
    }

    /// <summary>A setting that an existing entry lacks may have been removed on purpose, so it is only named.</summary>
    private async Task CompareAsync(SettingsOwner owner, SavedSettings saved, CancellationToken cancellationToken)
    {
        // These warnings leave room for those about entries that are left out.
        if (_differences <= WarningsMax / 2
            && await directory.CompareAsync(owner, saved, cancellationToken) is [_, ..] missing)
        {
            Warn(_differences++ == WarningsMax / 2
                ? "Further users keep their present settings, although the backup has more."
                : $"{owner.Name} keeps its present settings. The backup also has: {string.Join(", ", missing)}.");
        }
    }

    private async Task RestoreAsync(SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        if (_mailbox is null)
        {
            _view = _view with { Skipped = _view.Skipped + 1 };
            return;
        }

        var result = await _mailbox.RestoreAsync(message, content, cancellationToken);
        if (result.Problem is { } problem)
        {
            var folder = Array.Find(_savedFolders, saved => saved.Id == message.Folder)?.Name;
            _view = _view with { NotRestored = _view.NotRestored + 1 };
            Report(UnreadableText.OfSaved(_user.Record.Address, folder, message, problem));
            return;
        }

        _view = result.IsRestored
            ? _view with { Restored = _view.Restored + 1 }
            : _view with { AlreadyThere = _view.AlreadyThere + 1 };
    }

    /// <summary>Only now is it known which of the mailbox's messages stay unreadable.</summary>
    private async Task FinishMailboxAsync(CancellationToken cancellationToken)
    {
        if (_mailbox is not { } mailbox)
        {
            return;
        }

        var repaired = mailbox.Present.Count(static message => message.Damage is { IsRepaired: true });
        _view = _view with { Repaired = _view.Repaired + repaired };
        foreach (var message in mailbox.Present.Where(static message => message.IsUnreadable))
        {
            _view = _view with { Unreadable = _view.Unreadable + 1 };
            Report(UnreadableText.OfPresent(_user.Record.Address, mailbox.NameOf(message.Folder), message));
        }

        var renewed = await mailbox.RenewAsync(cancellationToken);
        _view = _view with { Renewed = _view.Renewed + renewed };
        _mailbox = null;
    }

    private async Task RestoreAsync(SavedCollection saved, CancellationToken cancellationToken)
    {
        if (_mailbox is null)
        {
            return;
        }

        var done = await collections.RestoreAsync(
            _user.Record.Mailbox, _user.IsSame, saved, _view.DryRun, cancellationToken);
        _view = _view with { RestoredItems = _view.RestoredItems + (done.Value?.Imported ?? 0) };
        if ((done.Refusal?.Detail ?? (done.Value!.Skipped is [var item, ..] ? item.ToString() : null)) is { } reason)
        {
            Warn($"The {saved.Kind.Noun()} {saved.Name} of {_user.Record.Address} is incomplete. {reason}");
        }
    }

    private async Task AddAsync(SavedAlias[] aliases, CancellationToken cancellationToken)
    {
        if (_domain?.Record is { } domain)
        {
            using var audit = caller.Audit("alias.restore", domain).Set("restore", null, _view.Id);
            var missing = await directory.AddAsync(
                aliases, domain, names => audit.Set("aliases", null, names), cancellationToken);
            NameAliases(missing, domain.Name);
        }
        else if (_domain is { StaysRemoved: true })
        {
            NameAliases(aliases.Select(static alias => alias.LocalPart), _savedDomain!.Name);
        }
    }

    private void NameAliases(IEnumerable<string> missing, string domain)
    {
        foreach (var name in missing.Where(_aliases.Add))
        {
            _view = _view with { NewAliases = _view.NewAliases + (revives ? 1 : 0) };
            Name($"alias {name}@{domain}");
        }
    }

    private void Name(string entry) => _view = revives
        ? _view with { Revived = Append(_view.Revived, entry, NamesMax) }
        : _view with { NotRevived = Append(_view.NotRevived, entry, NamesMax) };

    private Placed<T> Checked<T>(Placed<T> placed, string kind, string name)
        where T : class
    {
        if (placed.IsNew || placed.StaysRemoved)
        {
            var settings = placed.Notes.Where(static note => note.Problem is null).Select(static note => note.Setting);
            Name($"{kind} {name}" + (string.Join(", ", settings) is [_, ..] list ? $", with {list}" : ""));
        }

        foreach (var note in placed.Notes.Where(static note => note.Problem is not null))
        {
            WarnOf(note);
        }

        if (placed.Obstacle is { } obstacle)
        {
            _view = _view with { LeftOut = _view.LeftOut + 1 };
            Warn($"{name} was left out: {obstacle}.");
        }

        return placed;
    }

    private void Report(string problem) =>
        _view = _view with { Problems = Append(_view.Problems, problem, ProblemsMax) };

    private void WarnOf(SettingNote note) => Warn($"Not restored: {note.Setting} of {note.Owner}: {note.Problem}.");

    private void Warn(string text) => _view = _view with { Warnings = Append(_view.Warnings, text, WarningsMax) };
}
