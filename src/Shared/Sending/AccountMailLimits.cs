using MailCluster.Shared.Text;
using static System.FormattableString;

namespace MailCluster.Shared.Sending;

internal enum AccountMailKind
{
    Reset,
    Confirmation,
    Invitation,

    /// <summary>Tells an address that it is no longer the recovery address.</summary>
    Change,

    /// <summary>Tells an administrator without a mailbox that the tenant is nearly full.</summary>
    Storage,

    /// <summary>Tells an administrator without a mailbox that an address in a hosted domain no longer works.</summary>
    Loss,
}

/// <param name="Key">Names what is counted.</param>
/// <param name="PerHour">0 means no limit.</param>
internal readonly record struct AccountMailLimit(string Key, int PerHour, int PerDay)
{
    /// <summary>Simultaneous requests read the same count, and can fall into two clock hours.</summary>
    public bool MayBeReachedAfter(long sentInDay) => sentInDay + (2 * PerHour) >= PerDay;
}

/// <summary>
/// Keeps invitations and recovery mail from flooding an address (invariant I13). Each kind has its own counts, so that
/// nobody can block a person's resets by sending confirmations to the same address.
/// </summary>
internal static class AccountMailLimits
{
    public static AccountMailLimit OfLogin(AccountMailKind kind, long login) =>
        new(Invariant($"{kind} login {login}"), 3, 10);

    /// <param name="client">Null for staff, because a billing system sends all requests from one address.</param>
    public static IEnumerable<AccountMailLimit> Of(
        AccountMailKind kind, long login, string recipient, SourceKey? client, TenantId tenant, int tenantPerDay)
    {
        if (kind == AccountMailKind.Change)
        {
            // Other mail must not be able to suppress this warning. It goes only to an address that was confirmed.
            yield return new(Invariant($"{kind} {login} {recipient}"), 3, 10);
            yield break;
        }

        yield return new(Invariant($"{kind} tenant {tenant.Value}"), 0, tenantPerDay);
        yield return OfLogin(kind, login);

        // A customer may have the invitations of a small team sent to one address.
        var (hour, day) = kind == AccountMailKind.Invitation ? (20, 50) : (5, 20);
        yield return new($"{kind} recipient {MailboxOf(recipient)}", hour, day);
        if (client is { } source)
        {
            yield return new(Invariant($"{kind} client {source.IsIPv6} {source.Value}"), 20, 100);
        }
    }

    /// <summary>Large providers ignore case, tags and dots, so all such spellings share one count.</summary>
    private static string MailboxOf(string address)
    {
        var at = address.LastIndexOf('@');
        var name = address[..at].Split('+')[0].Replace(".", "", StringComparison.Ordinal);
        return $"{name}@{DomainName.ToAscii(address[(at + 1)..])}".ToUpperInvariant();
    }
}
