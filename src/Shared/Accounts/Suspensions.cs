using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Accounts;

/// <summary>The rules for the set of parties that have suspended a user.</summary>
internal static class Suspensions
{
    /// <summary>Returns the first party that keeps the user out, or none if no party does.</summary>
    public static Party InForce(Party holders)
    {
        var values = Array.ConvertAll(
            holders.Each(), static holder => new PartyValue(holder, LimitLevel.Mailbox, PartyValue.Forbidden));
        return Parties.Strictest(values).Party;
    }

    /// <summary>Changes the value of one party, and leaves those of the others.</summary>
    public static Party Set(Party holders, Party party, bool isSuspended)
    {
        if (isSuspended)
        {
            return holders | party;
        }

        // An unrecorded suspension is the tenant's or the provider's, so either may lift it.
        var lifted = party is Party.Tenant or Party.Provider ? party | Party.Unrecorded : party;
        return holders & ~lifted;
    }

    /// <summary>
    /// Resumes a user as far as an administrator can. A provider sends its deactivation only once, so even the host
    /// leaves that one. A directory repeats its own at the next sync.
    /// </summary>
    public static Party Resume(Party holders, Party party)
    {
        if (party == Party.Host)
        {
            return holders & Party.Provider;
        }

        if (holders.HasFlag(Party.Host))
        {
            return holders;
        }

        return Set(holders, party, isSuspended: false);
    }
}
