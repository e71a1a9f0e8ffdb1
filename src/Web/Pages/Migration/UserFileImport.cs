using System.Collections.Concurrent;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Import;
using MailCluster.Import.Users;
using MailCluster.Web.Components;
using MailCluster.Web.Sessions;

namespace MailCluster.Web.Pages.Migration;

/// <param name="Domain">Completes names without a domain.</param>
/// <param name="IsAliases">Reads the file as "mailcluster import aliases" does.</param>
/// <param name="ReadsOtherNames">See <see cref="UserList.ReadsOtherNames"/>.</param>
internal sealed record UserFile(
    byte[] Content, string? Domain, string? Tenant, bool KeepsExisting, bool IsAliases, bool ReadsOtherNames);

/// <param name="Rows">What was read from the file.</param>
/// <param name="Summary">
/// What was or would be imported, with the faults and warnings of the file and of the store.
/// </param>
internal sealed record UserFileReport(UserList Rows, ImportView Summary);

/// <summary>Imports an uploaded list of users with the readers of "mailcluster import users".</summary>
internal sealed class UserFileImport(
    ImportOperations imports, AccessOperations access, NewPasswords hasher, TimeProvider time,
    PasswordRuleOperations rule, PlanOperations plans)
{
    /// <summary>
    /// A longer file is refused before it is parsed. It allows for comments and for one target a row.
    /// </summary>
    private const int LinesMax = 5 * ImportOperations.RowsMax;

    private readonly ConcurrentDictionary<long, int> _percents = new();

    /// <summary>Returns the progress of the login's import in percent, or null if none runs on this node.</summary>
    public int? PercentOf(Login login) => _percents.TryGetValue(login.Id, out var percent) ? percent : null;

    /// <summary>Imports all rows or none.</summary>
    /// <param name="isPreview">Checks the rows but writes nothing.</param>
    public async Task<Outcome<UserFileReport>> RunAsync(
        ConsoleSession session, UserFile file, bool isPreview, CancellationToken cancellationToken)
    {
        var (caller, login) = (session.Caller, session.Login);
        var read = caller.Require(Permission.ChangeTenant) ?? Read(file);
        if (read.IsRefused)
        {
            return read.Refusal;
        }

        var rows = read.Value;
        await rule.CheckAsync(caller, rows.Users, rows.Faults, cancellationToken);
        if (caller.IsHost && (await plans.ListNamesAsync(caller, cancellationToken)).Value is { } names)
        {
            SettingColumns.IgnoreIfNoPlanExists(rows, names);
        }

        var isDryRun = isPreview || rows.Faults.Count > 0;
        try
        {
            List<ImportedUserRow> users = [];
            foreach (var user in rows.Users)
            {
                _percents[login.Id] = 100 * users.Count / rows.Users.Count;
                users.Add(await WithKeysAsync(caller, user, isDryRun, cancellationToken));
            }

            var result = await imports.ImportAsync(
                caller, new NewImport(users, rows.Aliases, file.Tenant, file.KeepsExisting, isDryRun),
                cancellationToken);
            return result.IsRefused ? result.Refusal : new UserFileReport(rows, result.Value with
            {
                Faults = Merge(rows.Faults, result.Value.Faults),
                Warnings = Merge(rows.Warnings, result.Value.Warnings),
            });
        }
        finally
        {
            _ = _percents.TryRemove(login.Id, out _);
        }
    }

    /// <summary>Gives links or passwords to the users whom an import has added without a password.</summary>
    public async Task<AccessList> GrantAsync(
        Caller caller, ImportView import, string kind, CancellationToken cancellationToken)
    {
        var all = new AccessList([], []);
        foreach (var users in (import.WithoutPassword ?? []).Chunk(AccessOperations.UsersMax))
        {
            var part = await access.GrantAsync(caller, new(users, kind), cancellationToken);
            all = part.IsRefused ? all.WithSkipped(users, part.Refusal.Detail) : all.With(part.Value);
        }

        return all;
    }

    private static ImportNote[] Merge(IEnumerable<ImportNote> ofFile, IEnumerable<ImportNote> ofStore) =>
        [.. ofFile.Concat(ofStore).Distinct().OrderBy(static note => note.Line)];

    private Outcome<UserList> Read(UserFile file)
    {
        string text;
        try
        {
            text = TextFile.Decode(file.Content);
        }
        catch (SourceFault fault)
        {
            return Refusal.Invalid("The file", $"The file cannot be read: {fault.Message}.");
        }

        var tooLong = Refusal.Invalid(
            "The file", $"Import at most {Format.Number(ImportOperations.RowsMax)} users and aliases at a time.");
        if (Math.Max(text.AsSpan().Count('\n'), text.AsSpan().Count('\r') / 2) > LinesMax)
        {
            return tooLong;
        }

        var rows = new UserList(file.Domain?.TrimStart('@')) { ReadsOtherNames = file.ReadsOtherNames };
        if (file.IsAliases)
        {
            AliasFile.ReadWithoutUsers(text, rows);
        }
        else if (PasswdFile.IsOne(text))
        {
            PasswdFile.Read(text, rows, time.GetUtcNow());
        }
        else
        {
            CsvUsers.Read(text, rows);
        }

        return rows.Users.Count + rows.Aliases.Count > ImportOperations.RowsMax ? tooLong : rows;
    }

    /// <summary>
    /// Hashes a clear-text password. A dry run leaves it out instead, because hashing is the slow part.
    /// </summary>
    private async Task<ImportedUserRow> WithKeysAsync(
        Caller caller, ImportedUserRow user, bool isDryRun, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return user.Password is { } text && ForeignPassword.Parse(text, out _) is ForeignPassword.Clear clear
            ? user with
            {
                Password = isDryRun ? null
                    : ScramKeysText.Write(await hasher.HashAsync(caller, null, clear.Password, cancellationToken)),
            }
            : user;
    }
}
