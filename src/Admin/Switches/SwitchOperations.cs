using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Switches;

/// <summary>Turns the <see cref="UserSwitches"/> on or off, for a user or as a tenant's default.</summary>
internal sealed class SwitchOperations(CallerDirectory lookup, SwitchStore store, ClusterUpgrade upgrade)
{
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
            return Refusal.From(
                await store.ChangeAsync(user.Tenant, user, old => Apply(old, change, audit), cancel), "user", address);
        });

    public Task<Refusal?> SetTenantAsync(Caller caller, string name, SwitchChange change, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).Validate(() => Check(change))
        .RunAsync(async tenant =>
        {
            // For a tenant, on is the default.
            var own = new SwitchChange(null, change.Off, [.. change.On ?? [], .. change.Default ?? []]);
            using var audit = caller.Audit("tenant.switches", tenant.Id, tenant.Name);
            return Refusal.From(
                await store.ChangeAsync(tenant.Id, null, old => Apply(old, own, audit), cancel), "tenant", name);
        });

    /// <summary>Returns null if all nodes know the switches.</summary>
    public static Refusal? RequireUpgrade(ClusterUpgrade cluster, UserSwitches switches) =>
        cluster.IsPast07 || (switches & ~UserSwitches.Services) == 0 ? null : Refusal.Conflict(
            "The cluster is being upgraded",
            "Older nodes would ignore the switches sharing and visible. Upgrade all nodes.");

    private Refusal? Check(SwitchChange change)
    {
        if (RequireUpgrade(upgrade, BitsOf([.. change.On ?? [], .. change.Off ?? []])) is { } refusal)
        {
            return refusal;
        }

        var (names, known) = (change.Names(), NamedSwitch.All.Select(static one => one.Name).ToList());
        return names.Length > 0 && names.Intersect(known).Count() == names.Length ? null
            : Refusal.Invalid("The list of switches", $"Name one or more, each once: {string.Join(", ", known)}.");
    }

    private static StoredSwitches Apply(StoredSwitches old, SwitchChange change, AuditEntry audit)
    {
        var others = ~BitsOf(change.Names());
        var now = old with
        {
            On = (old.On & others) | BitsOf(change.On ?? []),
            Off = (old.Off & others) | BitsOf(change.Off ?? []),
        };
        foreach (var one in NamedSwitch.All)
        {
            audit.Set(one.Name, SettingOf(old, one.Bit), SettingOf(now, one.Bit));
        }

        return now;
    }

    private static UserSwitches BitsOf(IReadOnlyList<string> names) => NamedSwitch.All
        .Where(one => names.Contains(one.Name)).Aggregate(UserSwitches.None, static (bits, one) => bits | one.Bit);

    private static string SettingOf(StoredSwitches stored, UserSwitches bit) =>
        stored.Off.HasFlag(bit) ? "off" : stored.On.HasFlag(bit) ? "on" : "default";

    private static SwitchesView View(StoredSwitches stored) => new(
    [
        .. NamedSwitch.All.Select(one => new SwitchView(
            one.Name, SettingOf(stored, one.Bit), stored.IsOn(one.Bit), !stored.OffByDefault.HasFlag(one.Bit))),
    ]);
}
