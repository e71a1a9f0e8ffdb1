using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Xml;
using System.Xml.Linq;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Http;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using Microsoft.AspNetCore.Http.Features;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>
/// Answers the requests by which mail clients find their settings and senders find a domain's MTA-STS policy. They need
/// no login. The answer is the same for a user and for an unknown name. Only an alias gets another login name,
/// and full names are given only if the host allows it.
/// </summary>
internal sealed class DiscoveryHandler(
    PublicEndpoints endpoints, HostedDomains domains, AccountDirectory accounts, TimeProvider time)
{
    private const string Autodiscover = "/autodiscover/autodiscover.xml";
    private const string Pointer = "/autodiscover/autodiscover.json";
    private const string MtaSts = "/.well-known/mta-sts.txt";
    private const string XmlType = "text/xml; charset=utf-8";
    private const string NotHosted = "This domain is not hosted here.";
    private const string NoAddress = "Give a mail address such as ann@example.org in the parameter \"emailaddress\".";

    /// <summary>An Autodiscover request has about 400 bytes.</summary>
    private const int RequestBytesMax = 64 * 1024;

    private static readonly PathString[] Paths =
    [
        "/mail/config-v1.1.xml", "/.well-known/autoconfig/mail/config-v1.1.xml", AppleProfile.Path, Autodiscover,
        MtaSts,
    ];

    public static WebArea Area { get; } = new(
        "discovery",
        static context => Paths.Contains(context.Request.Path) || context.Request.Path.StartsWithSegments(Pointer),
        static services => services.GetRequiredService<DiscoveryHandler>().InvokeAsync);

    private static IResult Text(int status, string text) =>
        Results.Text(Encoding.UTF8.GetBytes(text + "\n"), "text/plain; charset=utf-8", status);

    private static IResult Xml(XDocument document, string type = XmlType, int status = StatusCodes.Status200OK)
    {
        using var bytes = new MemoryStream();
        using (var writer = XmlWriter.Create(bytes, new() { Encoding = new UTF8Encoding(false), Indent = true }))
        {
            document.Save(writer);
        }

        return Results.Text(bytes.ToArray(), type, status);
    }

    private static IResult Json(int status, JsonObject body) =>
        Results.Text(body.ToJsonString(), "application/json", Encoding.UTF8, status);

    /// <summary>Returns the Host without the label, or null if it does not start with it.</summary>
    private static string? Below(string label, HttpRequest request) =>
        HostOf(request) is var host && host.StartsWith($"{label}.", StringComparison.Ordinal)
            ? host[(label.Length + 1)..] : null;

    /// <summary>Reads the header itself, because Request.Host converts A-labels.</summary>
    private static string HostOf(HttpRequest request) => DomainName.Fold(request.Headers.Host.ToString().Split(':')[0]);

    private async Task InvokeAsync(HttpContext context)
    {
        IResult result;
        try
        {
            result = await AnswerAsync(context.Request, context.RequestAborted);
        }
        catch (StoreUnavailableException)
        {
            context.Response.Headers.RetryAfter = "30";
            result = Text(StatusCodes.Status503ServiceUnavailable, "The database is unavailable. Try again later.");
        }

        await result.ExecuteAsync(context);
    }

    private async Task<IResult> AnswerAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        var isPost = request.Path == Autodiscover;
        if (isPost ? !HttpMethods.IsPost(request.Method)
            : !HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            var allowed = request.HttpContext.Response.Headers.Allow = isPost ? "POST" : "GET, HEAD";
            return Text(StatusCodes.Status405MethodNotAllowed, $"This address takes only {allowed}.");
        }

        return isPost ? await AutodiscoverAsync(request, cancellationToken)
            : request.Path.StartsWithSegments(Pointer) ? PointToAutodiscover(request)
            : request.Path == MtaSts ? await PolicyAsync(request, cancellationToken)
            : request.Path == AppleProfile.Path ? await ProfileAsync(request, cancellationToken)
            : await AutoconfigAsync(request, cancellationToken);
    }

    /// <summary>The address wins over the Host, because Thunderbird also asks the domain of the MX host.</summary>
    private async Task<IResult> AutoconfigAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        var given = request.Query["emailaddress"].ToString();
        if (given.Length == 0)
        {
            if (await DomainOfHostAsync(HostOf(request), cancellationToken) is not { } domain)
            {
                return Text(StatusCodes.Status404NotFound, $"{NotHosted} {NoAddress}");
            }

            var off = (await domains.FindAsync(domain, cancellationToken))?.Off ?? UserSwitches.None;
            return Xml(AutoconfigDocument.Of(domain, AutoconfigDocument.OwnAddress, endpoints.Without(off)));
        }

        if (ClientAddress.FromQuery(given) is not { } address)
        {
            return Text(StatusCodes.Status400BadRequest, NoAddress);
        }

        if (await domains.FindAsync(address.Domain, cancellationToken) is not { } settings)
        {
            return Text(StatusCodes.Status404NotFound, NotHosted);
        }

        var login = (await WithLoginAsync(address, cancellationToken)).Login;
        return Xml(AutoconfigDocument.Of(
            address.Domain, login == address.Address ? AutoconfigDocument.OwnAddress : login,
            endpoints.Without(settings.Off)));
    }

    /// <summary>Returns the hosted domain or the provider's domain that a Host belongs to, or null.</summary>
    private async Task<string?> DomainOfHostAsync(string host, CancellationToken cancellationToken)
    {
        string[] candidates = host.Split('.', 2) is ["autoconfig" or "autodiscover" or "mail", var parent]
            ? [parent, host] : [host];
        foreach (var candidate in candidates)
        {
            if (endpoints.IsProviders(candidate) || await domains.FindAsync(candidate, cancellationToken) is not null)
            {
                return candidate;
            }
        }

        return null;
    }

    /// <summary>
    /// Aliases and tagged addresses cannot log in. A tag is removed from unknown names too, so that the answer does not
    /// show whether a user exists.
    /// </summary>
    private async Task<ClientAddress> WithLoginAsync(ClientAddress address, CancellationToken cancellationToken)
    {
        var text = address.Address;
        if (!endpoints.ResolvesAliases || await accounts.FindLoginAsync(text, cancellationToken) is not null)
        {
            return address;
        }

        var at = text.LastIndexOf('@');
        var untagged = text[0] != '"' && text.IndexOf('+', 0, at) is > 0 and var tag ? text[..tag] + text[at..] : text;
        return address with
        {
            Login = await accounts.FindOwnerAsync(text, cancellationToken) is { Suspended: false } owner
                && owner.Id != (await accounts.FindLoginAsync(untagged, cancellationToken))?.Id
                && ClientAddress.Parse(owner.Address) is { } login ? login.Address : untagged,
        };
    }

    private async Task<ClientAddress> WithNameAsync(ClientAddress address, CancellationToken cancellationToken)
    {
        address = await WithLoginAsync(address, cancellationToken);
        return endpoints.ShowsNames && address.Name is null
            && await accounts.FindLoginAsync(address.Login, cancellationToken) is { Suspended: false } user
            && !user.IsHidden ? address with { Name = user.DisplayName } : address;
    }

    private async Task<IResult> ProfileAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        if (ClientAddress.FromQuery(request.Query["emailaddress"]) is not { } address)
        {
            return Text(StatusCodes.Status400BadRequest, NoAddress);
        }

        if (await domains.FindAsync(address.Domain, cancellationToken) is not { } settings)
        {
            return Text(StatusCodes.Status404NotFound, NotHosted);
        }

        // The link in the console carries the user's name and switches, so that they need not be public.
        address = address with { Name = PersonName.Clean(request.Query["name"]) };
        var hasOwn = int.TryParse(request.Query["off"], CultureInfo.InvariantCulture, out var own);
        var offered = endpoints.Without(hasOwn ? (UserSwitches)own : settings.Off);
        if (AppleProfile.Of(await WithNameAsync(address, cancellationToken), offered) is not { } profile)
        {
            return Text(StatusCodes.Status404NotFound, "Reading or submitting mail is not offered here.");
        }

        request.HttpContext.Response.Headers.ContentDisposition =
            $"attachment; filename=\"{address.Domain}.mobileconfig\"";
        return Xml(profile, "application/x-apple-aspen-config");
    }

    private async Task<IResult> PolicyAsync(HttpRequest request, CancellationToken cancellationToken) =>
        Below("mta-sts", request) is { } domain && await domains.FindAsync(domain, cancellationToken) is { } settings
            ? Results.Text(endpoints.StsPolicyOf(settings.MtaStsMode).Text, "text/plain", Encoding.UTF8)
            : Text(StatusCodes.Status404NotFound, "The Host must be \"mta-sts.\" followed by a hosted domain.");

    /// <summary>Like Exchange, it reports an error in a readable request with the status 200.</summary>
    private async Task<IResult> AutodiscoverAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        IResult Error(int code, string message, int status = StatusCodes.Status200OK) =>
            Xml(AutodiscoverDocument.Error(code, message, time.GetUtcNow()), XmlType, status);

        request.HttpContext.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize =
            RequestBytesMax;
        AutodiscoverRequest? asked;
        try
        {
            asked = await AutodiscoverDocument.ReadAsync(request.Body);
        }
        catch (BadHttpRequestException bad)
        {
            return Error(AutodiscoverDocument.InvalidRequest, bad.Message, bad.StatusCode);
        }

        return asked is null
                ? Error(
                    AutodiscoverDocument.InvalidRequest, "The request must be well-formed XML without a DTD.",
                    StatusCodes.Status400BadRequest)
            : ClientAddress.Parse(asked.Address) is not { } address
                ? Error(AutodiscoverDocument.InvalidRequest, "EMailAddress must contain a mail address.")
            : !AutodiscoverDocument.Supports(asked.ResponseSchema)
                ? Error(AutodiscoverDocument.UnknownSchema, "This server offers IMAP, POP3 and SMTP only.")
            : await domains.FindAsync(address.Domain, cancellationToken) is not { } settings
                ? Error(AutodiscoverDocument.UnknownAddress, NotHosted)
            : Xml(AutodiscoverDocument.Settings(
                await WithNameAsync(address, cancellationToken), endpoints.Without(settings.Off).Servers));
    }

    /// <summary>The answer does not depend on the address, which is either in the query or in the path.</summary>
    private IResult PointToAutodiscover(HttpRequest request) =>
        "AutodiscoverV1".Equals(request.Query["Protocol"], StringComparison.OrdinalIgnoreCase)
            ? Json(
                StatusCodes.Status200OK,
                new() { ["Protocol"] = "AutodiscoverV1", ["Url"] = endpoints.WebOrigin + Autodiscover })
            : Json(
                StatusCodes.Status400BadRequest,
                new()
                {
                    ["ErrorCode"] = "InvalidProtocol",
                    ["ErrorMessage"] = "The only supported value of Protocol is AutodiscoverV1.",
                });
}
