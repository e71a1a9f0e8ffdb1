using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Certificates;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Edge.Tls;

/// <param name="Names">
/// The SNI names that select this certificate; "*.example.test" matches one label. If empty, the certificate's own
/// names are used.
/// </param>
internal sealed record CertificateFiles(IReadOnlyList<string> Names, string CertificateFile, string KeyFile);

/// <summary>
/// Selects the server certificate by SNI: the first matching file, then a certificate from the store. The default is
/// the first file, then the host's stored certificate, then the self-signed one. Of several files for a name, the
/// client gets the first whose key it can verify. Renewed files are reloaded and used for new connections
/// (<see cref="LoadedFiles{T}"/>).
/// </summary>
internal sealed class CertificateCache : IDisposable
{
    private const string ServerAuthenticationOid = "1.3.6.1.5.5.7.3.1";

    private readonly LoadedFiles<Entry>[] _entries;
    private readonly string[] _files;
    private readonly bool _isSelfSigned;

    private sealed record Entry(
        IReadOnlyList<string> Names, X509Certificate2 Leaf, X509Certificate2Collection Issuers, ServerKeys Key)
    {
        private readonly Lock _gate = new();
        private Task<SslServerAuthenticationOptions>? _options;

        /// <summary>
        /// Builds the options on the thread pool at the first handshake, and again after a failure. .NET reads all
        /// system root certificates for this, which would take a fifth of the node's startup time.
        /// </summary>
        public Task<SslServerAuthenticationOptions> GetOptionsAsync()
        {
            lock (_gate)
            {
                if (_options is null || _options.IsFaulted)
                {
                    _options = Task.Run(CreateOptions);
                }

                return _options;
            }
        }

        // Reload through PKCS#12, because not every TLS back end can use the key from CreateFromPemFile.
        private SslServerAuthenticationOptions CreateOptions() => OptionsFor(
            X509CertificateLoader.LoadPkcs12(Leaf.Export(X509ContentType.Pkcs12), null), Issuers);
    }

    /// <param name="fallback">
    /// The files of the self-signed certificate, which are created if needed; null to disable it.
    /// </param>
    public CertificateCache(
        IReadOnlyList<CertificateFiles> files, CertificateFiles? fallback, string nodeName, TimeProvider time,
        ILogger<CertificateCache> log)
    {
        if (files.Count == 0 && fallback is not null)
        {
            MakeSelfSigned(fallback, nodeName, time.GetUtcNow());
            files = [fallback];
            _isSelfSigned = true;
        }

        _files = [.. files.Select(static pair => pair.CertificateFile)];
        _entries = [.. files.Select(pair => Watch(pair, time, log))];
        Handshake = (_, hello, state, _) => SelectAsync(hello, state as ServerKeys? ?? ServerKeys.All);
    }

    /// <summary>False if there is no certificate, so TLS cannot be offered.</summary>
    public bool IsUsable => _entries.Length > 0;

    /// <summary>Its state is the client's <see cref="ServerKeys"/>, or null if they are not known.</summary>
    public ServerOptionsSelectionCallback Handshake { get; }

    /// <summary>True if the files have different types of key, so that the ClientHello must be read first.</summary>
    public bool HasChoiceOfKeys => _entries.Length > 1 && _entries.Any(one => one.Value.Key != _entries[0].Value.Key);

    /// <summary>The certificates from an ACME CA, or null if none is configured.</summary>
    public StoredCertificates? Stored { get; init; }

    /// <summary>The names whose stored certificate can be the default, in order of preference.</summary>
    public IReadOnlyList<string> HostNames { get; init; } = [];

    /// <summary>The certificate files that new connections currently get.</summary>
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

    /// <summary>Returns whether a configured certificate file is selected for this name.</summary>
    public bool HasFile(string name) => FindFile(name, ServerKeys.All) is not null;

    /// <param name="leaf">It must have its private key.</param>
    public static SslServerAuthenticationOptions OptionsFor(
        X509Certificate2 leaf, X509Certificate2Collection issuers) =>
        new()
        {
            ServerCertificateContext = ExactChain.ContextOf(leaf, issuers),
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ClientCertificateRequired = false,
            AllowRenegotiation = false,
        };

    private ValueTask<SslServerAuthenticationOptions> SelectAsync(SslClientHelloInfo hello, ServerKeys keys)
    {
        // Clients send A-labels (RFC 6066 §3), which .NET decodes to Unicode.
        var name = DomainName.ToAscii(hello.ServerName);
        if (Stored is not null)
        {
            return PickAsync(Stored, name, keys);
        }

        var file = FindFile(name, keys) ?? DefaultFile(keys);
        return new(file.GetOptionsAsync());
    }

