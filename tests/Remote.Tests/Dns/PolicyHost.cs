using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

/// <summary>An HTTPS server on a free loopback port that serves one domain's MTA-STS policy.</summary>
internal sealed class PolicyHost : IAsyncDisposable
{
    private readonly WebApplication _application;
    private int _requests;

    private PolicyHost(WebApplication application, X509Certificate2 authority)
    {
        (_application, Authority) = (application, authority);
        application.Run(context =>
        {
            Interlocked.Increment(ref _requests);
            return Answer(context);
        });
    }

    /// <summary>The CA that issued the server's certificate.</summary>
    public X509Certificate2 Authority { get; }

    public int Port => new Uri(_application.Urls.Single()).Port;

    public int Requests => Volatile.Read(ref _requests);

    public Func<HttpContext, Task> Answer { get; set; } = static context => Task.CompletedTask;

    /// <param name="names">The host names in the server's certificate.</param>
    public static async Task<PolicyHost> StartAsync(params string[] names)
    {
        var (authority, certificate) = Certificates(names);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(options =>
            options.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(certificate)));
        var host = new PolicyHost(builder.Build(), authority);
        await host._application.StartAsync(TestContext.Current.CancellationToken);
        return host;
    }

    public void AnswerText(string text, string type = "text/plain", int status = 200) => Answer = context =>
    {
        var isPlace = context.Request.Path == "/.well-known/mta-sts.txt";
        (context.Response.StatusCode, context.Response.ContentType) = (isPlace ? status : 404, type);
        return context.Response.WriteAsync(text);
    };

    public async ValueTask DisposeAsync()
    {
        await _application.DisposeAsync();
        Authority.Dispose();
    }

    private static (X509Certificate2 Authority, X509Certificate2 Certificate) Certificates(string[] hosts)
    {
        var (from, until) = (TimeProvider.System.GetUtcNow().AddDays(-1), TimeProvider.System.GetUtcNow().AddDays(1));
        using var authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var root = new CertificateRequest("CN=Test authority", authorityKey, HashAlgorithmName.SHA256);
        root.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        var authority = root.CreateSelfSigned(from, until);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=" + hosts[0], key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        Array.ForEach(hosts, names.AddDnsName);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(authority, from, until, RandomNumberGenerator.GetBytes(8));
        return (authority, certificate.CopyWithPrivateKey(key));
    }
}
