using System.Collections.Immutable;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>
/// Manages the sending settings of the host, of tenants, domains and users, and of remote destinations. A tenant may
/// lower its limits and choose its switches. Everything else is the host's.
/// </summary>
internal sealed class SendingOperations(
    CallerDirectory lookup, SendingStore store, SourcePoolStore pools, SendingPolicy policy, IOutboundStore outbound,
    SendingWarnings warnings, TimeProvider time)
{
    /// <summary>Returns whether the caller's role may change a setting at this level.</summary>
    public static bool MayChange(Caller caller, SendingLevel level, SendingSetting setting)
    {
        if (caller.May(Permission.ChangeHost))
        {
            return true;
        }

        return caller.May(Permission.ChangeTenant) && IsOpenToTenants(level) && setting.Kind != SettingKind.Pool;
    }

    /// <param name="name">The tenant, domain, user or destination. It is ignored for the host.</param>
    public async Task<Outcome<SendingView>> FindAsync(
        Caller caller, SendingLevel level, string name, CancellationToken cancellationToken)
    {
        var permission = level switch
        {
            SendingLevel.User => Permission.ReadMailbox,
            SendingLevel.Tenant or SendingLevel.Domain => Permission.ReadTenant,
            _ => Permission.ReadHost,
        };
        if (caller.Require(permission) is { } denied)
        {
            return denied;
        }

        var found = await FindSubjectAsync(caller, level, name, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        return await ViewAsync(caller, found.Value, cancellationToken);
    }

    /// <inheritdoc cref="FindAsync"/>
    public async Task<Outcome<SendingView>> ChangeAsync(
        Caller caller, SendingLevel level, string name, SendingChange change, CancellationToken cancellationToken)
    {
        var permission = IsOpenToTenants(level) ? Permission.ChangeTenant : Permission.ChangeHost;
        if (caller.Require(permission) is { } denied)
        {
            return denied;
        }

        var found = await FindSubjectAsync(caller, level, name, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var subject = found.Value;
        var layers = await ReadLayersAsync(subject, cancellationToken);
        Dictionary<string, string?> values = [];
        foreach (var (setting, text) in change.Given())
        {
            if (await PlanAsync(caller, setting, text, layers, values, cancellationToken) is { } refusal)
            {
                return refusal;
            }
        }

        if (await SaveAsync(caller, subject, layers[^1].Values!, values, cancellationToken) is { } failure)
        {
            return failure;
        }

        if (level == SendingLevel.Tenant)
        {
            await warnings.WarnOfExceptionsAsync(caller, subject.Tenant!.Value, values, cancellationToken);
        }

        return await ViewAsync(caller, subject, cancellationToken);
    }

    public async Task<Outcome<Page<DestinationView>>> ListDestinationsAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var rules = await store.ReadRulesAsync(cancellationToken);
        ImmutableArray<DestinationView> rows =
        [
            .. rules.Destinations
                .Where(row => string.CompareOrdinal(row.Key, page.After) > 0)
                .OrderBy(static row => row.Key, StringComparer.Ordinal).Take(page.RowsToRead)
                .Select(static row => new DestinationView(
                    row.Key, row.Value.GetValueOrDefault(SendingSetting.DestinationPerMinute.Name),
                    row.Value.GetValueOrDefault(SendingSetting.DestinationConnections.Name))),
        ];
        return page.Of(rows, static row => row, static row => row.Destination);
    }

    /// <summary>Returns whether a tenant's administrator can change anything at this level.</summary>
    private static bool IsOpenToTenants(SendingLevel level) => level is SendingLevel.Tenant or SendingLevel.User;

    /// <summary>The name under which this caller's value is stored.</summary>
    private static string StoredName(Caller caller, SendingSetting setting) =>
        setting.Kind == SettingKind.Limit && caller.Tenant is not null ? setting.TenantsName : setting.Name;

    /// <summary>Checks one value, and adds the writes for it.</summary>
    private async Task<Refusal?> PlanAsync(
        Caller caller, SendingSetting setting, string text, SendingLayer[] layers, Dictionary<string, string?> values,
        CancellationToken cancellationToken)
    {
        var (level, stored) = layers[^1];
        var what = $"The value of {setting.Name}";
        if (!setting.Levels.Contains(level))
        {
            return Refusal.Invalid(what, $"It can be set only for {setting.Owners()}.");
        }

        if (!MayChange(caller, level, setting))
        {
            return Refusal.HostOnly;
        }

        if (!setting.TryParse(text, out var value))
        {
            return Refusal.Invalid(what, $"Use {setting.Forms()}. \"{SendingText.Inherit}\" removes the value.");
        }

        if (await FindMissingAsync(caller, setting, value, cancellationToken) is { } missing)
        {
            return Refusal.Invalid(what, $"There is no {missing} {value}.");
        }

        var ceiling = setting.Resolve(layers).Ceiling;
        var isTenantsLimit = !caller.IsHost && setting.Kind == SettingKind.Limit;
        if (isTenantsLimit && value is not null && SendingSetting.Exceeds(value, ceiling))
        {
            return new Refusal(
                RefusalKind.Forbidden, $"{what} is above the host's limit",
                $"The host allows {ceiling}. Only its administrator can raise that.");
        }

        values[StoredName(caller, setting)] = value;

        // The host's change takes effect, so it replaces what the tenant has set at the same level.
        var repeatsStored = value is not null && value == stored!.GetValueOrDefault(setting.Name);
        if (caller.IsHost && !repeatsStored)
        {
            values[setting.TenantsName] = null;
        }

        return null;
    }

    /// <summary>Returns "pool" or "domain" if the value names one that does not exist.</summary>
    private async Task<string?> FindMissingAsync(
        Caller caller, SendingSetting setting, string? value, CancellationToken cancellationToken)
    {
        if (value is null or SendingSetting.None)
        {
            return null;
        }

        if (setting.Kind == SettingKind.Pool)
        {
            var all = await pools.ListAsync(cancellationToken);
            return all.Any(pool => pool.Name == value) ? null : "pool";
        }

        if (setting.Kind == SettingKind.Domain)
        {
            var domain = await lookup.FindDomainAsync(caller, value, cancellationToken);
            return domain is null ? "domain" : null;
        }

        return null;
    }

    private async Task<Refusal?> SaveAsync(
        Caller caller, Subject subject, IReadOnlyDictionary<string, string> old, Dictionary<string, string?> values,
        CancellationToken cancellationToken)
    {
        var changed = values.Where(pair => pair.Value != old.GetValueOrDefault(pair.Key)).ToDictionary();
        if (changed.Count == 0)
        {
            return null;
        }

        using var audit = subject.User is { } user
            ? caller.Audit("sending.set", user) : caller.Audit("sending.set", subject.Tenant, subject.Name);
        foreach (var (name, value) in changed)
        {
            _ = audit.Set(name, old.GetValueOrDefault(name), value);
        }

        var result = await store.SetAsync(subject.Owner, changed, cancellationToken);
        return Refusal.From(
            result, subject.Owner.Level.Name(), subject.Name,
            $"At most {SendingStore.DestinationsMax} destinations can have limits. Use *.domain to combine some.",
            ErrorCodes.LimitReached);
    }

    private async Task<SendingView> ViewAsync(Caller caller, Subject subject, CancellationToken cancellationToken)
    {
        var layers = await ReadLayersAsync(subject, cancellationToken);
        List<SendingValueView> settings = [];
        foreach (var setting in SendingSetting.All.Where(setting => setting.Levels.Contains(subject.Owner.Level)))
        {
            var value = setting.Resolve(layers);
            var ceiling = setting.Kind == SettingKind.Limit ? value.Ceiling : null;
            var stored = layers[^1].Values!.GetValueOrDefault(StoredName(caller, setting));
            settings.Add(new(setting.Name, value.Text, value.From.Name(), value.IsTenants, ceiling, stored));
        }

        var counter = subject.Owner.Level == SendingLevel.Tenant
            ? RecipientLimits.CounterOf(subject.Tenant!.Value) : subject.User?.Id;
        if (counter is null)
        {
            return new(settings, null);
        }

        var (hour, day) = await outbound.CountSentAsync(counter.Value, time.GetUtcNow(), cancellationToken);
        return new(settings, new(hour, day));
    }

    /// <summary>Reads every level that applies to the subject. Its own is the last.</summary>
    private async Task<SendingLayer[]> ReadLayersAsync(Subject subject, CancellationToken cancellationToken)
    {
        List<SendingOwner> owners = [SendingOwner.Host];
        if (subject.Tenant is { } tenant)
        {
            owners.Add(new(SendingLevel.Tenant, tenant.Value));
        }

        if (subject.Owner.Level == SendingLevel.Destination)
        {
            owners.AddRange(SendingRules.PatternsOf(subject.Name).Reverse()
                .Select(static pattern => new SendingOwner(SendingLevel.Destination, pattern)));
        }

        List<SendingLayer> layers = [new(SendingLevel.Configuration, policy.Configured)];
        foreach (var owner in owners.Append(subject.Owner).Distinct())
        {
            layers.Add(new(owner.Level, await store.ReadAsync(owner, cancellationToken)));
        }

        return [.. layers];
    }

    private async Task<Outcome<Subject>> FindSubjectAsync(
        Caller caller, SendingLevel level, string name, CancellationToken cancellationToken)
    {
        switch (level)
        {
            case SendingLevel.Host:
                return new Subject(SendingOwner.Host, "host");

            case SendingLevel.Destination:
                if (SendingText.ParseDestination(name) is { } destination)
                {
                    return new Subject(new(level, destination), destination);
                }

                return Refusal.Invalid("The destination", "Use a domain, or *.domain for each of its subdomains.");

            case SendingLevel.Tenant:
                if (await lookup.FindTenantAsync(caller, name, cancellationToken) is { } tenant)
                {
                    return new Subject(new(level, tenant.Id.Value), tenant.Name, tenant.Id);
                }

                break;

            case SendingLevel.Domain:
                if (await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain)
                {
                    return new Subject(new(level, domain.Id.Value), domain.Name, domain.Tenant);
                }

                break;

            case SendingLevel.User:
                if (await lookup.FindUserAsync(caller, name, cancellationToken) is { } user)
                {
                    return new Subject(new(level, user.Id.Value), user.Address, user.Tenant, user);
                }

                break;
        }

        return Refusal.NotFound(level.Name(), name);
    }

    private sealed record Subject(SendingOwner Owner, string Name, TenantId? Tenant = null, AccountRecord? User = null);
}
