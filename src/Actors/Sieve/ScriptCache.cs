using System.Collections.Concurrent;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Knows which owners have an active script, and keeps compiled scripts. The owners are read for the first delivery and
/// then follow the change notices, so a mailbox without a script costs no query.
/// </summary>
internal sealed class ScriptCache : IDisposable
{
    /// <summary>The estimated memory of all compiled scripts. At the limit, the cache is emptied.</summary>
    private const long WeightMax = 128 * 1024 * 1024;

    private const int WeightPerScript = 1024;
    private const int WeightPerByte = 12;
    private const int WeightPerPattern = 64 * 1024;

    /// <summary>Larger scripts are compiled as heavy work.</summary>
    private const int QuickBytesMax = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly ISieveDeliveryStore _store;
    private readonly HeavyWork _heavy;

    // A superset of the owners with an active script. An owner is removed when a lookup finds none.
    private readonly ConcurrentDictionary<SieveOwner, bool> _owners = new();
    private readonly Dictionary<SieveOwner, Dictionary<string, Entry>> _compiled = [];
    private Task? _loading;
    private long _version;
    private long _weight;
    private volatile bool _isLoaded;
    private volatile bool _hasAny;
    private volatile bool _hasShared;

    public ScriptCache(ISieveDeliveryStore store, HeavyWork heavy)
    {
        (_store, _heavy) = (store, heavy);
        store.Changed += OnChanged;
    }

    /// <summary>True if nobody has an active script.</summary>
    public bool IsUnused => _isLoaded && !_hasAny;

    /// <summary>Returns false only if no script can apply to the mailbox.</summary>
    public bool MayFilter(MailboxId mailbox) =>
        !_isLoaded || _hasShared || (_hasAny && _owners.ContainsKey(SieveOwner.Of(mailbox)));

    public void Dispose() => _store.Changed -= OnChanged;

    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask LoadAsync()
    {
        if (_isLoaded)
        {
            return;
        }

        TaskCompletionSource? own = null;
        Task loading;
        lock (_gate)
        {
            loading = _loading ??= (own = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }

        if (own is not null)
        {
            await ReadOwnersAsync(own);
        }

        await loading;
    }

    /// <summary>Returns the owner's active script, or null. Call <see cref="LoadAsync"/> first.</summary>
    public ValueTask<SieveScript?> FindActiveAsync(SieveOwner owner, HeavyWork.Share share) =>
        _owners.ContainsKey(owner) ? FindAsync(owner, "", share) : default;

    /// <param name="name">Empty for the active script.</param>
    /// <param name="share">Null if the caller is heavy work already, and so must not wait for a turn.</param>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public ValueTask<SieveScript?> FindAsync(SieveOwner owner, string name, HeavyWork.Share? share)
    {
        lock (_gate)
        {
            if (_compiled.TryGetValue(owner, out var scripts) && scripts.TryGetValue(name, out var entry))
            {
                return new(entry.Script);
            }
        }

        return ReadAsync(owner, name, share);
    }

    /// <summary>A stored script that no longer compiles becomes one that fails with that error when it runs.</summary>
    private static SieveScript Compile(StoredScript stored, SieveLevel level) =>
        SieveScript.Compile(stored.Name, level, stored.Content, out var error)
        ?? new(stored.Name, level, [new("error", error!.Line, [], []) { Fault = error.Message }], [], 0);

    private async ValueTask<SieveScript?> ReadAsync(SieveOwner owner, string name, HeavyWork.Share? share)
    {
        var version = Volatile.Read(ref _version);
        var stored = await _store.FindAsync(owner, name.Length == 0 ? null : name);
        var script = stored is null ? null
            : share is null || stored.Content.Length <= QuickBytesMax ? Compile(stored, owner.Level)
            : await _heavy.RunAsync(share.Value, () => new ValueTask<SieveScript>(Compile(stored, owner.Level)));
        var weight = WeightPerScript + ((long)WeightPerByte * (stored?.Content.Length ?? 0))
            + ((long)WeightPerPattern * (script?.Patterns ?? 0));
        lock (_gate)
        {
            if (version == _version)
            {
                Keep(owner, name, new(script, weight));
            }
        }

        return script;
    }

    private void Keep(SieveOwner owner, string name, Entry entry)
    {
        if (entry.Script is null && name.Length == 0)
        {
            _owners.TryRemove(owner, out _);
            _hasShared &= owner.Level == SieveLevel.User
                || _owners.Any(static other => other.Key.Level != SieveLevel.User);
            return;
        }

        if (_weight + entry.Weight > WeightMax)
        {
            _compiled.Clear();
            _weight = 0;
        }

        var scripts = _compiled.TryGetValue(owner, out var known) ? known : _compiled[owner] = [];
        _weight += scripts.TryAdd(name, entry) ? entry.Weight : 0;
    }

    private async Task ReadOwnersAsync(TaskCompletionSource loading)
    {
        try
        {
            var owners = await _store.ListOwnersAsync();
            lock (_gate)
            {
                foreach (var owner in owners)
                {
                    Add(owner);
                }

                // A notice about all owners may have arrived meanwhile. The next delivery then reads them again.
                _isLoaded |= _loading == loading.Task;
            }

            loading.SetResult();
        }
        catch (Exception failure)
        {
            lock (_gate)
            {
                _loading = _loading == loading.Task ? null : _loading;
            }

            loading.SetException(failure);
        }
    }

    private void Add(SieveOwner owner)
    {
        _owners[owner] = true;
        _hasAny = true;
        _hasShared |= owner.Level != SieveLevel.User;
    }

    private void OnChanged(SieveOwner? changed)
    {
        lock (_gate)
        {
            _version++;
            if (changed is not { } owner)
            {
                (_isLoaded, _loading, _weight) = (false, null, 0);
                _compiled.Clear();
                return;
            }

            Add(owner);
            _weight -= _compiled.Remove(owner, out var scripts) ? scripts.Values.Sum(static one => one.Weight) : 0;
        }
    }

    private readonly record struct Entry(SieveScript? Script, long Weight);
}
