using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>The parties that had suspended a user before a change, and those that have afterwards.</summary>
internal sealed record SuspensionChange(Party Before, Party After)
{
    public bool IsChange => Before != After;

    public void Describe(AuditEntry audit)
    {
        audit.Set("suspended", Before != Party.None, After != Party.None);
        if ((Before | After).Each().Length > 1)
        {
            audit.Set("suspendedBy", Names(Before), Names(After));
        }

        static string Names(Party parties) => string.Join(", ", parties.Each().Select(Parties.Name));
    }
}

/// <summary>Stores which parties have suspended a user.</summary>
/// <remarks>
/// Three columns keep the meaning that version 0.7.0 gives them: suspended is the value in force, suspended_by_host
/// is the host's, and directory_suspended says that a sync may resume the user. The rest is in suspended_by.
/// </remarks>
internal sealed class SuspensionStore(ISqlEngine engine)
{
    /// <summary>The condition that the account "x" is inactive for SCIM. 24 is Provider and Unrecorded.</summary>
    public const string ByProvider = "(x.suspended AND ((x.suspended_by & 24) <> 0 "
        + "OR x.suspended_by + x.suspended_by_host + x.directory_suspended = 0))";

    /// <summary>The columns of account that <see cref="Read"/> takes.</summary>
    public const string Columns = $"directory_key, CAST(suspended AS integer), {Holders}";

    private const string Holders = "suspended_by | suspended_by_host | (4 * directory_suspended)";

    private const string Find = $"SELECT id, {Columns} FROM account WHERE ";

    private const string Write =
        "UPDATE account SET suspended = $2, suspended_by_host = $3, directory_suspended = $4, suspended_by = $5, "
        + "credential_version = credential_version + 1 WHERE id = $1";

    /// <summary>A suspension that an administrator has repeated is no longer the import's to lift.</summary>
    private const string TakeOverFromImport =
        "UPDATE account SET imported_login = imported_login - $2 WHERE id = $1 AND (imported_login & $2) <> 0";

    public static Party Read(ISqlRow row, int first) =>
        HoldersOf((Party)row.Number(first + 2), isSuspended: row.Number(first + 1) != 0, isLocal: row.IsNull(first));

    /// <summary>Declares the fields of account that tell who has suspended the user.</summary>
    public static Func<ISqlRow, Party> Declare(SqlFields fields)
    {
        var stored = fields.Number(Holders);
        var isSuspended = fields.Flag("CAST(suspended AS integer)");
        var directoryKey = fields.TextOrNull("directory_key");
        return row => HoldersOf((Party)stored(row), isSuspended(row), isLocal: directoryKey(row) is null);
    }

    private static Party HoldersOf(Party stored, bool isSuspended, bool isLocal) => stored switch
    {
        _ when !isSuspended => Party.None,
        Party.None => Party.Unrecorded,

        // No sync will resume a user who has left the directory, so an administrator must be able to.
        var all when all.HasFlag(Party.Directory) && isLocal => (all & ~Party.Directory) | Party.Unrecorded,
        var all => all,
    };

    /// <summary>Returns the values of suspended_by_host, directory_suspended and suspended_by.</summary>
    public static (int Host, int Directory, int Others) Stored(Party holders) => (
        (int)(holders & Party.Host), holders == Party.Directory ? 1 : 0,
        holders is Party.Directory or Party.Unrecorded ? 0 : (int)(holders & ~Party.Host));

    /// <summary>Sets one party's value inside a directory transaction, also for a removed user.</summary>
    /// <returns>Null if there is no such account.</returns>
    public static async ValueTask<SuspensionChange?> SetAsync(
        ISqlSession session, long account, Party party, bool isSuspended) =>
        (await ChangeAsync(session, old => Suspensions.Set(old, party, isSuspended), "id = $1", account)
            .ConfigureAwait(false)).GetValueOrDefault(account);

    /// <summary>Changes the accounts that a condition selects, and returns the results by their ids.</summary>
    public static async ValueTask<Dictionary<long, SuspensionChange>> ChangeAsync(
        ISqlSession session, Func<Party, Party> change, string where, params object[] values)
    {
        var changes = (await session.ListAsync(
                Find + where, static row => (Id: row.Number(0), Holders: Read(row, 1)), values).ConfigureAwait(false))
            .ToDictionary(static row => row.Id, row => new SuspensionChange(row.Holders, change(row.Holders)));
        _ = await session.RunEachAsync(
            Write,
            from one in changes
            where one.Value.IsChange
            let isSuspended = Suspensions.InForce(one.Value.After) != Party.None
            let stored = Stored(one.Value.After)
            select new object?[] { one.Key, isSuspended, stored.Host, stored.Directory, stored.Others })
            .ConfigureAwait(false);
        return changes;
    }

    /// <summary>Returns the user's own state, without that of the tenant.</summary>
    public async ValueTask<Party> FindAsync(AccountRecord user, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => session.ListAsync(Find + "id = $1", static row => Read(row, 1), user.Id.Value),
            cancellationToken).ConfigureAwait(false)).FirstOrDefault();

    /// <returns>Null if the user no longer exists.</returns>
    public Task<SuspensionChange?> ChangeAsync(
        AccountRecord user, Func<Party, Party> change, AuditEntry audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user),
            async session =>
            {
                var done = (await ChangeAsync(
                        session, change, "id = $1 AND tenant = $2", user.Id.Value, user.Tenant.Value)
                    .ConfigureAwait(false)).GetValueOrDefault(user.Id.Value);
                done?.Describe(audit);
                if (done is { IsChange: false })
                {
                    var repeated = ImportedLogins.SuspensionOf(change(Party.None));
                    _ = await session.RunAsync(TakeOverFromImport, user.Id.Value, (int)repeated).ConfigureAwait(false);
                }

                return done;
            },
            done => done is { IsChange: true } ? ChangeNotice.Of(user) : default, cancellationToken);
}
