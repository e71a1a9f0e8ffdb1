using System.Net;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Shared.Translations;
using MailCluster.Web.Sessions;
using Microsoft.AspNetCore.Antiforgery;

namespace MailCluster.Web.Hosting;

/// <summary>The state of one request, which the page, its components and the layout share.</summary>
internal sealed class Visit(HttpContext http, string path, LanguageCatalog languages)
{
    public const string TokenField = "token";
    private const string ActionParameter = "do";
    private const int BrowserLanguagesMax = 20;

    private int _ids;
    private string? _token;
    private Language? _language;

    public HttpContext Http => http;

    /// <summary>The path below the console's root, such as "/users".</summary>
    public string Path => path;

    public IPAddress Client => http.Connection.RemoteIpAddress is not { } address ? IPAddress.None
        : address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The protocol under which a failed login is logged.</summary>
    public string Protocol { get; set; } = "console";

    public Requester Requester => new(Client, [.. BrowserLanguages()]);

    /// <summary>Null if nobody is logged in.</summary>
    public ConsoleSession? Session
    {
        get;
        set => (field, _language) = (value, null);
    }

    /// <summary>The language of the response. Administrators get English once they have logged in.</summary>
    public Language Language => _language ??= Session is { Stage: LoginStage.Complete, Caller.Account: null }
        ? Language.English : Choose(Session?.Login.Languages.Own, Session?.Login.Languages.Tenant);

    public LoginStage Stage => Session?.Stage ?? LoginStage.Anonymous;

    /// <summary>True if a mailbox user asks for the page of another mailbox. It only shapes the page.</summary>
    public bool IsAsMember => Session?.Caller is { Account: not null } caller && Query("address") is { } address
        && !address.Equals(caller.Name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Null until the keys have been read from the store.</summary>
    public IAntiforgery? Antiforgery { get; set; }

    public string? Token => _token ??= Antiforgery?.GetAndStoreTokens(http).RequestToken;

    /// <summary>The name of the form that was sent, or null for a GET request.</summary>
    public string? Action => HttpMethods.IsPost(http.Request.Method) ? Query(ActionParameter) ?? "" : null;

    /// <summary>The method that receives the form.</summary>
    public PageAction? Receiver { get; set; }

    public IFormCollection Form { get; set; } = FormCollection.Empty;

    public PageResult? Outcome { get; set; }

    /// <summary>True once a field has shown the refusal. Otherwise the layout shows it above the page.</summary>
    public bool IsErrorShown { get; private set; }

    public string Title { get; set; } = "";

    /// <summary>The URL of this page, with its query.</summary>
    public string Url => UrlWith(ActionParameter, null);

    /// <summary>Returns a query parameter without surrounding spaces, or null if it is missing or empty.</summary>
    public string? Query(string name) =>
        http.Request.Query[name].FirstOrDefault()?.Trim() is { Length: > 0 } value ? value : null;

    /// <summary>Returns a form field as it was typed, or an empty string.</summary>
    public string Field(string name) => Form[name].FirstOrDefault() ?? "";

    public string UrlWith(string name, string? value) => Urls.To(
        path,
        http.Request.Query.Keys.Where(key => key != name && key != ActionParameter)
            .Select(key => (key, Query(key))).Append((name, value)));

    /// <summary>Answers in the language of a user who has not logged in, or who has just chosen another.</summary>
    public void UseLanguage(string? own, string? tenant) => _language = Choose(own, tenant);

    public string ActionUrl(string action) => UrlWith(ActionParameter, action);

    /// <summary>Returns an element id that is unique on the page.</summary>
    public string NextId(string kind) => FormattableString.Invariant($"{kind}-{++_ids}");

    public bool WasRefused(string? action) => action is not null && action == Action && Outcome is PageResult.Refused;

    /// <summary>
    /// Returns the error that belongs beside a field, if there is one and no other field has taken it.
    /// </summary>
    /// <param name="about">See the About parameter of the Field component.</param>
    public string? TakeError(string? action, string field, string about)
    {
        if (IsErrorShown || !WasRefused(action) || Outcome is not PageResult.Refused refused)
        {
            return null;
        }

        IsErrorShown = refused.Field is not null ? refused.Field == field
            : about.Split(',', StringSplitOptions.RemoveEmptyEntries).Append(field)
                .Any(word => refused.Refusal.Title.Contains(word, StringComparison.OrdinalIgnoreCase));
        return IsErrorShown ? Language.Message(refused.Refusal.Detail) : null;
    }

    private Language Choose(string? own, string? tenant) => languages.Choose([own, .. BrowserLanguages(), tenant]);

    private IEnumerable<string?> BrowserLanguages() =>
        http.Request.GetTypedHeaders().AcceptLanguage.Take(BrowserLanguagesMax)
            .Where(static wanted => wanted.Quality is not 0).OrderByDescending(static wanted => wanted.Quality ?? 1)
            .Select(static wanted => wanted.Value.Value);
}
