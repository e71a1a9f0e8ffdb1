using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Accounts;

/// <summary>The switches that one party has set for a user or a tenant. All others follow its default.</summary>
internal readonly record struct SwitchValues(UserSwitches On, UserSwitches Off, UserSwitches OffByDefault)
{
    public bool? SettingOf(UserSwitches one) => Off.HasFlag(one) ? false : On.HasFlag(one) ? true : null;

    public SwitchValues With(UserSwitches one, bool? isOn) =>
        new(isOn == true ? On | one : On & ~one, isOn == false ? Off | one : Off & ~one, OffByDefault);

    /// <summary>
    /// JMAP is off by default where IMAP is off, so that it opens no mailbox that was closed before JMAP existed.
    /// </summary>
    public bool IsOffByDefault(UserSwitches one) => OffByDefault.HasFlag(one)
        || (one == UserSwitches.Jmap && !(SettingOf(UserSwitches.Imap) ?? !IsOffByDefault(UserSwitches.Imap)));

    public PartyValue ValueOf(Party party, UserSwitches one) => Parties.Strictest(
        new(party, LimitLevel.Tenant, IsOffByDefault(one) ? 0 : null),
        new(party, LimitLevel.Mailbox, SettingOf(one) is { } isOn ? isOn ? 1 : 0 : null));
}

/// <summary>The switches of a user, or the defaults of a tenant, as both parties have set them.</summary>
internal sealed record PartySwitches(SwitchValues Host, SwitchValues Tenant)
{
    /// <summary>
    /// A party that turns SMTP off also stops sending by JMAP, unless it turns JMAP on for this user. So nobody who
    /// could not send before JMAP existed gains a way.
    /// </summary>
    public bool MaySendByJmap => (Party.Host | Party.Tenant).Each()
        .All(party => !IsOffBy(party, UserSwitches.Smtp) || Of(party).SettingOf(UserSwitches.Jmap) == true);

    public SwitchValues Of(Party party) => party == Party.Host ? Host : Tenant;

    public bool IsOn(UserSwitches one) =>
        Parties.Strictest(Host.ValueOf(Party.Host, one), Tenant.ValueOf(Party.Tenant, one)).Value != 0;

    public bool IsOffBy(Party party, UserSwitches one) => Of(party).ValueOf(party, one).Value == 0;

    /// <summary>Changes the value of one party. Null follows that party's default.</summary>
    public PartySwitches With(Party party, UserSwitches one, bool? isOn) =>
        party == Party.Host ? this with { Host = Host.With(one, isOn) } : this with { Tenant = Tenant.With(one, isOn) };

    /// <summary>Replaces the tenant's value where it would defeat the host's "on" or "default".</summary>
    public PartySwitches Overruled(UserSwitches one, bool? isOn) => isOn switch
    {
        null => With(Party.Tenant, one, null),
        true when IsOffBy(Party.Tenant, one) => With(Party.Tenant, one, true),
        _ => this,
    };
}
