using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

internal static class UserEndpoints
{
    private const string Tag = "Users";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/domains/{domain}/users", ListAsync).WithTags(Tag).WithName("listUsers")
            .WithSummary("The users of a domain, by name").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/users", AddAsync).WithTags(Tag).WithName("addUser").WithSummary("Adds a user with a mailbox")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
        admin.MapGet("/users/{address}", FindAsync).WithTags(Tag).WithName("getUser").WithSummary("One user")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPut("/users/{address}/password", SetPasswordAsync).WithTags(Tag).WithName("setPassword")
            .WithSummary("Sets a password").WithDescription("The old one is refused from now on; open sessions run on.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPut("/users/{address}/suspension", SuspendAsync).WithTags(Tag).WithName("suspendUser")
            .WithSummary("Suspends a user, or undoes it")
                .WithDescription("A suspended user cannot log in; the mailbox keeps its mail.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapDelete("/users/{address}", RemoveAsync).WithTags(Tag).WithName("removeUser")
            .WithSummary("Removes a user with the mailbox and all its mail")
            .WithDescription(
                "It can be brought back for a while (Quota.KeepRemovedUsers), unless \"forGood\" is true; sessions that are "
                    + "open run on. Its mail is not forwarded any more.")
                .ProducesProblem(StatusCodes.Status404NotFound)
            .ProducesProblem(StatusCodes.Status409Conflict);
    }

    /// <summary>Null: there is no such user.</summary>
    public static async ValueTask<AccountRecord?> FindAccountAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken) =>
        MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
            ? await directory.FindAccountAsync(localPart, domain, cancellationToken) : null;

    private static async Task<Results<Ok<Page<UserView>>, ProblemHttpResult>> ListAsync(
        string domain, [AsParameters] PageRequest page, IDirectoryStore directory, CancellationToken cancellationToken)
    {
        if (page.Fault is { } fault)
        {
            return fault;
        }

        if (await directory.FindDomainAsync(domain, cancellationToken) is null)
        {
            return AdminProblem.NotFound("domain", domain);
        }

        var rows = await directory.ListAccountsAsync(domain, page.After, page.Asked, cancellationToken);
        return TypedResults.Ok(page.Of(rows, View, row => row.LocalPart));
    }

    private static async Task<Results<Created<UserView>, ProblemHttpResult>> AddAsync(
        NewUser user, IDirectoryStore directory, IPasswordStore store, AccountOptions passwords,
        CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(user.Address, out var localPart, out var domain, out var fault))
        {
            return AdminProblem.Invalid("The address", fault);
        }

        if (MailAddressText.PatternFault(localPart, mayBeCatchAll: false) is { } pattern)
        {
            return AdminProblem.Invalid("The address", pattern);
        }

        if (Read(user.Password, user.Hash, out var unusable) is not { } password)
        {
            return unusable!;
        }

        if (await directory.FindDomainAsync(domain, cancellationToken) is null)
        {
            return AdminProblem.NotFound("domain", domain);
        }

        if (await directory.FindAliasAsync(localPart, domain, cancellationToken) is not null)
        {
            return AdminProblem.Of(
                StatusCodes.Status409Conflict, "The address is an alias", $"Remove the alias {user.Address} first.");
        }

        if (!await MakeAsync(
            localPart, domain, password, directory, store, passwords.Iterations, cancellationToken))
        {
            return await directory.FindAccountAsync(localPart, domain, cancellationToken) is null
                ? AdminProblem.Of(
                    StatusCodes.Status409Conflict, "The tenant has no user left",
                    $"The tenant of {domain} has as many users as it may have.")
                : AdminProblem.Of(
                    StatusCodes.Status409Conflict, "The user exists", $"There is a user {user.Address} already.");
        }

