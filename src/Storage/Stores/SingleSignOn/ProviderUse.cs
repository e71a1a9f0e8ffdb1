using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.SingleSignOn;

/// <summary>
/// Knows without I/O whether the host has any login provider. It is read at startup, and after each change of the
/// directory whose notice has a topic, as that of a provider does.
/// </summary>
internal sealed class ProviderUse : IDisposable
{
    private readonly ISqlEngine _engine;
    private readonly Lock _gate = new();
    private long _reads;
    private long _applied;
    private long _version;

    public ProviderUse(ISqlEngine engine)
    {
        _engine = engine;
        engine.DirectoryChanged += OnChanged;
    }

    public bool HasAny { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>True if some provider has an audience, so that mail clients can log in with its tokens.</summary>
    public bool IssuesTokens { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Increases whenever a provider may have changed.</summary>
    public long Version => Volatile.Read(ref _version);

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        var read = Interlocked.Increment(ref _reads);
        var most = await _engine.ReadAsync(
            static session => session.NumberAsync(
                "SELECT CAST(max(CASE WHEN audience IS NULL THEN 0 ELSE 1 END) AS bigint) FROM login_provider"),
            cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            if (read > _applied)
            {
                (_applied, HasAny, IssuesTokens) = (read, most is not null, most == 1);
            }
        }
    }

    /// <summary>Reads the state again, and keeps the present one if the store is unavailable.</summary>
    public async Task RefreshAsync()
    {
        _ = Interlocked.Increment(ref _version);
        try
        {
            await LoadAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            // The store reports a change of all domains when it has recovered.
        }
    }

    public void Dispose() => _engine.DirectoryChanged -= OnChanged;

    private void OnChanged(string domain) => _ = ChangeTopic.IsTopic(domain) ? RefreshAsync() : null;
}