    private async ValueTask<SslServerAuthenticationOptions> PickAsync(
        StoredCertificates stored, string name, ServerKeys keys)
    {
        if (FindFile(name, keys) is { } file)
        {
            return await file.GetOptionsAsync();
        }

        if (name.Length > 0)
        {
            if (await stored.FindAsync(name) is { } ofName)
            {
                return ofName;
            }
        }

        if (_isSelfSigned)
        {
            foreach (var hostName in HostNames)
            {
                if (await stored.FindAsync(hostName) is { } ofHost)
                {
                    return ofHost;
                }
            }
        }

        return await DefaultFile(keys).GetOptionsAsync();
    }

    private Entry? FindFile(string name, ServerKeys keys)
    {
        if (_isSelfSigned)
        {
            return null;
        }

        Entry? first = null;
        foreach (var loaded in _entries)
        {
            var entry = loaded.Value;
            if (!entry.Names.Any(pattern => Covers(pattern, name)))
            {
                continue;
            }

            if (keys.HasFlag(entry.Key))
            {
                return entry;
            }

            first ??= entry;
        }

        return first;
    }

    /// <summary>Returns the first file or, if the client cannot verify its key, another for the same name.</summary>
    private Entry DefaultFile(ServerKeys keys)
    {
        var first = _entries[0].Value;
        if (keys.HasFlag(first.Key))
        {
            return first;
        }

        foreach (var loaded in _entries)
        {
            var other = loaded.Value;
            if (keys.HasFlag(other.Key) && ShareName(other, first))
            {
                return other;
            }
        }

        return first;
    }

    private static bool ShareName(Entry one, Entry other) =>
        one.Names.Intersect(other.Names).Any() || one.Leaf.Subject == other.Leaf.Subject;

    private static bool Covers(string pattern, string name)
    {
        var isWildcard = pattern.StartsWith("*.", StringComparison.Ordinal);
        if (!isWildcard)
        {
            return name.Equals(pattern, StringComparison.OrdinalIgnoreCase);
        }

        var dot = name.IndexOf('.', StringComparison.Ordinal);
        return dot > 0 && name.AsSpan(dot).Equals(pattern.AsSpan(1), StringComparison.OrdinalIgnoreCase);
    }

    private static LoadedFiles<Entry> Watch(CertificateFiles files, TimeProvider time, ILogger log) => new(
        [files.CertificateFile, files.KeyFile], () => Load(files), time,
        () => EdgeLog.CertificateReloaded(log, files.CertificateFile),
        problem => EdgeLog.CertificateBroken(log, problem));

    private static Entry Load(CertificateFiles files)
    {
        try
        {
            var leaf = X509Certificate2.CreateFromPemFile(files.CertificateFile, files.KeyFile);
            var chain = new X509Certificate2Collection();
            chain.ImportFromPemFile(files.CertificateFile);
            var key = KeyTypeOf(leaf);
            var names = files.Names.Count > 0 ? files.Names : NamesIn(leaf);
            return new Entry([.. names.Select(DomainName.ToAscii)], leaf, [.. chain.Skip(1)], key);
        }
        catch (Exception e) when (
            e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CertificateException(
                $"The certificate {files.CertificateFile} with the key {files.KeyFile} cannot be used: {e.Message}", e);
        }
    }

    private static ServerKeys KeyTypeOf(X509Certificate2 leaf)
    {
        using var rsa = leaf.GetRSAPrivateKey();
        if (rsa is not null)
        {
            return ServerKeys.Rsa;
        }

        using var ecdsa = leaf.GetECDsaPrivateKey()
            ?? throw new CryptographicException("Its key is neither RSA nor ECDSA.");
        return ecdsa.KeySize switch
        {
            256 => ServerKeys.P256,
            384 => ServerKeys.P384,
            _ => ServerKeys.P521,
        };
    }

    private static IEnumerable<string> NamesIn(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames());

    /// <summary>Uses ECDSA P-256, whose handshake costs a tenth as much as RSA-2048's.</summary>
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
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerAuthenticationOid)], false));
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(10));
        Directory.CreateDirectory(Path.GetDirectoryName(files.CertificateFile)!);
        Directory.CreateDirectory(Path.GetDirectoryName(files.KeyFile)!);
        WriteWhole(files.KeyFile, key.ExportPkcs8PrivateKeyPem(), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        WriteWhole(files.CertificateFile, certificate.ExportCertificatePem(),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
    }

    /// <summary>Writes a temporary file and renames it, so that a crash never leaves a partial file.</summary>
    private static void WriteWhole(string path, string text, UnixFileMode mode)
    {
        var beside = path + ".new";
        File.Delete(beside);
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            UnixCreateMode = mode,
        };
        using (var stream = new FileStream(beside, options))
        {
            stream.Write(System.Text.Encoding.ASCII.GetBytes(text + "\n"));
        }

        File.Move(beside, path, overwrite: true);
    }
}
