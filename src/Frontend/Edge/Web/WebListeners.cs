using System.Net.Security;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Options;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace MailCluster.Frontend.Edge.Web;

/// <summary>
/// Adds the listeners of Web.Bindings to the node's Kestrel. Kestrel's default limits apply: 30 seconds and 32 KiB for
/// the request headers, and at least 240 bytes a second for bodies in both directions.
/// </summary>
internal static class WebListeners
{
    /// <summary>The same as Kestrel's limit for a handshake.</summary>
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(10);

    public static void AddWebListeners(this IServiceCollection services) =>
        services.AddSingleton<WebMetrics>().AddSingleton<WebConnections>().AddSingleton<WebRequests>()
            .AddSingleton(HttpsRedirect.AreaOf);

    /// <summary>Call before routing, so that public requests never reach metrics and health checks.</summary>
    public static void UseWebListeners(this WebApplication app)
    {
        if (!app.Services.GetRequiredService<MailClusterOptions>().Web.Bindings.IsEmpty)
        {
            app.Use(app.Services.GetRequiredService<WebRequests>().InvokeAsync);
        }
    }

    public static void Listen(
        KestrelServerOptions kestrel, WebOptions options, List<(string Binding, ListenOptions Options)> listeners)
    {
        var services = kestrel.ApplicationServices;
        foreach (var binding in options.Bindings)
        {
            foreach (var endpoint in binding.Endpoints)
            {
                kestrel.Listen(endpoint, listen =>
                {
                    // With one request per connection at a time, the connection limits also bound the requests.
                    listen.Protocols = HttpProtocols.Http1;
                    listen.Use(next => services.GetRequiredService<WebConnections>().Admit(binding, next));
                    if (binding.Tls == WebTls.Implicit)
                    {
                        if (services.GetService<AlpnChallenges>() is { } challenges)
                        {
                            listen.Use(next => connection => challenges.InvokeAsync(connection, next));
                        }

                        var certificates = new Lazy<CertificateCache>(services.GetRequiredService<CertificateCache>);
                        var time = services.GetRequiredService<TimeProvider>();
                        listen.Use(next => connection => certificates.Value.HasChoiceOfKeys
                            ? NoteKeysAsync(connection, next, time) : next(connection));
                        listen.UseHttps(new TlsHandshakeCallbackOptions
                        {
                            OnConnection = handshake => SelectAsync(certificates.Value, handshake),
                        });
                    }

                    listeners.Add((binding.Name, listen));
                });
            }
        }
    }

    private static async Task NoteKeysAsync(ConnectionContext connection, ConnectionDelegate next, TimeProvider time)
    {
        try
        {
            using var timeout = new CancellationTokenSource(HelloTimeout, time);
            connection.Items[typeof(ServerKeys)] = ClientHello.UsableKeys(
                await ClientHello.PeekAsync(connection.Transport.Input, timeout.Token).ConfigureAwait(false));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return;
        }

        await next(connection).ConfigureAwait(false);
    }

    /// <summary>Copies the options, because Kestrel adds its ALPN list and the mail listeners share them.</summary>
    private static async ValueTask<SslServerAuthenticationOptions> SelectAsync(
        CertificateCache certificates, TlsHandshakeCallbackContext handshake)
    {
        _ = handshake.Connection.Items.TryGetValue(typeof(ServerKeys), out var keys);
        var shared = await certificates.Handshake(
            handshake.SslStream, handshake.ClientHelloInfo, keys, handshake.CancellationToken).ConfigureAwait(false);
        return new()
        {
            ServerCertificateContext = shared.ServerCertificateContext,
            EnabledSslProtocols = shared.EnabledSslProtocols,
            CipherSuitesPolicy = shared.CipherSuitesPolicy,
            ApplicationProtocols = shared.ApplicationProtocols,
            AllowRenegotiation = false,
        };
    }
}
