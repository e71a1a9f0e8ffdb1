using MailCluster.Actors.Storage;
using MailCluster.Admin.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Restores;

/// <summary>Applies the entries of one backup to the running store, in their order, and counts what it does.</summary>
/// <param name="open">Creates the object that restores the messages of a mailbox.</param>
internal sealed class RestoreRun(
    Caller caller, BackupStart start, DirectoryRestore directory, Func<MailboxId, MailboxRestore> open,
    CollectionRestore collections, RestoreView first)
{
    private const int WarningsMax = 100;

    private volatile RestoreView _view = first;
    private TenantId? _tenant;
    private SavedDomain? _savedDomain;
    private Placed<DomainRecord>? _domain;
    private MailboxRestore? _mailbox;
    private (AccountRecord Record, bool IsSame) _user;

    /// <summary>The progress so far. It may be read on any thread.</summary>
    public RestoreView View => _view;

    /// <exception cref="StoreUnavailableException">The store or the backup has failed.</exception>
    /// <exception cref="InvalidDataException">An entry is damaged or out of order.</exception>
    public async Task RunAsync(IAsyncEnumerator<BackupEntry> entries, CancellationToken cancellationToken)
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
    }

    private async Task<TenantId> PlaceTenantAsync(CancellationToken cancellationToken)
    {
        using var audit = caller.Audit("tenant.add", null, start.Tenant.Name).Set("restore", null, _view.Id);
        audit.NewTenant = start.Tenant.Name;
        return await directory.PlaceTenantAsync(cancellationToken);
    }

    private async Task BeginDomainAsync(SavedDomain domain, CancellationToken cancellationToken)
    {
        (_savedDomain, _domain, _mailbox) = (domain, null, null);

        // A single user may have moved to another domain, so the saved one is added only when it is needed.
        if (start.Mailbox is null)
        {
            _ = await PlaceDomainAsync(cancellationToken);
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
            Warn($"{name} was added again. Check its DNS records, because a restore does not bring back DKIM keys.");
        }

        return Checked(_domain, name);
    }

    private async Task BeginUserAsync(SavedUser saved, CancellationToken cancellationToken)
    {
        _mailbox = null;
        var address = $"{saved.LocalPart}@{_savedDomain!.Name}";
        var user = await directory.FindSameAsync(saved, cancellationToken) switch
        {
            null => await PlaceUserAsync(saved, address, cancellationToken),
            var same when _tenant is null || same.Tenant == _tenant => same,
            _ when _domain?.Record is null => null,
            _ => Checked(new Placed<AccountRecord>(null, Obstacle: "the user belongs to another tenant now"), address)
                .Record,
        };
        if (user is null)
        {
            return;
        }

        _mailbox = open(user.Id.Mailbox);
        _user = (user, directory.IsSame(saved, user));
        if (!await _mailbox.PrepareAsync(saved.Folders, _user.IsSame, cancellationToken))
        {
            Warn($"{user.Address} has reached its folder limit, so the mail of the missing folders goes to INBOX.");
        }
    }

    private async Task<AccountRecord?> PlaceUserAsync(
        SavedUser saved, string address, CancellationToken cancellationToken)
    {
        if (await PlaceDomainAsync(cancellationToken) is not { Record: { } record } domain)
        {
            return null;
        }

        using var audit = caller.Audit("user.add", record.Tenant, $"{saved.LocalPart}@{record.Name}")
            .Set("restore", null, _view.Id);
        var placed = Checked(await directory.PlaceAsync(saved, domain, cancellationToken), address);
        if (placed.IsNew)
        {
            _view = _view with { NewUsers = _view.NewUsers + 1 };
            if (saved.HasSecondFactor && !placed.Record!.HasSecondFactor)
            {
                Warn($"{address} must set up a second factor again.");
            }
        }

        return placed.Record;
    }

    private async Task RestoreAsync(SavedMessage message, Stream content, CancellationToken cancellationToken) =>
        _view =
        _mailbox is null ? _view with { Skipped = _view.Skipped + 1 }
        : await _mailbox.RestoreAsync(message, content, cancellationToken)
        ? _view with { Restored = _view.Restored + 1 }
        : _view with { AlreadyThere = _view.AlreadyThere + 1 };

    private async Task RestoreAsync(SavedCollection saved, CancellationToken cancellationToken)
    {
        if (_mailbox is null)
        {
            return;
        }

        var done = await collections.RestoreAsync(_user.Record.Id.Mailbox, _user.IsSame, saved, cancellationToken);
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
            var added = await directory.AddAsync(
                aliases, domain, names => audit.Set("aliases", null, names), cancellationToken);
            _view = _view with { NewAliases = _view.NewAliases + added };
        }
    }

    private Placed<T> Checked<T>(Placed<T> placed, string name)
        where T : class
    {
        if (placed.Obstacle is { } obstacle)
        {
            _view = _view with { LeftOut = _view.LeftOut + 1 };
            Warn($"{name} was left out: {obstacle}.");
        }

        return placed;
    }

    private void Warn(string text) =>
        _view = _view.Warnings.Count < WarningsMax ? _view with { Warnings = [.. _view.Warnings, text] } : _view;
}
