using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Sending;

/// <summary>Reads the lists of allowed and blocked senders.</summary>
internal interface ISenderLists
{
    ValueTask<SenderMatches> MatchAsync(
        IReadOnlyCollection<ListOwner> owners, IEnumerable<ClaimedSender> senders, CancellationToken cancellationToken);
}

/// <summary>
/// Recognizes mail that goes from one tenant to another, and applies the recipient's sender lists to the mail that
/// does not arrive by SMTP (invariant I12). All methods throw <see cref="StoreUnavailableException"/>.
/// </summary>
/// <param name="lists">If null, no sender is blocked.</param>
internal sealed class TenantBorder(AccountDirectory directory, ISenderLists? lists = null)
{
    /// <summary>Returns whether the address is hosted for another tenant, or leads to one.</summary>
    public async ValueTask<bool> IsCrossedAsync(TenantId from, SmtpPath to, AliasResult? expansion) =>
        expansion is { LeavesTenant: true }
        || (await directory.FindTenantAsync(to, CancellationToken.None) is { } tenant && tenant != from);

    /// <summary>Removes the copies for users of other tenants who block one of the senders.</summary>
    /// <returns>Null if no copy is left.</returns>
    public async ValueTask<RecipientVerdict.Local?> WithoutBlockedAsync(
        TenantId from, SmtpPath to, RecipientVerdict.Local verdict, IEnumerable<string> senders)
    {
        // The postmaster must be reachable, above all for those who are blocked (RFC 5321 §4.5.1).
        if (lists is null || !await IsCrossedAsync(from, to, verdict.Expansion)
            || to.LocalPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase))
        {
            return verdict;
        }

        var scope = new ListScope(await directory.FindTenantAsync(to, CancellationToken.None), verdict.Expansion, from);
        ClaimedSender[] claimed = [.. senders.Select(static one => new ClaimedSender(one) { IsVerified = true })];
        var matches = await lists.MatchAsync(
            [.. scope.OwnersOf(verdict.Mailboxes, verdict.Elsewhere).Distinct()], claimed, CancellationToken.None);
        var rest = verdict with
        {
            Mailboxes = verdict.Mailboxes.RemoveAll(id => scope.Decide(matches, id, claimed) is { Allows: false }),
            Elsewhere = verdict.Elsewhere.RemoveAll(far => scope.Decide(matches, far, claimed) is { Allows: false }),
        };
        return rest is { Mailboxes.IsEmpty: true, Elsewhere.IsEmpty: true } ? null : rest;
    }
}
