using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using Npgsql;
using NpgsqlTypes;

namespace MailCluster.Storage.Postgres;

/// <summary>Changes of passwords, inside a transaction that holds the directory's lock where it says nothing
/// else.</summary>
internal static class PostgresPasswordWrites
{
    public static async ValueTask<DirectoryChange> SetForeignHashAsync(
        NpgsqlConnection connection, AccountId account, string hash, CancellationToken stop) =>
        Changed(await Sql.RunAsync(
            connection, PasswordSql.SetForeignHash, stop, hash, account.Value).ConfigureAwait(false));

    public static async ValueTask<DirectoryChange> AddAppPasswordAsync(
        NpgsqlConnection connection, AccountRecord known, AppPassword password, CancellationToken stop)
    {
        if (await CurrentAsync(connection, known, stop).ConfigureAwait(false) is not { } account
            || account.CredentialVersion != known.CredentialVersion)
        {
            return DirectoryChange.Conflict;
        }

        var change = SavedAppPasswords.Add(account, password, out var all);
        if (change == DirectoryChange.Done)
        {
            _ = await Sql.RunAsync(
                connection, PasswordSql.AddAppPassword,
                stop, SavedAppPasswords.Write(all)!, password.Keys.Salt.ToArray(), password.Keys.Iterations,
                account.Id.Value).ConfigureAwait(false);
        }

        return change;
    }

    public static async ValueTask<DirectoryChange> RemoveAppPasswordAsync(
        NpgsqlConnection connection, AccountRecord known, string name, CancellationToken stop)
    {
        if (await CurrentAsync(connection, known, stop).ConfigureAwait(false) is not { } account)
        {
            return DirectoryChange.NotFound;
        }

        var change = SavedAppPasswords.Remove(account, name, out var left);
        if (change == DirectoryChange.Done)
        {
            _ = await Sql.RunAsync(
                connection, PasswordSql.RemoveAppPassword,
                stop, Sql.Null(SavedAppPasswords.Write(left), NpgsqlDbType.Text), account.Id.Value)
                .ConfigureAwait(false);
        }

        return change;
    }

    /// <summary>Under the lock of the row alone.</summary>
    public static async ValueTask<bool> NoteUseAsync(
        NpgsqlConnection connection, AccountId account, int number, DateTimeOffset now, CancellationToken stop)
    {
        var json = await Sql.ScalarAsync<string>(
            connection, "SELECT app_passwords FROM account WHERE id = $1 FOR UPDATE", stop, account.Value)
            .ConfigureAwait(false);
        return json is not null && SavedAppPasswords.WithUse(json, number, now) is { } noted
            && await Sql.RunAsync(
                connection, PasswordSql.NoteAppPasswordUse, stop, noted, account.Value)
                .ConfigureAwait(false) > 0;
    }

    /// <summary>
    /// The account as it is now, its row locked against a use that is noted; null: it is gone, or another has its name.
    /// </summary>
    private static async ValueTask<AccountRecord?> CurrentAsync(
        NpgsqlConnection connection, AccountRecord known, CancellationToken stop)
    {
        _ = await Sql.RunAsync(connection, "SELECT FROM account WHERE id = $1 FOR UPDATE", stop, known.Id.Value)
            .ConfigureAwait(false);
        return await PostgresDirectoryRows.FindAccountAsync(
            connection, (Folded.LocalPart(known.LocalPart), Folded.Domain(known.DomainName)), stop)
            .ConfigureAwait(false) is { } found && found.Id == known.Id ? found : null;
    }

    private static DirectoryChange Changed(int rows) => rows == 0 ? DirectoryChange.NotFound : DirectoryChange.Done;
}
