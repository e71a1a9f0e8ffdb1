using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Access.SingleSignOn;
using MailCluster.Web.Hosting;
using Microsoft.AspNetCore.DataProtection;

namespace MailCluster.Web.Sessions;

/// <param name="Next">The page to show after the login.</param>
internal sealed record ProviderTrip(PendingLogin Login, string Next, DateTimeOffset Expires);

[JsonSerializable(typeof(ProviderTrip))]
internal sealed partial class ProviderTripJson : JsonSerializerContext;

/// <summary>
/// Keeps the state of a login in an encrypted cookie while the browser is at the provider, so that any node can finish
/// the login. The cookie goes only to that provider's redirect URI, and is deleted when it is used.
/// </summary>
internal sealed class ProviderTrips(ConsoleKeys keys, TimeProvider time)
{
    private const string CookieName = "mailcluster_provider";

    /// <summary>Keeps the cookie below 4,096 bytes.</summary>
    private const int NextLengthMax = 300;

    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(15);

    /// <summary>A proxy that terminates TLS may not pass the scheme on. Providers allow http only locally.</summary>
    public static string OriginOf(HttpRequest request) =>
        (!request.IsHttps && (request.Host.Host == "localhost"
            || (IPAddress.TryParse(request.Host.Host, out var address) && IPAddress.IsLoopback(address)))
            ? "http://" : "https://") + request.Host.ToUriComponent();

    public async Task KeepAsync(Visit visit, PendingLogin login, string? next)
    {
        var trip = new ProviderTrip(
            login, Urls.InsideConsole(next?.Length > NextLengthMax ? null : next), time.GetUtcNow() + Lifetime);
        var text = JsonSerializer.Serialize(trip, ProviderTripJson.Default.ProviderTrip);
        visit.Http.Response.Cookies.Append(
            CookieName, (await ProtectorAsync(visit)).Protect(text),
            OptionsOf(visit, ProviderLogins.PathOf(login), Lifetime));
    }

    /// <summary>Returns null unless this browser has begun the login that the request answers.</summary>
    public async Task<ProviderTrip?> TakeAsync(Visit visit)
    {
        try
        {
            var trip = visit.Http.Request.Cookies[CookieName] is not { } cookie ? null : JsonSerializer.Deserialize(
                (await ProtectorAsync(visit)).Unprotect(cookie), ProviderTripJson.Default.ProviderTrip);
            if (trip is null || trip.Expires < time.GetUtcNow() || trip.Login.Request.State != visit.Query("state")
                || ProviderLogins.PathOf(trip.Login) != visit.Path)
            {
                return null;
            }

            visit.Http.Response.Cookies.Delete(CookieName, OptionsOf(visit, visit.Path, null));
            return trip;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private static CookieOptions OptionsOf(Visit visit, string path, TimeSpan? lifetime) =>
        new(ConsoleSessions.CookieOptions(visit.Http)) { Path = Urls.Root + path, MaxAge = lifetime };

    private async Task<IDataProtector> ProtectorAsync(Visit visit) =>
        (await keys.GetAsync(visit.Http.RequestAborted)).Data.CreateProtector("provider login");
}
