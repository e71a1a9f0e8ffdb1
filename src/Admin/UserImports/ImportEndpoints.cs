using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Frontend.Admin;

/// <summary>Users and aliases of another server, all or none.</summary>
internal static class ImportEndpoints
{
    /// <summary>Of one request: its commit holds up others for less than a second.</summary>
    public const int RowsMax = 20_000;

    private const int RequestOctetsMax = 32 * 1024 * 1024;

    /// <summary>Passwords in clear text take a millisecond each; the command line sends keys.</summary>
    private const int ClearMax = 1000;

    public static void Map(RouteGroupBuilder admin) =>
        admin.MapPost("/imports", ReadAsync).WithTags("Users").WithName("importUsers")
            .WithSummary("Adds users and aliases of another server, all or none")
            .WithDescription(string.Create(
                CultureInfo.InvariantCulture,
                $"At most {RowsMax} rows, of which {ClearMax} with a {{PLAIN}} password. Domains that are new are made. The answer names what is wrong by line; then nothing was written."))
            .Accepts<NewImport>("application/json")
            .WithMetadata(new RequestSizeLimitAttribute(RequestOctetsMax));

    private static async Task<Results<Ok<ImportView>, ProblemHttpResult>> ReadAsync(
        HttpRequest request, IPasswordStore store, AccountDirectory directory, AccountOptions passwords,
        OutboundOptions outbound, CancellationToken cancellationToken)
    {
        // No parameter: it may be large, and is read only once the token has been looked at.
        NewImport? import;
        try
        {
            import = request.HasJsonContentType()
                ? await request.ReadFromJsonAsync<NewImport>(cancellationToken) : null;
        }
        catch (JsonException fault)
        {
            return AdminProblem.Invalid("The request", fault.Message);
        }

        return import is null ? AdminProblem.Invalid("The request", "it has no JSON object")
            : await ImportAsync(import, store, directory, passwords, outbound, cancellationToken);
    }

    private static async Task<Results<Ok<ImportView>, ProblemHttpResult>> ImportAsync(
        NewImport import, IPasswordStore store, AccountDirectory directory, AccountOptions passwords,
        OutboundOptions outbound, CancellationToken cancellationToken)
    {
        if (import.Users.Count + import.Aliases.Count > RowsMax)
        {
            return AdminProblem.Invalid("The import", string.Create(
                CultureInfo.InvariantCulture, $"at most {RowsMax} rows at a time; send it in parts"));
        }

        if (import.Tenant is { } tenant && TenantEndpoints.FaultOf(tenant) is { } named)
        {
            return named;
        }

        var faults = new List<ImportNote>();
        var users = Users(import.Users, passwords.Iterations, faults);
        var aliases = Aliases(import.Aliases, faults);
        var result = await store.ImportAsync(
            new DirectoryImport(import.Tenant, users, aliases)
            {
                KeepsExisting = import.KeepsExisting,
                IsDryRun = import.DryRun || faults.Count > 0,
            },
            cancellationToken);
        faults.AddRange(result.Faults.Select(fault => new ImportNote(fault.Line, fault.Reason)));
        return TypedResults.Ok(new ImportView(
            result.Domains, result.Users, result.Aliases, result.Kept, [.. faults.OrderBy(fault => fault.Line)],
            await WarningsAsync(users, aliases, directory, outbound, cancellationToken)));
    }

    private static ImmutableArray<ImportedUser> Users(
        IReadOnlyList<ImportedUserRow> rows, int iterations, List<ImportNote> faults)
    {
        var users = ImmutableArray.CreateBuilder<ImportedUser>(rows.Count);
        var clear = 0;
        foreach (var row in rows)
        {
            if (!MailAddressText.TrySplit(row.Address, out var localPart, out var domain, out var fault)
                || (fault = MailAddressText.PatternFault(localPart, mayBeCatchAll: false) ?? "").Length > 0)
            {
                faults.Add(new ImportNote(row.Line, $"the address {row.Address}: {fault}"));
                continue;
            }

            var password = row.Password is { Length: > 0 } text ? ForeignPassword.Parse(text, out fault) : null;
            if (fault.Length > 0)
            {
                faults.Add(new ImportNote(row.Line, $"the password of {row.Address}: {fault}"));
                continue;
            }

            if (password is ForeignPassword.Clear && ++clear > ClearMax)
            {
                faults.Add(new ImportNote(row.Line, string.Create(
                    CultureInfo.InvariantCulture, $"more than {ClearMax} passwords in clear text; send keys")));
                break;
            }

            users.Add(new ImportedUser(
                row.Line, localPart, domain,
                password switch
                {
                    ForeignPassword.Clear given => PasswordHasher.Hash(given.Password, iterations),
                    ForeignPassword.Keys given => given.Value,
                    _ => null,
                },
                (password as ForeignPassword.Hash)?.Value.Text, row.Suspended));
        }

        return users.ToImmutable();
    }

    private static ImmutableArray<ImportedAlias> Aliases(
        IReadOnlyList<ImportedAliasRow> rows, List<ImportNote> faults)
    {
        var aliases = ImmutableArray.CreateBuilder<ImportedAlias>(rows.Count);
        foreach (var row in rows)
        {
            if (AliasEndpoints.FaultOf(row.Address, row.Targets) is { } fault)
            {
                faults.Add(new ImportNote(row.Line, fault));
            }
            else
            {
                var at = row.Address.LastIndexOf('@');
                aliases.Add(new ImportedAlias(
                    row.Line, row.Address[..at], row.Address[(at + 1)..],
                    [.. row.Targets.Distinct(StringComparer.OrdinalIgnoreCase)]));
            }
        }

        return aliases.ToImmutable();
    }

    /// <summary>Targets that are neither here nor in the import.</summary>
    private static async Task<List<ImportNote>> WarningsAsync(
        ImmutableArray<ImportedUser> users, ImmutableArray<ImportedAlias> aliases, AccountDirectory directory,
        OutboundOptions outbound, CancellationToken cancellationToken)
    {
        var coming = users.Select(user => (user.LocalPart, user.Domain))
            .Concat(aliases.Select(alias => (alias.LocalPart, alias.Domain)))
            .Concat(users.Select(user => user.Domain).Concat(aliases.Select(alias => alias.Domain)).Distinct()
                .Select(domain => (LocalPart: AddressName.Postmaster, Domain: domain)))
            .Select(name => DomainName.FoldAddress($"{name.LocalPart}@{name.Domain}")).ToHashSet();
        var warnings = new List<ImportNote>();
        foreach (var alias in aliases)
        {
            foreach (var target in alias.Targets)
            {
                var folded = DomainName.FoldAddress(target);
                if (!coming.Contains(folded)
                    && !coming.Contains(AliasRecord.CatchAll + folded[folded.LastIndexOf('@')..])
                    && await AliasTargets.FaultOfAsync(target, directory, outbound, cancellationToken) is { } fault)
                {
                    warnings.Add(new ImportNote(alias.Line, $"the alias {alias.LocalPart}@{alias.Domain}: {fault}"));
                }
            }
        }

        return warnings;
    }
}
