using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Accounts;

/// <summary>The switches that one party has set for a user or a tenant. All others follow its default.</summary>
internal readonly record struct SwitchValues(UserSwitches On, UserSwitches Off, UserSwitches OffByDefault)
{
    /// <summary>Returns null if the switch follows the default.</summary>
    public bool? SettingOf(UserSwitches one)
    {
        if (Off.HasFlag(one))
        {
            return false;
        }

        return On.HasFlag(one) ? true : null;
    }

    public SwitchValues With(UserSwitches one, bool? isOn) => isOn switch
    {
        true => this with { On = On | one, Off = Off & ~one },
        false => this with { On = On & ~one, Off = Off | one },
        null => this with { On = On & ~one, Off = Off & ~one },
    };

    /// <summary>
    /// JMAP is off by default where IMAP is off, so that it opens no mailbox that was closed before JMAP existed.
    /// </summary>
    public bool IsOffByDefault(UserSwitches one)
    {
        if (OffByDefault.HasFlag(one))
        {
            return true;
        }

        if (one != UserSwitches.Jmap)
        {
            return false;
        }

        var isImapOn = SettingOf(UserSwitches.Imap) ?? !IsOffByDefault(UserSwitches.Imap);
        return !isImapOn;
    }

    /// <summary>Returns the party's setting if it has one, and otherwise its default.</summary>
    public PartyValue ValueOf(Party party, UserSwitches one)
    {
        long? byDefault = IsOffByDefault(one) ? PartyValue.Forbidden : null;
        long? setting = SettingOf(one) switch
        {
            true => PartyValue.Allowed,
            false => PartyValue.Forbidden,
            null => null,
        };
        return Parties.Strictest(new(party, LimitLevel.Tenant, byDefault), new(party, LimitLevel.Mailbox, setting));
    }
}

/// <summary>The switches of a user, or the defaults of a tenant, as both parties have set them.</summary>
internal sealed record PartySwitches(SwitchValues Host, SwitchValues Tenant)
{
    /// <summary>
    /// A party that turns SMTP off also stops sending by JMAP, unless it turns JMAP on for this user. So nobody who
    /// could not send before JMAP existed gains a way.
    /// </summary>
    public bool MaySendByJmap => AllowsSendingByJmap(Party.Host) && AllowsSendingByJmap(Party.Tenant);

    public SwitchValues Of(Party party) => party == Party.Host ? Host : Tenant;

    public bool IsOn(UserSwitches one)
    {
        var inForce = Parties.Strictest(Host.ValueOf(Party.Host, one), Tenant.ValueOf(Party.Tenant, one));
        return !inForce.IsForbidden;
    }

    public bool IsOffBy(Party party, UserSwitches one) => Of(party).ValueOf(party, one).IsForbidden;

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

    private bool AllowsSendingByJmap(Party party) =>
        !IsOffBy(party, UserSwitches.Smtp) || Of(party).SettingOf(UserSwitches.Jmap) == true;
}
