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
        var involved = Before | After;
        if (involved.Each().Length > 1)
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
    /// <summary>The condition that the account "x" is inactive for SCIM.</summary>
    public const string ByProvider = $"(x.suspended AND ({MayBeProviders} OR {HasNoParty}))";

    /// <summary>The columns of account that <see cref="Read"/> takes.</summary>
    public const string Columns = $"directory_key, CAST(suspended AS integer), {Holders}";

    private const string MayBeProviders = $"(x.suspended_by & ({PartyBits.Provider} | {PartyBits.Unrecorded})) <> 0";
    private const string HasNoParty = "(x.suspended_by = 0 AND x.suspended_by_host = 0 AND x.directory_suspended = 0)";

    private const string Holders = $"""
        suspended_by
        | CASE WHEN suspended_by_host <> 0 THEN {PartyBits.Host} ELSE 0 END
        | CASE WHEN directory_suspended <> 0 THEN {PartyBits.Directory} ELSE 0 END
        """;

    private const string Find = $"SELECT id, {Columns} FROM account WHERE ";

    private const string Write =
        "UPDATE account SET suspended = $2, suspended_by_host = $3, directory_suspended = $4, suspended_by = $5, "
        + "credential_version = credential_version + 1 WHERE id = $1";

    /// <summary>A suspension that an administrator has repeated is no longer the import's to lift.</summary>
    private const string TakeOverFromImport =
        "UPDATE account SET imported_login = imported_login - $2 WHERE id = $1 AND (imported_login & $2) <> 0";

    public static Party Read(ISqlRow row, int first)
    {
        var isLocal = row.IsNull(first);
        var isSuspended = row.Number(first + 1) != 0;
        var stored = (Party)row.Number(first + 2);
        return HoldersOf(stored, isSuspended, isLocal);
    }

    /// <summary>Declares the fields of account that tell who has suspended the user.</summary>
    public static Func<ISqlRow, Party> Declare(SqlFields fields)
    {
        var stored = fields.Number(Holders);
        var isSuspended = fields.Flag("CAST(suspended AS integer)");
        var directoryKey = fields.TextOrNull("directory_key");
        return row => HoldersOf((Party)stored(row), isSuspended(row), isLocal: directoryKey(row) is null);
    }

    /// <summary>Returns the values of suspended_by_host, directory_suspended and suspended_by.</summary>
    public static (int Host, int Directory, int Others) Stored(Party holders)
    {
        // These two are told by the older columns alone.
        if (holders == Party.Directory)
        {
            return (Host: 0, Directory: 1, Others: 0);
        }

        if (holders == Party.Unrecorded)
        {
            return (Host: 0, Directory: 0, Others: 0);
        }

        var byHost = holders.HasFlag(Party.Host) ? 1 : 0;
        var others = holders & ~Party.Host;
        return (Host: byHost, Directory: 0, Others: (int)others);
    }

    /// <summary>Sets one party's value inside a directory transaction, also for a removed user.</summary>
    /// <returns>Null if there is no such account.</returns>
    public static async ValueTask<SuspensionChange?> SetAsync(
        ISqlSession session, long account, Party party, bool isSuspended)
    {
        var changes = await ChangeAsync(session, old => Suspensions.Set(old, party, isSuspended), "id = $1", account)
            .ConfigureAwait(false);
        return changes.GetValueOrDefault(account);
    }

    /// <summary>Changes the accounts that a condition selects, and returns the results by their ids.</summary>
    public static async ValueTask<Dictionary<long, SuspensionChange>> ChangeAsync(
        ISqlSession session, Func<Party, Party> change, string where, params object[] values)
    {
        var accounts = await session.ListAsync(
            Find + where, static row => (Id: row.Number(0), Holders: Read(row, 1)), values).ConfigureAwait(false);
        Dictionary<long, SuspensionChange> changes = [];
        List<object?[]> writes = [];
        foreach (var (id, before) in accounts)
        {
            var after = change(before);
            changes.Add(id, new(before, after));
            if (after != before)
            {
                var isSuspended = Suspensions.InForce(after) != Party.None;
                var stored = Stored(after);
                writes.Add([id, isSuspended, stored.Host, stored.Directory, stored.Others]);
            }
        }

        _ = await session.RunEachAsync(Write, writes).ConfigureAwait(false);
        return changes;
    }

    /// <summary>Returns the user's own state, without that of the tenant.</summary>
    public async ValueTask<Party> FindAsync(AccountRecord user, CancellationToken cancellationToken)
    {
        var found = await engine.ReadAsync(
            session => session.ListAsync(Find + "id = $1", static row => Read(row, 1), user.Id.Value),
            cancellationToken).ConfigureAwait(false);
        return found.FirstOrDefault();
    }

    /// <returns>Null if the user no longer exists.</returns>
    public Task<SuspensionChange?> ChangeAsync(
        AccountRecord user, Func<Party, Party> change, AuditEntry audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), session => ChangeUserAsync(session, user, change, audit),
            done => done is { IsChange: true } ? ChangeNotice.Of(user) : default, cancellationToken);

    private static async ValueTask<SuspensionChange?> ChangeUserAsync(
        ISqlSession session, AccountRecord user, Func<Party, Party> change, AuditEntry audit)
    {
        var changes = await ChangeAsync(session, change, "id = $1 AND tenant = $2", user.Id.Value, user.Tenant.Value)
            .ConfigureAwait(false);
        if (!changes.TryGetValue(user.Id.Value, out var done))
        {
            return null;
        }

        done.Describe(audit);
        if (!done.IsChange)
        {
            var repeated = ImportedLogins.SuspensionOf(change(Party.None));
            _ = await session.RunAsync(TakeOverFromImport, user.Id.Value, (int)repeated).ConfigureAwait(false);
        }

        return done;
    }

    private static Party HoldersOf(Party stored, bool isSuspended, bool isLocal)
    {
        if (!isSuspended)
        {
            return Party.None;
        }

        if (stored == Party.None)
        {
            return Party.Unrecorded;
        }

        // No sync will resume a user who has left the directory, so an administrator must be able to.
        if (isLocal && stored.HasFlag(Party.Directory))
        {
            return (stored & ~Party.Directory) | Party.Unrecorded;
        }

        return stored;
    }
}
