using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.LoginNames;

/// <summary>Adds the login names of another server in one commit. It never removes a name.</summary>
internal sealed class LoginNameImports(
    CallerDirectory lookup, LoginNameStore store, HiddenLogins hidden, UpgradeGate gate)
{
    public const int RowsMax = 2 * ImportOperations.RowsMax;

    public async Task<Outcome<LoginNameImportView>> ImportAsync(
        Caller caller, LoginNameImport import, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (import.Names.Count > RowsMax)
        {
            return Refusal.Invalid("The import", $"Send at most {RowsMax} login names at a time.");
        }

        if (await gate.FindRefusalAsync(LoginNameOperations.Feature, cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        List<ImportNote> faults = [];
        var rows = Check(import.Names, faults);
        var wanted = await ResolveAsync(caller, rows, cancel);
        var others = await hidden.ListAsync(wanted, cancel);
        var results = await WriteAsync(caller, rows, wanted, import.DryRun || faults.Count > 0, cancel);

        var added = 0;
        List<ImportNote> warnings = [];
        foreach (var (row, result) in rows.Zip(results))
        {
            switch (result)
            {
                case LoginNameResult.Taken:
                    faults.Add(new(row.Line, $"another user has the login name {row.Name}"));
                    break;
                case LoginNameResult.TooMany:
                    faults.Add(new(row.Line, $"{row.Address} gets more than {LoginNameText.PerUserMax} login names"));
                    break;
                case LoginNameResult.NoUser when !import.DryRun:
                    warnings.Add(new(row.Line, $"the login name {row.Name} is left out: {row.Address} is no user"));
                    break;
                case LoginNameResult.Added or LoginNameResult.NoUser:
                    added++;
                    if (others.TryGetValue(row.Name, out var other))
                    {
                        warnings.Add(new(row.Line, $"{other} can no longer log in as {row.Name}"));
                    }

                    break;
            }
        }

        return new LoginNameImportView(faults is [] ? added : 0, [.. faults.OrderBy(one => one.Line)], warnings);
    }

    /// <summary>Returns the valid rows with their names in lower case, each name once.</summary>
    private static List<ImportedLoginName> Check(IReadOnlyList<ImportedLoginName> rows, List<ImportNote> faults)
    {
        OrderedDictionary<string, ImportedLoginName> valid = [];
        foreach (var row in rows)
        {
            if (LoginNameText.Fold(row.Name) is not { } name)
            {
                faults.Add(new(row.Line, $"the login name {row.Name} is not valid. {LoginNameText.Rule}"));
            }
            else if (!MailAddressText.TrySplit(row.Address, out _, out _, out var fault))
            {
                faults.Add(new(row.Line, $"the address {row.Address}: {fault}"));
            }
            else if (!valid.TryAdd(name, row with { Name = name })
                && DomainName.FoldAddress(valid[name].Address) != DomainName.FoldAddress(row.Address))
            {
                faults.Add(new(row.Line, $"{valid[name].Address} and {row.Address} have the same login name {name}"));
            }
        }

        return [.. valid.Values];
    }

    private async Task<WantedLoginName[]> ResolveAsync(
        Caller caller, List<ImportedLoginName> rows, CancellationToken cancel)
    {
        Dictionary<string, DomainRecord?> domains = [];
        List<WantedLoginName> wanted = [];
        foreach (var row in rows)
        {
            _ = MailAddressText.TrySplit(row.Address, out var localPart, out var name, out _);
            if (!domains.TryGetValue(name, out var domain))
            {
                domain = await lookup.FindDomainAsync(caller, name, cancel);
                domains[name] = domain;
            }

            // The address keeps the users of different missing domains apart.
            wanted.Add(new(row.Name, domain is null ? row.Address : localPart, domain));
        }

        return [.. wanted];
    }

    private async Task<LoginNameResult[]> WriteAsync(
        Caller caller, List<ImportedLoginName> rows, WantedLoginName[] wanted, bool isDryRun, CancellationToken cancel)
    {
        if (isDryRun)
        {
            return await store.CheckAsync(wanted, cancel);
        }

        using var audit = caller.Audit("login-name.import", null, "logins").Set("rows", null, rows.Count)
            .Set("names", null, rows.Select(static row => $"{row.Name}: {row.Address}"));
        return await store.AddAsync(wanted, cancel);
    }
}
