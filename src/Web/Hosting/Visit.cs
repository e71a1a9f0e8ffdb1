using System.Net;
using MailCluster.Web.Sessions;
using Microsoft.AspNetCore.Antiforgery;

namespace MailCluster.Web.Hosting;

/// <summary>The state of one request, which the page, its components and the layout share.</summary>
internal sealed class Visit(HttpContext http, string path)
{
    public const string TokenField = "token";
    private const string ActionParameter = "do";

    private int _ids;
    private string? _token;

    public HttpContext Http => http;

    /// <summary>The path below the console's root, such as "/users".</summary>
    public string Path => path;

    public IPAddress Client => http.Connection.RemoteIpAddress is not { } address ? IPAddress.None
        : address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>Null if nobody is logged in.</summary>
    public ConsoleSession? Session { get; set; }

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
        return IsErrorShown ? refused.Refusal.Detail : null;
    }
}
