using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared;

namespace MailCluster.Actors.Sending;

/// <summary>
/// The ids under which counts are stored, other than that of a user's own recipients. They are negative, and far from
/// each other and from any account's. They are stored, so the formulas must not change.
/// </summary>
internal static class SentCounters
{
    /// <summary>The recipients of the mail that the users of a tenant have submitted.</summary>
    public static AccountId OwnMailOf(TenantId tenant) => Id(16, tenant.Value);

    /// <summary>The recipients that count against the budget of a user.</summary>
    public static AccountId BudgetOf(AccountId user) => Id(17, user.Value);

    /// <summary>The recipients that count against the budget of a tenant's aliases.</summary>
    public static AccountId AliasesOf(TenantId tenant) => Id(18, tenant.Value);

    /// <summary>The recipients that count against any budget of a tenant.</summary>
    public static AccountId BudgetsOf(TenantId tenant) => Id(19, tenant.Value);

    /// <summary>The messages that count against one of the <see cref="Shared.Sending.AccountMailLimits"/>.</summary>
    public static AccountId AccountMailOf(string key) =>
        Id(30, BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key))) >>> 6);

    public static AccountId HeldNoticesOf(AccountId user) => Id(20, user.Value);

    public static AccountId DelayNoticesOf(AccountId user) => Id(21, user.Value);

    public static AccountId ComplaintNoticesOf(AccountId user) => Id(22, user.Value);

    private static AccountId Id(long kind, long owner) => new(-(kind << 58) - owner);
}
