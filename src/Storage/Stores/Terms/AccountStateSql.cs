using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>The conditions that an account is suspended or active.</summary>
/// <remarks>
/// Three conditions look like <see cref="IsActive"/>, but answer other questions. The released filter "active" of the
/// list of users means only "not suspended". The tenant's address book leaves out users who are suspended themselves.
/// IdentitySql.IsLocked tells whether the state of a user stops that person's administrator login.
/// </remarks>
internal static class AccountStateSql
{
    /// <summary>The account "a" or its tenant "t" is suspended. It is <see cref="AccountRecord.Suspended"/>.</summary>
    public const string IsSuspended = "(a.suspended OR t.is_suspended <> 0)";

    /// <summary>
    /// The account "a" of the tenant "t" is not removed, suspended, contained or locked. Switches and moves do not
    /// count, because they close only some services.
    /// </summary>
    public const string IsActive = $"""
        (a.removed IS NULL AND NOT {IsSuspended} AND a.contained = 0 AND {HostLockSql.OfAccount} = 0)
        """;

    /// <summary>Returns <see cref="IsSuspended"/> for a query that does not join the tenant.</summary>
    /// <param name="alias">The alias of the account.</param>
    public static string IsSuspendedAlone(string alias) =>
        $"({alias}.suspended OR (SELECT st.is_suspended FROM tenant st WHERE st.id = {alias}.tenant) <> 0)";
}
