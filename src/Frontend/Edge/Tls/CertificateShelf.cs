using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Certificates;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Edge.Tls;

/// <param name="Names">
/// SNI names that pick it; "*.example.test" covers one label. Empty: those in the certificate.
/// </param>
internal sealed record CertificateFiles(IReadOnlyList<string> Names, string CertificateFile, string KeyFile);

/// <summary>
/// The certificates, picked by SNI, first match wins; the first one serves who sends no name. A renewed pair replaces
/// the old one for new connections (<see cref="LoadedFiles{T}"/>).
/// </summary>
internal sealed class CertificateShelf : IDisposable
{
    private readonly LoadedFiles<Entry>[] _entries;
    private readonly string[] _files;

    private sealed record Entry(IReadOnlyList<string> Names, X509Certificate2 Leaf, X509Certificate2Collection Chain)
    {
        private readonly Lock _gate = new();
        private Task<SslServerAuthenticationOptions>? _options;

        /// <summary>
        /// Made for the first handshake, on the thread pool, and again after a failure. .NET reads all root
        /// certificates of the system for it, which would be a fifth of a node's start.
        /// </summary>
        public Task<SslServerAuthenticationOptions> GetOptionsAsync()
        {
            lock (_gate)
            {
                return _options is { IsFaulted: false } ? _options : _options = Task.Run(() => OptionsFor(Leaf, Chain));
            }
        }
    }

    /// <param name="fallback">Where the self-signed pair lives or is made; null: none is wanted.</param>
    public CertificateShelf(
        IReadOnlyList<CertificateFiles> files, CertificateFiles? fallback, string nodeName, TimeProvider time,
        ILogger<CertificateShelf> log)
    {
        if (files.Count == 0 && fallback is not null)
        {
            MakeSelfSigned(fallback, nodeName, time.GetUtcNow());
            files = [fallback];
        }

        _files = [.. files.Select(static pair => pair.CertificateFile)];
        _entries =
        [
            .. files.Select(pair => new LoadedFiles<Entry>(
                [pair.CertificateFile, pair.KeyFile], () => Load(pair), time,
                () => EdgeLog.CertificateReloaded(log, pair.CertificateFile),
                problem => EdgeLog.CertificateBroken(log, problem))),
        ];
        Handshake = (_, hello, _, _) => new(Pick(hello.ServerName).GetOptionsAsync());
    }

    /// <summary>False: TLS cannot be offered at all.</summary>
    public bool IsUsable => _entries.Length > 0;

    public ServerOptionsSelectionCallback Handshake { get; }

    /// <summary>What new connections are shown now.</summary>
    public IEnumerable<CertificateInUse> InUse => _files.Zip(_entries, static (file, entry) =>
        CertificateInUse.Of(file, entry.Value.Leaf));

    /// <summary>Returns why a node could not load these files, or null if it could.</summary>
    public static string? FaultOf(CertificateFiles files)
    {
        try
        {
            Load(files).Leaf.Dispose();
            return null;
        }
        catch (CertificateException e)
        {
            return e.Message;
        }
    }

    public void Dispose() => Array.ForEach(_entries, static entry => entry.Dispose());

    private Entry Pick(string name)
    {
        foreach (var entry in _entries)
        {
            if (entry.Value is var pair && pair.Names.Any(pattern => Covers(pattern, name)))
            {
                return pair;
            }
        }

        return _entries[0].Value;
    }

    private static bool Covers(string pattern, string name) =>
        pattern.StartsWith("*.", StringComparison.Ordinal)
            ? name.IndexOf('.', StringComparison.Ordinal) is > 0 and var dot
                && name.AsSpan(dot).Equals(pattern.AsSpan(1), StringComparison.OrdinalIgnoreCase)
            : name.Equals(pattern, StringComparison.OrdinalIgnoreCase);

    private static Entry Load(CertificateFiles files)
    {
        try
        {
            var leaf = X509Certificate2.CreateFromPemFile(files.CertificateFile, files.KeyFile);
            var chain = new X509Certificate2Collection();
            chain.ImportFromPemFile(files.CertificateFile);
            using var key = (AsymmetricAlgorithm?)leaf.GetRSAPrivateKey() ?? leaf.GetECDsaPrivateKey()
                ?? throw new CryptographicException("Its key is neither RSA nor ECDSA.");
            // Clients ask for A-labels (RFC 6066 §3).
            IReadOnlyList<string> names =
                [.. (files.Names.Count > 0 ? files.Names : NamesIn(leaf)).Select(DomainName.ToAscii)];
            return new Entry(names, leaf, chain);
        }
        catch (Exception e) when (
            e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CertificateException(
                $"The certificate {files.CertificateFile} with the key {files.KeyFile} cannot be used: {e.Message}", e);
        }
    }

    private static SslServerAuthenticationOptions OptionsFor(X509Certificate2 leaf, X509Certificate2Collection chain)
    {
        // A copy with its key in memory: what CreateFromPemFile gives cannot be used by every TLS back end.
        var copy = X509CertificateLoader.LoadPkcs12(leaf.Export(X509ContentType.Pkcs12), null);
        return new()
        {
            ServerCertificateContext =
                SslStreamCertificateContext.Create(copy, chain.Count > 1 ? chain : null, offline: true),
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ClientCertificateRequired = false,
            AllowRenegotiation = false,
        };
    }

    private static IEnumerable<string> NamesIn(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames());

    /// <summary>ECDSA on P-256: a handshake costs a tenth of RSA-2048's.</summary>
    private static void MakeSelfSigned(CertificateFiles files, string nodeName, DateTimeOffset now)
    {
        if (File.Exists(files.CertificateFile) && File.Exists(files.KeyFile))
        {
            return;
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={nodeName}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(nodeName);
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        names.AddIpAddress(IPAddress.IPv6Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], false));
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(10));
        Directory.CreateDirectory(Path.GetDirectoryName(files.CertificateFile)!);
        Directory.CreateDirectory(Path.GetDirectoryName(files.KeyFile)!);
        WriteWhole(files.KeyFile, key.ExportPkcs8PrivateKeyPem(), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        WriteWhole(files.CertificateFile, certificate.ExportCertificatePem(),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
    }

    /// <summary>Written beside and renamed, so that a crash leaves either no file or a whole one.</summary>
    private static void WriteWhole(string path, string text, UnixFileMode mode)
    {
        var beside = path + ".new";
        File.Delete(beside);
        using (var stream = new FileStream(beside, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            UnixCreateMode = mode,
        }))
        {
            stream.Write(System.Text.Encoding.ASCII.GetBytes(text + "\n"));
        }

        File.Move(beside, path, overwrite: true);
    }
}
