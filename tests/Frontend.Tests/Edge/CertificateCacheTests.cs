using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Tests.Cluster;
using MailCluster.Frontend.Tests.Conformance;
using MailCluster.Remote.Certificates;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests certificates that are renewed while they are in use.</summary>
public sealed class CertificateCacheTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly MountedSecret _secret = new();
    private readonly ManualTime _time = new();
    private readonly ListLog<CertificateCache> _log = new();

    public void Dispose()
    {
        _authority.Dispose();
        _secret.Dispose();
    }

    [Fact]
    public async Task A_renewed_certificate_of_a_mounted_secret_is_served()
    {
        var issued = _authority.Issue("one");
        var mounted = _secret.Publish(issued.CertificateFile, issued.KeyFile);
        using var certificates = Load(mounted[0], mounted[1]);
        var first = await SerialAsync(certificates);

        _authority.Issue("one");
        _secret.Publish(issued.CertificateFile, issued.KeyFile);
        _time.Advance(LoadedFiles.CheckInterval);

        Assert.NotEqual(first, await SerialAsync(certificates));
        Assert.Contains("Reloaded the certificate", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rewritten_certificate_with_an_unchanged_timestamp_is_served()
    {
        var issued = _authority.Issue("one");
        var written = File.GetLastWriteTimeUtc(issued.CertificateFile);
        File.SetLastWriteTimeUtc(issued.KeyFile, written);
        using var certificates = Load(issued);
        var first = await SerialAsync(certificates);

        _authority.Issue("one");
        File.SetLastWriteTimeUtc(issued.CertificateFile, written);
        File.SetLastWriteTimeUtc(issued.KeyFile, written);
        _time.Advance(LoadedFiles.CheckInterval);

        Assert.NotEqual(first, await SerialAsync(certificates));
    }

    [Fact]
    public async Task Files_that_cannot_be_used_leave_the_old_certificate_in_use_and_are_reported_once()
    {
        var issued = _authority.Issue("one");
        using var certificates = Load(issued);
        var first = await SerialAsync(certificates);

        // A symbolic link to itself makes even reading the file's metadata fail.
        File.Delete(issued.CertificateFile);
        File.CreateSymbolicLink(issued.CertificateFile, issued.CertificateFile);
        _time.Advance(LoadedFiles.CheckInterval);
        _time.Advance(LoadedFiles.CheckInterval);

        Assert.Equal(first, await SerialAsync(certificates));
        Assert.Contains("keeps using the previous", Assert.Single(_log.Lines), StringComparison.Ordinal);

        File.Delete(issued.CertificateFile);
        _authority.Issue("one");
        _time.Advance(LoadedFiles.CheckInterval);
        Assert.NotEqual(first, await SerialAsync(certificates));
    }

    [Fact]
    public void A_key_that_may_not_sign_is_refused_when_it_is_loaded_and_not_at_the_first_handshake()
    {
        var files = _authority.Issue("one");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=one", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyAgreement, critical: true));
        using var certificate = request.Create(
            request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), _time.GetUtcNow(),
            _time.GetUtcNow().AddDays(1), [1]);
        File.WriteAllText(files.CertificateFile, certificate.ExportCertificatePem());
        File.WriteAllText(files.KeyFile, key.ExportPkcs8PrivateKeyPem());

        var refused = Assert.Throws<CertificateException>(() => Load(files));

        Assert.Contains("neither RSA nor ECDSA", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_inaccessible_file_does_not_stop_the_reload_timer()
    {
        var readable = _authority.Issue("one").CertificateFile;
        var folder = Path.GetDirectoryName(readable)!;
        string[] files = [readable, folder, Path.Combine(folder, "missing"), Path.Combine(folder, new('x', 5_000))];
        using var loaded = new LoadedFiles<string>(
            files, () => File.ReadAllText(readable), _time, () => { }, Assert.Fail);
        var first = loaded.Value;

        _time.Advance(LoadedFiles.CheckInterval);
        Assert.Same(first, loaded.Value);

        File.WriteAllText(readable, "renewed");
        _time.Advance(LoadedFiles.CheckInterval);
        Assert.Equal("renewed", loaded.Value);
    }

    private CertificateCache Load(LinkTlsFiles files) => Load(files.CertificateFile, files.KeyFile);

    private CertificateCache Load(string certificate, string key) =>
        new([new CertificateFiles([], certificate, key)], null, "node", _time, _log);

    private static async Task<string> SerialAsync(CertificateCache certificates)
    {
        var hello = new SslClientHelloInfo("one", SslProtocols.Tls13);
        var options = await certificates.Handshake(null!, hello, null, TestContext.Current.CancellationToken);
        return options.ServerCertificateContext!.TargetCertificate.SerialNumber;
    }
}

/// <summary>Records log messages in order.</summary>
internal sealed class ListLog<T> : ILogger<T>
{
    public List<string> Lines { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => Lines.Add(formatter(state, exception));
}
