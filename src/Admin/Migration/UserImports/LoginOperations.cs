using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>
/// Compares the passwords and locks of existing users with the list of an old server, and carries the changes of those
/// who still work there. Like a move, it is the host's work: a comparison could be used to test guessed passwords.
/// </summary>
internal sealed class LoginOperations(CallerDirectory lookup, MovingLoginStore store)
{
    public async Task<Outcome<LoginReport>> CompareAsync(Caller caller, LoginList list, CancellationToken cancel)
    {
        List<Row> rows = [];
        if ((caller.Require(Permission.ChangeHost) ?? Read(list, rows)) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, list.Tenant, cancel);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var report = new LoginReport([], [], []);
        foreach (var same in rows.GroupBy(static row => DomainName.ToAscii(Folded.Domain(row.User.Domain))))
        {
            var domain = await lookup.FindDomainAsync(caller, same.Key, cancel);
            var unknown = same.ToDictionary(static row => Folded.LocalPart(row.User.LocalPart));
            var isInScope = scope.Value.Id is null || scope.Value.Id == domain?.Tenant;
            if (domain is not null && isInScope)
            {
                await CompareAsync(caller, domain, list, unknown, report, cancel);
            }

            var owner = list.Tenant is null ? "here" : $"of {list.Tenant}";
            report.Differences.AddRange(unknown.Values.Select(row => row.Note($"is not a user {owner}")));
        }

        return report;
    }

    private static Refusal? Read(LoginList list, List<Row> rows)
    {
        if (list.Users.Count > ImportOperations.RowsMax)
        {
            return Refusal.Invalid("The list of users", $"Send at most {ImportOperations.RowsMax} rows at a time.");
        }

        HashSet<(string, string)> seen = [];
        foreach (var listed in list.Users)
        {
            var subject = $"The user in line {listed.Line}";
            if (!MailAddressText.TrySplit(listed.Address, out var localPart, out var domain, out var fault))
            {
                return Refusal.Invalid(subject, fault);
            }

            if (!seen.Add((Folded.LocalPart(localPart), DomainName.ToAscii(Folded.Domain(domain)))))
            {
                return Refusal.Invalid(subject, $"{listed.Address} appears twice.");
            }

            var password = listed.Password is null ? null : ForeignPassword.Parse(listed.Password, out _);
            var isSupportedHash = password is not (null or ForeignPassword.Clear);
            if (listed.Password is not null && (listed.PasswordLocked || !isSupportedHash))
            {
                return Refusal.Invalid(subject, "Send a supported hash, or no password if it is locked.");
            }

            var keys = (password as ForeignPassword.Keys)?.Value;
            var foreignHash = (password as ForeignPassword.Hash)?.Value.Text;
            var user = new ImportedUser(listed.Line, localPart, domain, keys, foreignHash, listed.Suspended == true);
            rows.Add(new Row(listed, user));
        }

        return null;
    }

    private static LoginChange Audited(AuditScope audit, DomainRecord domain, LoginChange change)
    {
        var login = change.Login;
        var address = $"{login.Folded}@{domain.Name}";
        if (change.Password is not null)
        {
            audit.Add("user.password", domain.Tenant, address, login.Id);
        }

        var suspension = new SuspensionChange(login.Holders, change.Holders);
        if (suspension.IsChange)
        {
            var action = change.Holders.HasFlag(login.Holders) ? "user.suspend" : "user.resume";
            suspension.Describe(audit.Add(action, domain.Tenant, address, login.Id));
        }

        return change;
    }

    /// <param name="rows">The domain's rows by name. Those of existing users are removed.</param>
    private async Task CompareAsync(
        Caller caller, DomainRecord domain, LoginList list, Dictionary<string, Row> rows, LoginReport report,
        CancellationToken cancel)
    {
        if (list.Update && !list.Partial)
        {
            var moving = await store.ListMovingAsync(domain.Id, ImportOperations.RowsMax, cancel);
            report.Differences.AddRange(moving.Except(rows.Keys).Select(name => new ImportNote(
                0, $"{name}@{domain.Name} is not in the file, and keeps the password that was imported earlier")));
        }

        foreach (var names in rows.Keys.ToArray().Chunk(DirectoryInserts.BatchRows))
        {
            foreach (var login in await RunAsync(names))
            {
                var row = rows[login.Folded];
                var decision = Decide(login);
                rows.Remove(login.Folded);

                // The old server blocks the logins of users who have left it, so they always differ.
                if (login.Move != MoveState.Finished)
                {
                    report.Changes.AddRange(decision.Changes.Select(row.Note));
                    report.Differences.AddRange(decision.Differences.Select(row.Note));
                }

                if (decision.KeepsOtherPassword)
                {
                    report.OtherPasswords.Add(row.Listed.Address);
                }

                if (login.Keys is { } keys && row.Listed.Password is null)
                {
                    report.Salts.Add(new(row.Listed.Address, [.. keys.Salt], keys.Iterations));
                }
            }
        }

        LoginDecision Decide(StoredLogin login) =>
            new(login, rows[login.Folded].User, rows[login.Folded].Listed, list.Update);

        async Task<List<StoredLogin>> RunAsync(string[] names)
        {
            if (!list.Update || list.DryRun)
            {
                return await store.ListAsync(domain, names, cancel);
            }

            using var audit = caller.Audit("user.import-logins", domain.Tenant, domain.Name);
            return await store.ChangeAsync(domain, names, one => Audited(audit, domain, Decide(one).Change), cancel);
        }
    }

    private sealed record Row(ListedLogin Listed, ImportedUser User)
    {
        public ImportNote Note(string text) => new(Listed.Line, $"{Listed.Address} {text}");
    }
}
