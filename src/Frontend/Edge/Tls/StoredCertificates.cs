using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Certificates;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>
/// Serves the certificates in the store by name. All names are in memory, so an unknown name costs no read. A
/// certificate is loaded at its first handshake, and at most Acme.MaxLoadedCertificates stay loaded.
/// </summary>
internal sealed class StoredCertificates(
    ServedCertificateStore store, SecretProtector secrets, AcmeSettings settings, TimeProvider time,
    ILogger<StoredCertificates> log)
{
    /// <summary>Handshakes wait this long for the first list of names, and then get the default certificate.</summary>
    private static readonly TimeSpan FirstListTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A certificate that could not be loaded is not read again for this long.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private const int PageRows = 2000;
    private const int ChainsMax = 64;

    /// <summary>About what OpenSSL allocates for one certificate and its context.</summary>
    private const int NativeBytes = 16 * 1024;

    private readonly ConcurrentDictionary<string, Slot> _byName = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<CertificateId, Slot> _byId = [];
    private readonly TaskCompletionSource _listed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private readonly Queue<Slot> _loaded = new();
    private readonly Dictionary<string, X509Certificate2Collection> _chains = [];
    private CertificateChecksum _checksum;
    private long _newest;

    private sealed class Slot(CertificateEntry entry)
    {
        public CertificateEntry Entry => entry;

        public Task<SslServerAuthenticationOptions?>? Options { get; set; }

        /// <summary>The options of the replaced certificate. They are used until this one has been loaded.</summary>
        public SslServerAuthenticationOptions? Previous { get; set; }

        public DateTimeOffset RetryAt { get; set; }

        public bool WasUsed { get; set; }

        public bool IsQueued { get; set; }
    }

    /// <summary>The number of certificates that occupy memory.</summary>
    public int LoadedCount
    {
        get
        {
            lock (_gate)
            {
                return _loaded.Count;
            }
        }
    }

    /// <summary>Returns null if no usable certificate has this name.</summary>
    public ValueTask<SslServerAuthenticationOptions?> FindAsync(string name) =>
        _byName.TryGetValue(name, out var slot) ? new(OptionsOf(slot))
        : _listed.Task.IsCompleted ? default
        : FindAfterFirstListAsync(name);

    /// <summary>Reads the certificates that are new. Only one call may run at a time.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        await ReadAsync(_newest, null, cancellationToken);
        _ = _listed.TrySetResult();
        if (await store.ChecksumAsync(cancellationToken) == _checksum)
        {
            return;
        }

        // Usually another certificate has just been issued. Otherwise one was removed or restored.
        await ReadAsync(_newest, null, cancellationToken);
        if (await store.ChecksumAsync(cancellationToken) != _checksum)
        {
            HashSet<CertificateId> present = [];
            await ReadAsync(0, present, cancellationToken);
            foreach (var gone in _byId.Values.Where(slot => !present.Contains(slot.Entry.Id)).ToList())
            {
                Remove(gone);
            }
        }
    }

    private async Task ReadAsync(long after, HashSet<CertificateId>? present, CancellationToken cancellationToken)
    {
        for (var isFull = true; isFull;)
        {
            var page = await store.ListAsync(after, PageRows, cancellationToken);
            foreach (var entry in page)
            {
                _ = present?.Add(entry.Id);
                Put(entry);
                _newest = after = entry.Version;
            }

            isFull = page.Length == PageRows;
        }
    }

    private void Put(CertificateEntry entry)
    {
        var old = _byId.GetValueOrDefault(entry.Id);
        var slot = old?.Entry.Version == entry.Version ? old : new Slot(entry);

        // The new names are set first, so that no handshake finds a gap. A full read sets all names again, which gives
        // a name that two certificates have to the newer one.
        foreach (var name in entry.Names)
        {
            _byName[name] = slot;
        }

        if (slot == old)
        {
            return;
        }

        if (old is not null)
        {
            lock (_gate)
            {
                if ((old.Options is { IsCompletedSuccessfully: true } last ? last.Result : old.Previous) is { } options)
                {
                    slot.Previous = options;
                    Admit(slot);
                }
            }

            Remove(old);
        }

        _byId[entry.Id] = slot;
        _checksum = _checksum.With(entry.Version);
    }

    private void Remove(Slot slot)
    {
        foreach (var name in slot.Entry.Names)
        {
            _ = _byName.TryRemove(KeyValuePair.Create(name, slot));
        }

        _ = _byId.Remove(slot.Entry.Id);
        _checksum = _checksum.Without(slot.Entry.Version);
        lock (_gate)
        {
            (slot.Options, slot.Previous, slot.WasUsed) = (null, null, false);
        }
    }

    private async ValueTask<SslServerAuthenticationOptions?> FindAfterFirstListAsync(string name)
    {
        await _listed.Task.WaitAsync(FirstListTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ = _listed.TrySetResult();
        return await FindAsync(name);
    }

    /// <summary>Concurrent handshakes for one certificate share one read.</summary>
    private Task<SslServerAuthenticationOptions?> OptionsOf(Slot slot)
    {
        lock (_gate)
        {
            slot.WasUsed = true;
            if (slot.Options is null || (slot.RetryAt != default && time.GetUtcNow() >= slot.RetryAt))
            {
                Admit(slot);
                slot.RetryAt = default;
                slot.Options = Task.Run(() => LoadAsync(slot));
            }

            return slot.Options;
        }
    }

    /// <summary>
    /// Makes room by the clock algorithm: a certificate that was used since its last turn gets another one. Evicted
    /// options are not disposed, because open connections may still use them.
    /// </summary>
    private void Admit(Slot slot)
    {
        if (slot.IsQueued)
        {
            return;
        }

        while (_loaded.Count >= settings.Options.MaxLoadedCertificates)
        {
            var oldest = _loaded.Dequeue();
            if (oldest.WasUsed)
            {
                oldest.WasUsed = false;
                _loaded.Enqueue(oldest);
            }
            else
            {
                (oldest.Options, oldest.Previous, oldest.IsQueued) = (null, null, false);

                // Only a full collection frees OpenSSL's memory, which the collector cannot see. Report the turnover.
                GC.AddMemoryPressure(NativeBytes);
                GC.RemoveMemoryPressure(NativeBytes);
            }
        }

        slot.IsQueued = true;
        _loaded.Enqueue(slot);
    }

    private async Task<SslServerAuthenticationOptions?> LoadAsync(Slot slot)
    {
        SslServerAuthenticationOptions? options = null;
        try
        {
            if (await store.FindAsync(slot.Entry.Id.Subject, slot.Entry.Version, CancellationToken.None) is { } stored)
            {
                using var leaf = X509Certificate2.CreateFromPem(stored.Chain);
                options = CertificateCache.OptionsFor(
                    CertificateKeys.Join(leaf, secrets.Unprotect(SecretColumns.CertificateKey, stored.Key)),
                    IssuersOf(stored.Chain));
            }
        }
        catch (StoreUnavailableException)
        {
            // The store logs its own outage.
        }
        catch (Exception e) when (
            e is CryptographicException or ArgumentException or System.Formats.Asn1.AsnContentException)
        {
            AcmeLog.Unreadable(log, slot.Entry.Id.Subject, e.Message);
        }

        lock (_gate)
        {
            if (options is null)
            {
                slot.RetryAt = time.GetUtcNow() + RetryDelay;
                return slot.Previous;
            }

            slot.Previous = null;
            return options;
        }
    }

    /// <summary>Returns the certificates after the first. A CA has few such chains, so they are parsed once.</summary>
    private X509Certificate2Collection IssuersOf(string chain)
    {
        var pem = chain[PemEncoding.Find(chain).Location.End..];
        lock (_chains)
        {
            if (!_chains.TryGetValue(pem, out var issuers))
            {
                if (_chains.Count >= ChainsMax)
                {
                    _chains.Clear();
                }

                issuers = [];
                issuers.ImportFromPem(pem);
                _chains[pem] = issuers;
            }

            return issuers;
        }
    }
}