        var added = await directory.FindAccountAsync(localPart, domain, cancellationToken);
        return added is null
            ? AdminProblem.NotFound("user", user.Address)
            : TypedResults.Created(AdminEndpoints.PathOf("users", added.Address), View(added));
    }

    private static async Task<Results<Ok<UserView>, ProblemHttpResult>> FindAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken) =>
        await FindAccountAsync(address, directory, cancellationToken) is { } found
            ? TypedResults.Ok(View(found))
            : AdminProblem.NotFound("user", address);

    /// <summary>In one commit; false: the user exists.</summary>
    private static async Task<bool> MakeAsync(
        string localPart, string domain, ForeignPassword password, IDirectoryStore directory, IPasswordStore store,
        int iterations, CancellationToken cancellationToken)
    {
        if (password is ForeignPassword.Hash hash)
        {
            var user = new ImportedUser(0, localPart, domain, null, hash.Value.Text);
            return (await store.ImportAsync(new DirectoryImport(null, [user], []), cancellationToken)).Faults.IsEmpty;
        }

        var keys = KeysOf(password, null, iterations);
        return await directory.AddAccountsAsync(domain, [(localPart, keys)], cancellationToken) > 0;
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> SetPasswordAsync(
        string address, NewPassword given, IDirectoryStore directory, IPasswordStore store, AccountOptions passwords,
        CancellationToken cancellationToken)
    {
        if (Read(given.Password, given.Hash, out var unusable) is not { } password)
        {
            return unusable!;
        }

        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
            || await directory.FindAccountAsync(localPart, domain, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        var change = password is ForeignPassword.Hash hash
            ? await store.SetForeignHashAsync(account, hash.Value.Text, cancellationToken)
            : await directory.SetKeysAsync(
                localPart, domain, KeysOf(password, account, passwords.Iterations), cancellationToken);
        return AdminProblem.From(
            change, "user", address,
            "Keys of another server do not go with the app passwords of this user: revoke those first, or set the password itself.")
            is { } problem
            ? problem
            : TypedResults.NoContent();
    }

    private static ScramKeys KeysOf(ForeignPassword password, AccountRecord? account, int iterations) =>
        password is ForeignPassword.Keys keys ? keys.Value
            : PasswordHasher.HashFor(account, ((ForeignPassword.Clear)password).Password, iterations);

    /// <summary>Null with the answer that says why not.</summary>
    private static ForeignPassword? Read(string? password, string? hash, out ProblemHttpResult? unusable)
    {
        unusable = null;
        if (password is null == hash is null)
        {
            unusable = AdminProblem.Invalid("The request", "it has either a password or a hash");
            return null;
        }

        if (hash is null)
        {
            unusable = PasswordText.TryPrepare(password!, out _) ? null : BadPassword();
            return unusable is null ? new ForeignPassword.Clear(password!) : null;
        }

        var read = ForeignPassword.Parse(hash, out var fault);
        unusable = read is null ? AdminProblem.Invalid("The hash", fault) : null;
        return read;
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> SuspendAsync(
        string address, Suspension suspension, IDirectoryStore directory, CancellationToken cancellationToken) =>
        MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
            ? Answer(
                await directory.SetSuspendedAsync(localPart, domain, suspension.Suspended, cancellationToken), address)
            : AdminProblem.NotFound("user", address);

    private static async Task<Results<NoContent, ProblemHttpResult>> RemoveAsync(
        string address, bool? forGood, IDirectoryStore directory, IRemovedStore removed,
        CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            return AdminProblem.NotFound("user", address);
        }

        var forwarding = await directory.FindAccountAsync(localPart, domain, cancellationToken) is { } account
            ? await ForwardingEndpoints.FindAliasAsync(account, directory, cancellationToken) : null;
        var change = await directory.RemoveAccountAsync(localPart, domain, cancellationToken);
        if (change == DirectoryChange.Done && forwarding is not null)
        {
            // It would lead on to where the user wanted it, and keep the user from being restored.
            _ = await directory.RemoveAliasAsync(forwarding.LocalPart, forwarding.DomainName, cancellationToken);
        }

        if (forGood == true && await directory.FindDomainAsync(domain, cancellationToken) is { } found
            && change is DirectoryChange.Done or DirectoryChange.NotFound)
        {
            // One who was removed before goes for good as well.
            var erased = await removed.EraseAccountsAsync(localPart, found.Name, cancellationToken);
            change = erased > 0 ? DirectoryChange.Done : change;
        }

        return Answer(change, address);
    }

    private static Results<NoContent, ProblemHttpResult> Answer(DirectoryChange change, string address) =>
        AdminProblem.From(change, "user", address, $"{address} stays as long as its domain does (RFC 5321 §4.5.1).")
            is { } problem
            ? problem
            : TypedResults.NoContent();

    private static ProblemHttpResult BadPassword() => AdminProblem.Invalid(
        "The password", $"1 to {PasswordText.LengthMax} characters, no control characters");

    private static UserView View(AccountRecord row) =>
        new(
            row.Address, row.HasPassword, row.Suspended, row.Id.Value,
            row.ForeignHash is { } hash
                ? (ForeignPassword.Parse(hash, out _) as ForeignPassword.Hash)?.Value.Scheme : null,
            row.AppPasswords.Length);
}
