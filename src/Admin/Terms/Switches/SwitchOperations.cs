using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Switches;

/// <summary>Turns the <see cref="UserSwitches"/> on or off, for a user or as a tenant's default.</summary>
internal sealed class SwitchOperations(
    CallerDirectory lookup, SwitchStore store, OldMailOptions oldMail, UpgradeGate gate)
{
    public const string JmapStaysOff =
        "The switch jmap stays off while imap is off. Turn it on for single users instead.";

    /// <summary>The previous release would drop the switch "import" from a plan, and refuse it in an export.</summary>
    public static async Task<Refusal?> RefuseUpgradingAsync(
        UpgradeGate gate, IReadOnlyList<string>? on, IReadOnlyList<string>? off, CancellationToken cancel)
    {
        var setsImport = on?.Contains(NamedSwitch.Import) == true || off?.Contains(NamedSwitch.Import) == true;
        if (setsImport && await gate.FindRefusalAsync("The switch import", cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        return null;
    }

    public Task<Outcome<SwitchesView>> FindUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel).RunAsync<SwitchesView>(async user =>
        {
            var stored = await store.FindAsync(user.Tenant, user, cancel);
            return stored is null ? Refusal.NotFound("user", address) : View(stored);
        });

    public Task<Outcome<SwitchesView>> FindTenantAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<SwitchesView>(async tenant =>
        {
            var stored = await store.FindAsync(tenant.Id, null, cancel);
            return stored is null ? Refusal.NotFound("tenant", name) : View(stored);
        });

    public Task<Refusal?> SetUserAsync(Caller caller, string address, SwitchChange change, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).Validate(() => Check(change))
        .RunAsync(async user =>
        {
            if (await RefuseUpgradingAsync(gate, change.On, change.Off, cancel) is { } upgrading)
            {
                return upgrading;
            }

            if (user.IsContained)
            {
                caller.Warn("The account is contained, so all is off until it is released.");
            }

            using var audit = caller.Audit("user.switches", user);
            return Refusal.From(await SetAsync(caller, user.Tenant, user, change, audit, cancel), "user", address);
        });

    public Task<Refusal?> SetTenantAsync(Caller caller, string name, SwitchChange change, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).Validate(() => Check(change))
        .RunAsync(async tenant =>
        {
            if (await RefuseUpgradingAsync(gate, change.On, change.Off, cancel) is { } upgrading)
            {
                return upgrading;
            }

            using var audit = caller.Audit("tenant.switches", tenant.Id, tenant.Name);
            return Refusal.From(await SetAsync(caller, tenant.Id, null, change, audit, cancel), "tenant", name);
        });

    private static Refusal? Check(SwitchChange change)
    {
        var names = change.Names();
        var known = NamedSwitch.All.Select(static one => one.Name).ToList();
        var areKnownAndDistinct = names.Intersect(known).Count() == names.Length;
        if (names.Length > 0 && areKnownAndDistinct)
        {
            return null;
        }

        return Refusal.Invalid("The list of switches", $"Name one or more, each once: {string.Join(", ", known)}.");
    }

    /// <param name="user">Null for the tenant's defaults.</param>
    private async Task<DirectoryChange> SetAsync(
        Caller caller, TenantId tenant, AccountRecord? user, SwitchChange change, AuditEntry audit,
        CancellationToken cancel)
    {
        var party = caller.Party;
        var isForTenant = user is null;
        HashSet<string> warnings = [];
        var done = await store.ChangeAsync(tenant, user, SetAll, cancel);
        foreach (var warning in warnings)
        {
            caller.Warn(warning);
        }

        return done;

        PartySwitches SetAll(PartySwitches switches)
        {
            foreach (var one in NamedSwitch.All.IntersectBy(change.Names(), static one => one.Name))
            {
                switches = SetOne(switches, one);
            }

            return switches;
        }

        PartySwitches SetOne(PartySwitches old, NamedSwitch one)
        {
            var isOn = change.SettingOf(one.Name);
            var isUnchangedField = change.IsForm && isOn == old.Of(party).SettingOf(one.Bit);
            if (isUnchangedField)
            {
                return old;
            }

            var now = Apply(old, party, one.Bit, isOn, isForTenant, change.IsForm);
            Record(audit, party, one, old, now);

            var turnsJmapOnForTenant = isForTenant && one.Bit == UserSwitches.Jmap && isOn == true;
            if (turnsJmapOnForTenant && !now.IsOn(UserSwitches.Imap))
            {
                warnings.Add(JmapStaysOff);
            }
            else if (WarningAboutOtherParty(party, one, old, now) is { } warning)
            {
                warnings.Add(warning);
            }

            return now;
        }
    }

    /// <param name="isOn">Null to follow the default.</param>
    private static PartySwitches Apply(
        PartySwitches old, Party party, UserSwitches bit, bool? isOn, bool isForTenant, bool isForm)
    {
        // For a tenant, on is the default. Only an exception to its plan is stored.
        var stored = isForTenant && isOn == true ? null : isOn;
        var isOffByDefault = old.Of(party).OffByDefault.HasFlag(bit);
        var now = old.With(party, bit, isOffByDefault ? isOn : stored);

        var overrulesTenant = party == Party.Host && (isOn == true || !isForm);
        return overrulesTenant ? now.Overruled(bit, stored) : now;
    }

    private static void Record(AuditEntry audit, Party party, NamedSwitch one, PartySwitches old, PartySwitches now)
    {
        audit.Set(one.Name, Text(old.Of(party).SettingOf(one.Bit)), Text(now.Of(party).SettingOf(one.Bit)));
        if (party == Party.Host)
        {
            audit.Set($"tenant.{one.Name}", Text(old.Tenant.SettingOf(one.Bit)), Text(now.Tenant.SettingOf(one.Bit)));
        }
    }

    private static string? WarningAboutOtherParty(Party party, NamedSwitch one, PartySwitches old, PartySwitches now)
    {
        var other = party == Party.Host ? Party.Tenant : Party.Host;
        var isOffByOther = now.IsOffBy(other, one.Bit);
        if (isOffByOther && !now.IsOffBy(party, one.Bit))
        {
            return $"The switch {one.Name} stays off, because the {other.Name()} has turned it off.";
        }

        if (!isOffByOther && old.IsOffBy(other, one.Bit))
        {
            return $"The {other.Name()} had turned {one.Name} off. That no longer applies here.";
        }

        return null;
    }

    private static string Text(bool? isOn) => isOn switch
    {
        null => "default",
        true => "on",
        false => "off",
    };

    /// <summary>A host without imports lists the switches that 0.9.0 listed.</summary>
    private SwitchesView View(PartySwitches stored) => new(
    [
        .. from one in NamedSwitch.All
           where oldMail.Enabled || one.Bit != UserSwitches.Import
           select View(stored, one),
    ]);

    private static SwitchView View(PartySwitches stored, NamedSwitch one)
    {
        var host = stored.Host.SettingOf(one.Bit);
        var tenant = stored.Tenant.SettingOf(one.Bit);
        var stricter = host == false ? false : (tenant ?? host);
        var isOnByDefault = !stored.Host.IsOffByDefault(one.Bit) && !stored.Tenant.IsOffByDefault(one.Bit);
        var offBy = (Party.Host | Party.Tenant).Each().Where(party => stored.IsOffBy(party, one.Bit));
        return new SwitchView(
            one.Name, Text(stricter), stored.IsOn(one.Bit), isOnByDefault, Text(host), Text(tenant),
            [.. offBy.Select(Parties.Name)]);
    }
}
