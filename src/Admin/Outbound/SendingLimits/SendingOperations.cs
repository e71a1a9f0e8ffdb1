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
    TimeProvider time)
{
    /// <summary>Returns whether the caller's role may change a setting at this level.</summary>
    public static bool MayChange(Caller caller, SendingLevel level, SendingSetting setting) =>
        caller.May(Permission.ChangeHost) || (caller.May(Permission.ChangeTenant)
            && level is SendingLevel.Tenant or SendingLevel.User && setting.Kind != SettingKind.Pool);

    /// <param name="name">The tenant, domain, user or destination. It is ignored for the host.</param>
    public async Task<Outcome<SendingView>> FindAsync(
        Caller caller, SendingLevel level, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(level switch
        {
            SendingLevel.User => Permission.ReadMailbox,
            SendingLevel.Tenant or SendingLevel.Domain => Permission.ReadTenant,
            _ => Permission.ReadHost,
        }) is { } denied)
        {
            return denied;
        }

        var subject = await FindSubjectAsync(caller, level, name, cancellationToken);
        return subject.IsRefused ? subject.Refusal : await ViewAsync(caller, subject.Value, cancellationToken);
    }

    /// <inheritdoc cref="FindAsync"/>
    public async Task<Outcome<SendingView>> ChangeAsync(
        Caller caller, SendingLevel level, string name, SendingChange change, CancellationToken cancellationToken)
    {
        if (caller.Require(level is SendingLevel.Tenant or SendingLevel.User
            ? Permission.ChangeTenant : Permission.ChangeHost) is { } denied)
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

        return await SaveAsync(caller, subject, layers[^1].Values!, values, cancellationToken) is { } failure
            ? failure : await ViewAsync(caller, subject, cancellationToken);
    }

    public async Task<Outcome<Page<DestinationView>>> ListDestinationsAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        ImmutableArray<DestinationView> rows =
        [
            .. (await store.ReadRulesAsync(cancellationToken)).Destinations
                .Where(row => string.CompareOrdinal(row.Key, page.After) > 0)
                .OrderBy(static row => row.Key, StringComparer.Ordinal).Take(page.RowsToRead)
                .Select(static row => new DestinationView(
                    row.Key, row.Value.GetValueOrDefault(SendingSetting.DestinationPerMinute.Name),
                    row.Value.GetValueOrDefault(SendingSetting.DestinationConnections.Name))),
        ];
        return page.Of(rows, static row => row, static row => row.Destination);
    }

    /// <summary>The name under which this caller's value is stored.</summary>
    private static string StoredName(Caller caller, SendingSetting setting) =>
        setting.Kind == SettingKind.Limit && caller.Tenant is not null ? setting.TenantsName : setting.Name;

    /// <summary>Checks one value, and adds the writes for it.</summary>
    private async Task<Refusal?> PlanAsync(
        Caller caller, SendingSetting setting, string text, SendingLayer[] layers, Dictionary<string, string?> values,
        CancellationToken cancellationToken)
    {
        var (level, what) = (layers[^1].Level, $"The value of {setting.Name}");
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

        if (value is not (null or SendingSetting.None) && setting.Kind switch
        {
            SettingKind.Pool => !(await pools.ListAsync(cancellationToken)).Any(pool => pool.Name == value),
            SettingKind.Domain => await lookup.FindDomainAsync(caller, value, cancellationToken) is null,
            _ => false,
        })
        {
            return Refusal.Invalid(
                what, $"There is no {(setting.Kind == SettingKind.Pool ? "pool" : "domain")} {value}.");
        }

        var ceiling = setting.Resolve(layers).Ceiling;
        if (!caller.IsHost && setting.Kind == SettingKind.Limit && value is not null
            && SendingSetting.Exceeds(value, ceiling))
        {
            return new Refusal(
                RefusalKind.Forbidden, $"{what} is above the host's limit",
                $"The host allows {ceiling}. Only its administrator can raise that.");
        }

        // The host's change takes effect, so it replaces what the tenant has set at the same level.
        values[StoredName(caller, setting)] = value;
        if (caller.IsHost && (value is null || value != layers[^1].Values!.GetValueOrDefault(setting.Name)))
        {
            values[setting.TenantsName] = null;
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

        return Refusal.From(
            await store.SetAsync(subject.Owner, changed, cancellationToken), subject.Owner.Level.Name(), subject.Name,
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
            settings.Add(new(
                setting.Name, value.Text, value.From.Name(), value.IsTenants,
                setting.Kind == SettingKind.Limit ? value.Ceiling : null,
                layers[^1].Values!.GetValueOrDefault(StoredName(caller, setting))));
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
        Caller caller, SendingLevel level, string name, CancellationToken cancellationToken) => level switch
        {
            SendingLevel.Host => new Subject(SendingOwner.Host, "host"),
            SendingLevel.Destination => SendingText.ParseDestination(name) is { } destination
                ? new Subject(new(level, destination), destination)
                : Refusal.Invalid("The destination", "Use a domain, or *.domain for each of its subdomains."),
            SendingLevel.Tenant when await lookup.FindTenantAsync(caller, name, cancellationToken) is { } tenant =>
                new Subject(new(level, tenant.Id.Value), tenant.Name, tenant.Id),
            SendingLevel.Domain when await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain =>
                new Subject(new(level, domain.Id.Value), domain.Name, domain.Tenant),
            SendingLevel.User when await lookup.FindUserAsync(caller, name, cancellationToken) is { } user =>
                new Subject(new(level, user.Id.Value), user.Address, user.Tenant, user),
            _ => Refusal.NotFound(level.Name(), name),
        };

    private sealed record Subject(SendingOwner Owner, string Name, TenantId? Tenant = null, AccountRecord? User = null);
}
