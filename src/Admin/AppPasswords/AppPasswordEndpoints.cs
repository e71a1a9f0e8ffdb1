using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Passwords for one device each, which can be revoked without the others.</summary>
internal static class AppPasswordEndpoints
{
    private const string Tag = "Users";

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/users/{address}/app-passwords", ListAsync).WithTags(Tag).WithName("listAppPasswords")
            .WithSummary("The app passwords of a user").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/users/{address}/app-passwords", AddAsync).WithTags(Tag).WithName("addAppPassword")
            .WithSummary("Makes a password for one device")
            .WithDescription("It works wherever the user's own does: for SMTP and POP3, by every mechanism.")
            .ProducesProblem(StatusCodes.Status404NotFound).ProducesProblem(StatusCodes.Status409Conflict);
        admin.MapDelete("/users/{address}/app-passwords/{name}", RevokeAsync).WithTags(Tag)
            .WithName("revokeAppPassword").WithSummary("Revokes the password of one device")
            .WithDescription("It is refused from now on; open sessions run on.")
            .ProducesProblem(StatusCodes.Status404NotFound);
    }

    private static async Task<Results<Ok<Page<AppPasswordView>>, ProblemHttpResult>> ListAsync(
        string address, IDirectoryStore directory, CancellationToken cancellationToken) =>
        await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is { } account
            ? TypedResults.Ok(new Page<AppPasswordView>(
                [.. account.AppPasswords.Select(one => new AppPasswordView(one.Name, one.Created, one.LastUsed))],
                null))
            : AdminProblem.NotFound("user", address);

    private static async Task<Results<Created<MadeAppPassword>, ProblemHttpResult>> AddAsync(
        string address, NewAppPassword wanted, IDirectoryStore directory, IPasswordStore passwords,
        AccountOptions options, TimeProvider time, CancellationToken cancellationToken)
    {
        var name = wanted.Name.Trim();
        if (name.Length is 0 or > AppPassword.NameLengthMax || PasswordText.HasControl(name))
        {
            return AdminProblem.Invalid(
                "The name", $"1 to {AppPassword.NameLengthMax} characters, no control characters");
        }

        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        if (account.AppPasswords.Length >= AppPassword.CountMax)
        {
            return AdminProblem.Of(
                StatusCodes.Status409Conflict, "Too many app passwords",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{account.Address} has {AppPassword.CountMax}; revoke one that is not used any more."));
        }

        var password = GeneratedPassword.Make();
        var keys = account.Keys is { } own
            ? ScramSha256.Derive(password, own.Salt.AsSpan(), own.Iterations)
            : PasswordHasher.HashFor(account, password, options.Iterations);
        var change = await passwords.AddAppPasswordAsync(
            account, new AppPassword(0, name, keys, time.GetUtcNow(), null), cancellationToken);
        return change switch
        {
            DirectoryChange.Done => TypedResults.Created(
                AdminEndpoints.PathOf("users", $"{account.Address}/app-passwords"),
                new MadeAppPassword(name, password)),
            DirectoryChange.AlreadyExists => AdminProblem.Of(
                StatusCodes.Status409Conflict, "The name is taken", $"{account.Address} has an app password {name}."),
            _ => AdminProblem.Of(
                StatusCodes.Status409Conflict, "The user has just been changed", "Try again."),
        };
    }

    private static async Task<Results<NoContent, ProblemHttpResult>> RevokeAsync(
        string address, string name, HttpRequest request, IDirectoryStore directory, IPasswordStore passwords,
        CancellationToken cancellationToken)
    {
        name = PathName.Of(request);
        if (await UserEndpoints.FindAccountAsync(address, directory, cancellationToken) is not { } account)
        {
            return AdminProblem.NotFound("user", address);
        }

        var change = await passwords.RemoveAppPasswordAsync(account, name, cancellationToken);
        return change == DirectoryChange.Done
            ? TypedResults.NoContent() : AdminProblem.NotFound("app password", name);
    }
}
