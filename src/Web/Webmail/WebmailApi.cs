using System.Globalization;
using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Access.Webmail;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Webmail;

/// <summary>
/// Answers the requests of the shipped settings for Roundcube (docs/webmail.md). Webmail has no token, so each request
/// brings its own proof: a ticket, a password or an id that a login has returned.
/// </summary>
internal sealed class WebmailApi(
    WebmailSessions sessions, WebmailUsers users, WebmailOwners owners, UpgradeGate gate, PublicEndpoints endpoints,
    ConsoleSettings settings, ConsoleAssets assets, SystemMail mail)
{
    public const string Prefix = "/api/webmail/";

    /// <summary>Webmail treats this like the answer of a version that lacks these routes.</summary>
    private static readonly IResult Unsupported = Results.StatusCode(StatusCodes.Status501NotImplemented);

    private static readonly IResult Refused = Results.StatusCode(StatusCodes.Status401Unauthorized);

    public async Task InvokeAsync(Visit visit)
    {
        IResult result;
        try
        {
            // A node of the previous version would refuse the password of a session.
            result = await gate.IsOpenAsync(visit.Http.RequestAborted) ? await RouteAsync(visit) : Unsupported;
        }
        catch (Exception exception) when (exception is StoreUnavailableException or AskFailedException)
        {
            result = Explain(visit, ApiForm.Outage);
        }

        await result.ExecuteAsync(visit.Http);
    }

    private static IResult Explain(Visit visit, Refusal refusal) => refusal == WebmailUsers.Wrong
        ? Refused : (refusal with { Detail = visit.Language.Message(refusal.Detail) }).ToProblem();

    /// <summary>The id of an account begins with its number. A malformed one names no account.</summary>
    private static AccountId AccountOf(Visit visit)
    {
        var number = visit.Field("account").Split('-')[0];
        return new(long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : 0);
    }

    private Task<IResult> RouteAsync(Visit visit) => visit.Path[Prefix.Length..] switch
    {
        "host" => Task.FromResult(Results.Json(DescribeHost(visit), WebmailJson.Default.WebmailHost)),
        "ticket" => PostAsync(visit, RedeemAsync, "ticket", "verifier"),
        "login" => PostAsync(visit, LogInAsync, "user", "password"),
        "session" => PostAsync(visit, CheckAsync, "account", "password"),
        "logout" => PostAsync(visit, LogOutAsync, "account", "password"),
        "erased" => PostAsync(visit, ListErasedAsync, "users"),
        _ => Task.FromResult(Unsupported),
    };

    private static async Task<IResult> PostAsync(Visit visit, Func<Visit, Task<IResult>> answer, params string[] fields)
    {
        if (!await ApiForm.TryReadAsync(visit, fields))
        {
            var detail = $"Send a URL-encoded form by POST, with these fields: {string.Join(", ", fields)}.";
            return Refusal.Invalid("The request", detail).ToProblem();
        }

        return await answer(visit);
    }

    private WebmailHost DescribeHost(Visit visit)
    {
        var language = visit.Language;
        var texts = new WebmailTexts(
            language.Text("My account"), language.Text("Log in through the console"),
            language.Text("This login was used, has expired, or was begun in another browser."));
        var takesTickets = settings.WebmailUrl is not null;
        return new(
            endpoints.WebOrigin + Urls.Root, takesTickets, takesTickets && settings.IsWebmailLogin,
            settings.ProviderName, assets.UrlOf(ConsoleAssets.Logo), mail.Provider.SupportUrl, texts);
    }

    private async Task<IResult> RedeemAsync(Visit visit)
    {
        var credential = await sessions.RedeemAsync(
            visit.Field("ticket"), visit.Field("verifier"), visit.Http.RequestAborted);
        if (credential is null || await users.DescribeAsync(visit, credential.User) is not { } user)
        {
            return Refused;
        }

        return Results.Json(user with { Password = credential.Password }, WebmailJson.Default.WebmailUser);
    }

    private async Task<IResult> LogInAsync(Visit visit)
    {
        var user = await users.LogInAsync(visit, visit.Field("user").Trim(), visit.Field("password"));
        if (user.IsRefused)
        {
            return Explain(visit, user.Refusal);
        }

        return Results.Json(user.Value, WebmailJson.Default.WebmailUser);
    }

    /// <summary>Returns the user's address, because a session under a former one cannot reach the mailbox.</summary>
    private async Task<IResult> CheckAsync(Visit visit)
    {
        var cancel = visit.Http.RequestAborted;
        var account = AccountOf(visit);
        if (!await sessions.CheckAsync(account, visit.Field("password"), cancel))
        {
            return Refused;
        }

        var address = await users.FindAddressAsync(account, cancel);
        return address.IsRefused ? Refused : Results.Text(address.Value);
    }

    private async Task<IResult> LogOutAsync(Visit visit)
    {
        await sessions.LogOutAsync(AccountOf(visit), visit.Field("password"), CancellationToken.None);
        return Results.NoContent();
    }

    /// <summary>Takes "PERSON/ACCOUNT" for each user, with spaces between them, and returns the erased ones.</summary>
    private async Task<IResult> ListErasedAsync(Visit visit)
    {
        var asked = visit.Field("users").Split(' ').Select(static user => user.Split('/'))
            .Where(static ids => ids.Length == 2).Select(static ids => new WebmailIds(ids[0], ids[1]));
        var erased = await owners.ListErasedAsync(asked, visit.Http.RequestAborted);
        var names = Array.ConvertAll(erased, static ids => $"{ids.Person}/{ids.Account}");
        return Results.Json(names, WebmailJson.Default.StringArray);
    }
}
