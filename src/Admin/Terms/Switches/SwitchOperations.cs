using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Switches;

/// <summary>Turns the <see cref="UserSwitches"/> on or off, for a user or as a tenant's default.</summary>
internal sealed class SwitchOperations(CallerDirectory lookup, SwitchStore store)
{
    public const string JmapStaysOff =
        "The switch jmap stays off while imap is off. Turn it on for single users instead.";

    public Task<Outcome<SwitchesView>> FindUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel).RunAsync<SwitchesView>(async user =>
            await store.FindAsync(user.Tenant, user, cancel) is { } stored
                ? View(stored) : Refusal.NotFound("user", address));

    public Task<Outcome<SwitchesView>> FindTenantAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<SwitchesView>(async tenant =>
            await store.FindAsync(tenant.Id, null, cancel) is { } stored
                ? View(stored) : Refusal.NotFound("tenant", name));

    public Task<Refusal?> SetUserAsync(Caller caller, string address, SwitchChange change, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).Validate(() => Check(change))
        .RunAsync(async user =>
        {
            caller.Warn(user.IsContained ? "The account is contained, so all is off until it is released." : null);
            using var audit = caller.Audit("user.switches", user);
            return Refusal.From(await SetAsync(caller, user.Tenant, user, change, audit, cancel), "user", address);
        });

    public Task<Refusal?> SetTenantAsync(Caller caller, string name, SwitchChange change, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).Validate(() => Check(change))
        .RunAsync(async tenant =>
        {
            using var audit = caller.Audit("tenant.switches", tenant.Id, tenant.Name);
            return Refusal.From(await SetAsync(caller, tenant.Id, null, change, audit, cancel), "tenant", name);
        });

    private static Refusal? Check(SwitchChange change)
    {
        var (names, known) = (change.Names(), NamedSwitch.All.Select(static one => one.Name).ToList());
        return names.Length > 0 && names.Intersect(known).Count() == names.Length ? null
            : Refusal.Invalid("The list of switches", $"Name one or more, each once: {string.Join(", ", known)}.");
    }

    private async Task<DirectoryChange> SetAsync(
        Caller caller, TenantId tenant, AccountRecord? user, SwitchChange change, AuditEntry audit,
        CancellationToken cancel)
    {
        HashSet<string?> warnings = [];
        var done = await store.ChangeAsync(
            tenant, user,
            old => NamedSwitch.All.IntersectBy(change.Names(), static one => one.Name).Aggregate(old, Set), cancel);
        warnings.ToList().ForEach(caller.Warn);
        return done;

        PartySwitches Set(PartySwitches old, NamedSwitch one)
        {
            var (bit, isOn) = (one.Bit, change.SettingOf(one.Name));
            if (change.IsForm && isOn == old.Of(caller.Party).SettingOf(bit))
            {
                return old;
            }

            var party = caller.Party;

            // For a tenant, on is the default. Only an exception to its plan is stored.
            var stored = user is null && isOn == true ? null : isOn;
            var now = old.With(party, bit, old.Of(party).OffByDefault.HasFlag(bit) ? isOn : stored);
            now = caller.IsHost && (isOn == true || !change.IsForm) ? now.Overruled(bit, stored) : now;
            audit.Set(one.Name, Text(old.Of(party).SettingOf(bit)), Text(now.Of(party).SettingOf(bit)));
            if (party == Party.Host)
            {
                audit.Set($"tenant.{one.Name}", Text(old.Tenant.SettingOf(bit)), Text(now.Tenant.SettingOf(bit)));
            }

            var other = party == Party.Host ? Party.Tenant : Party.Host;
            warnings.Add(
                user is null && bit == UserSwitches.Jmap && isOn == true && !now.IsOn(UserSwitches.Imap)
                    ? JmapStaysOff
                : !now.IsOffBy(party, bit) && now.IsOffBy(other, bit)
                    ? $"The switch {one.Name} stays off, because the {other.Name()} has turned it off."
                : old.IsOffBy(other, bit) && !now.IsOffBy(other, bit)
                    ? $"The {other.Name()} had turned {one.Name} off. That no longer applies here." : null);
            return now;
        }
    }

    private static string Text(bool? isOn) => isOn is null ? "default" : isOn.Value ? "on" : "off";

    private static SwitchesView View(PartySwitches stored) => new(
    [
        .. from one in NamedSwitch.All
        let host = stored.Host.SettingOf(one.Bit)
        let tenant = stored.Tenant.SettingOf(one.Bit)
        let offBy = (Party.Host | Party.Tenant).Each().Where(party => stored.IsOffBy(party, one.Bit))
        select new SwitchView(
            one.Name, Text(host == false ? host : tenant ?? host), stored.IsOn(one.Bit),
            !stored.Host.IsOffByDefault(one.Bit) && !stored.Tenant.IsOffByDefault(one.Bit), Text(host), Text(tenant),
            [.. offBy.Select(Parties.Name)]),
    ]);
}
