using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Accounts;

/// <summary>The rules for the set of parties that have suspended a user.</summary>
internal static class Suspensions
{
    /// <summary>Returns the first party that keeps the user out, or none if the user is active.</summary>
    public static Party InForce(Party holders) => Parties.Strictest(
        Array.ConvertAll(holders.Each(), static one => new PartyValue(one, LimitLevel.Mailbox, 0))).Party;

    /// <summary>Changes the value of one party, and leaves those of the others.</summary>
    public static Party Set(Party holders, Party party, bool isSuspended) =>
        isSuspended ? holders | party
        : holders & ~(party is Party.Tenant or Party.Provider ? party | Party.Unrecorded : party);

    /// <summary>
    /// Resumes a user as far as an administrator can. A provider sends its deactivation only once, so even the host
    /// leaves that one. A directory repeats its own at the next sync.
    /// </summary>
    public static Party Resume(Party holders, Party party) =>
        party == Party.Host ? holders & Party.Provider
        : holders.HasFlag(Party.Host) ? holders : Set(holders, party, isSuspended: false);
}
