using System.Collections.Immutable;
using System.ComponentModel;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

public sealed record ForwardingView(
    [property: Description("Who gets the user's mail; empty: it is not forwarded")] IReadOnlyList<string> Targets,
    [property: Description("The user's own mailbox gets it too")] bool KeepsCopy,
    [property: Description("Targets that mail does not arrive at")] IReadOnlyList<string>? Warnings = null);

public sealed record NewForwarding(
    IReadOnlyList<string> Targets,
    [property: Description("The user's own mailbox gets it too")] bool KeepsCopy = false,
    [property: Description("An alias of the user's address that leads elsewhere goes; otherwise it is a conflict")]
    bool Replaces = false);

/// <summary>
/// Forwards the mail of a user: an alias of the user's own address, which goes before the mailbox; when it names itself
/// it means that mailbox (<see cref="AccountDirectory"/>).
/// </summary>
internal static class ForwardingEndpoints
{
    private const string Tag = "Users";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/users/{address}/forwarding", FindAsync).WithTags(Tag).WithName("getForwarding")
            .WithSummary("Where mail of a user is forwarded to").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPut("/users/{address}/forwarding", SetAsync).WithTags(Tag).WithName("setForwarding")
            .WithSummary("Forwards mail of a user").WithDescription("It is an alias of the user's own address.")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
        admin.MapDelete("/users/{address}/forwarding", RemoveAsync).WithTags(Tag).WithName("removeForwarding")
            .WithSummary("Ends the forwarding of a user's mail").ProducesProblem(StatusCodes.Status404NotFound);
    }

    /// <summary>The alias of the user's own name; null: mail is not forwarded.</summary>
    public static async ValueTask<AliasRecord?> FindAliasAsync(
        AccountRecord account, IDirectoryStore directory, CancellationToken cancellationToken) =>
        await directory.FindAliasAsync(account.LocalPart, account.DomainName, cancellationToken) is { } alias
        && alias.Domain == account.Domain ? alias : null;

    private static async Task<Results<Ok<ForwardingView>, ProblemHttpResult>> FindAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken)
    {
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        var alias = await FindAliasAsync(account, directory, cancellationToken);
        return TypedResults.Ok(alias is null ? new ForwardingView([], true) : View(account, alias.Targets));
    }

    private static async Task<Results<Ok<ForwardingView>, ProblemHttpResult>> SetAsync(
        string address, NewForwarding wanted, IDirectoryStore directory, IPasswordStore users,
        AccountDirectory accounts, OutboundOptions outbound, CancellationToken cancellationToken)
    {
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        if (FaultOf(account, wanted) is { } fault)
        {
            return fault;
        }

        var keepsCopy = wanted.KeepsCopy || wanted.Targets.Any(target => IsOwn(account, target));
        ImmutableArray<string> targets =
        [
            .. keepsCopy ? (string[])[account.Address] : [],
            .. wanted.Targets.Where(target => !IsOwn(account, target)).Distinct(StringComparer.OrdinalIgnoreCase),
        ];
        var alias = await FindAliasAsync(account, directory, cancellationToken);
        if (alias is null || !alias.Targets.ToHashSet(StringComparer.OrdinalIgnoreCase).SetEquals(targets))
        {
            if (alias is not null && !wanted.Replaces)
            {
                return AdminProblem.Of(
                    StatusCodes.Status409Conflict, "The address has an alias already",
                    $"{account.Address} leads to {string.Join(", ", alias.Targets)}. Say that it is to be replaced, or remove it first.");
            }

            // Until the new one is there, mail goes into the user's own mailbox.
            if (alias is not null)
            {
                _ = await directory.RemoveAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
            }

            // Only an import gives an alias the name of a user.
            var added = new ImportedAlias(0, account.LocalPart, account.DomainName, targets);
            var result = await users.ImportAsync(new DirectoryImport(null, [], [added]), cancellationToken);
            if (!result.Faults.IsEmpty)
            {
                return AdminProblem.Of(
                    StatusCodes.Status409Conflict, "The change does not fit", result.Faults[0].Reason);
            }
        }

        return TypedResults.Ok(View(account, targets) with
        {
            Warnings = await AliasEndpoints.WarningsAsync(
                [.. targets.Where(target => !IsOwn(account, target))], accounts, outbound, cancellationToken),
        });
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> RemoveAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken)
    {
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        if (await FindAliasAsync(account, directory, cancellationToken) is not null)
        {
            _ = await directory.RemoveAliasAsync(account.LocalPart, account.DomainName, cancellationToken);
        }

        return TypedResults.NoContent();
    }

    private static ProblemHttpResult? FaultOf(AccountRecord account, NewForwarding wanted)
    {
        if (wanted.Targets.Count > AliasEndpoints.TargetsMax || wanted.Targets.All(target => IsOwn(account, target)))
        {
            return AdminProblem.Invalid(
                "The list of targets", $"1 to {AliasEndpoints.TargetsMax} addresses, not only the user's own");
        }

        foreach (var target in wanted.Targets)
        {
            if (!MailAddressText.TrySplit(target, out var localPart, out _, out var fault)
                || (fault = MailAddressText.PatternFault(localPart, mayBeCatchAll: false) ?? "").Length > 0)
            {
                return AdminProblem.Invalid($"The target {target}", fault);
            }
        }

        return null;
    }

    private static ForwardingView View(AccountRecord account, ImmutableArray<string> targets) => new(
        [.. targets.Where(target => !IsOwn(account, target))], targets.Any(target => IsOwn(account, target)));

    /// <summary>In either form of the domain.</summary>
    private static bool IsOwn(AccountRecord account, string address)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && address[..at].Equals(account.LocalPart, StringComparison.OrdinalIgnoreCase)
            && DomainName.ToAscii(address[(at + 1)..]) == DomainName.ToAscii(account.DomainName);
    }
}
