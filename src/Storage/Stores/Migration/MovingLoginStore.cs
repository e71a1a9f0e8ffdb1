using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>A user's login as it is stored, for the comparison with the old server's list.</summary>
/// <param name="IsManaged">A directory, a conversion or a containment decides on the password.</param>
internal sealed record StoredLogin(
    AccountId Id, string Folded, MoveState Move, Party Holders, ImportedLogin Record, ScramKeys? Keys, string? Hash,
    string? ReplacedHash, bool HasAppPasswords, bool IsManaged)
{
    public bool IsMoving => MailboxRules.Allows(MailboxAction.Overwrite, Move);

    /// <summary>Also recognizes the hash that a login here has replaced with SCRAM credentials.</summary>
    public bool HasPassword(ScramKeys? keys, string? hash)
    {
        var text = keys is null ? hash : ScramKeysText.Write(keys);
        if (Keys is null || text is null)
        {
            return Keys is null && Hash == text;
        }

        return text == ScramKeysText.Write(Keys) || ReplacedHashStore.DigestOf(text, Keys) == ReplacedHash;
    }
}

/// <param name="Password">The row whose password the user gets, or null to keep the password.</param>
internal sealed record LoginChange(StoredLogin Login, ImportedLogin Record, Party Holders, ImportedUser? Password);

/// <summary>Reads the logins of a domain's users, and changes them in the same transaction.</summary>
internal sealed class MovingLoginStore(ISqlEngine engine)
{
    // App passwords share the salt.
    private const string SetPassword = """
        UPDATE account SET salt = CASE WHEN app_passwords IS NULL THEN $1 ELSE salt END,
            iterations = CASE WHEN app_passwords IS NULL THEN $2 ELSE iterations END,
            stored_key = $3, server_key = $4, foreign_hash = $5, credential_version = credential_version + 1
        WHERE id = $6
        """;

    private static readonly CredentialQuery<StoredLogin> List =
        CredentialQuery.Select("FROM account a WHERE domain = $1 AND folded = ANY ($2) AND tenant + 0 = $3", Declare);

    private static readonly string s_listMoving = $"""
        SELECT a.folded FROM account a JOIN user_move m ON m.mailbox = a.id
        WHERE a.domain = $1 AND m.state IN ({MailboxRuleSql.States(MailboxAction.Overwrite, true)})
            AND NOT a.suspended AND (a.imported_login & {(int)ImportedLogin.Password}) <> 0
        ORDER BY a.folded LIMIT $2
        """;

    /// <summary>Lists the users who are moving here with an imported password, unless they are suspended.</summary>
    public async Task<IReadOnlyList<string>> ListMovingAsync(DomainId domain, int limit, CancellationToken cancel) =>
        await engine.ReadAsync(
            session => session.ListAsync(s_listMoving, static row => row.Text(0), domain.Value, limit), cancel)
            .ConfigureAwait(false);

    public ValueTask<List<StoredLogin>> ListAsync(DomainRecord domain, string[] names, CancellationToken cancel) =>
        engine.ReadAsync(session => ListAsync(session, domain, names), cancel);

    /// <returns>The logins before the change.</returns>
    public Task<List<StoredLogin>> ChangeAsync(
        DomainRecord domain, string[] names, Func<StoredLogin, LoginChange> decide, CancellationToken cancel) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain),
            async session =>
            {
                var logins = await ListAsync(session, domain, names).ConfigureAwait(false);
                await WriteAsync(session, [.. logins.Where(static login => login.IsMoving).Select(decide)])
                    .ConfigureAwait(false);
                return logins;
            },
            logins => ChangeNotice.OfEach(
                logins.Where(static login => login.IsMoving),
                login => ChangeNotice.OfAddress($"{login.Folded}@{domain.Name}")),
            cancel);

    private static async ValueTask WriteAsync(ISqlSession session, List<LoginChange> changes)
    {
        var writer = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
        _ = await session.RunEachAsync(
            SetPassword,
            from change in changes
            where change.Password is not null
            let hash = writer.ImportedHash(change.Password!.ForeignHash)
            select (object?[])[.. writer.Values(change.Password!.Keys), hash, change.Login.Id.Value])
            .ConfigureAwait(false);
        foreach (var same in changes.Where(static each => each.Holders != each.Login.Holders)
            .GroupBy(static each => each.Holders, static each => each.Login.Id.Value))
        {
            _ = await SuspensionStore.ChangeAsync(session, _ => same.Key, "id = ANY ($1)", same.ToArray())
                .ConfigureAwait(false);
        }

        // This comes last, because the triggers take the statements above for changes that were made here.
        foreach (var same in changes.Where(static each => each.Password is not null || each.Record != each.Login.Record)
            .GroupBy(static each => each.Record, static each => each.Login.Id.Value))
        {
            _ = await session.RunAsync(
                "UPDATE account SET imported_login = $2 WHERE id = ANY ($1)", same.ToArray(), (int)same.Key)
                .ConfigureAwait(false);
        }
    }

    private static async ValueTask<List<StoredLogin>> ListAsync(
        ISqlSession session, DomainRecord domain, string[] names) =>
    [
        .. await session.ListAsync(List.With(session.Secrets), domain.Id.Value, names, domain.Tenant.Value)
            .ConfigureAwait(false),
    ];

    private static Func<ISqlRow, SecretProtector, StoredLogin> Declare(SqlFields fields)
    {
        var id = fields.Number("id");
        var folded = fields.Text("folded");
        var move = fields.NumberOrNull("(SELECT m.state FROM user_move m WHERE m.mailbox = a.id)");
        var holders = SuspensionStore.Declare(fields);
        var keys = new KeyFields(fields);
        var importedHash = fields.TextOrNull("foreign_hash");
        var replacedHash = fields.TextOrNull("replaced_hash");
        var imported = fields.Number("imported_login");
        var version = fields.Number("credential_version");
        var hasAppPasswords = fields.Flag("CAST(app_passwords IS NOT NULL AS integer)");
        var isManaged = fields.Flag("is_shared + contained + CAST(directory_key IS NOT NULL AS integer)");
        return (row, secrets) =>
        {
            var record = (ImportedLogin)imported(row);
            if (record == ImportedLogin.None && version(row) == 1)
            {
                // Nothing has changed since the user was added. Only SCRAM credentials may have been chosen here.
                var isImported = keys.StoredKey(row) is null || replacedHash(row) is not null;
                record = isImported ? ImportedLogins.OfNewUser(holders(row)) : ImportedLogin.Recorded;
            }

            return new(
                new(id(row)), folded(row), (MoveState)(move(row) ?? 0), holders(row), record,
                new CredentialReader(row, secrets).Keys(keys), Open(CredentialColumn.ImportedHash, importedHash(row)),
                Open(CredentialColumn.ReplacedHash, replacedHash(row)), hasAppPasswords(row), isManaged(row));

            string? Open(CredentialColumn kind, string? text) => text is null ? null : kind.Open(secrets.Key, text);
        };
    }
}
