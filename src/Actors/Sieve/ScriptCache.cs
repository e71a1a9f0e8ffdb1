using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>Caches which owners have an active script, and the compiled scripts, until they are changed.</summary>
internal sealed class ScriptCache : IDisposable
{
    /// <summary>The estimated memory of all compiled scripts. At the limit, the cache is emptied.</summary>
    private const long WeightMax = 128 * 1024 * 1024;

    private const int WeightPerScript = 1024;
    private const int WeightPerByte = 12;
    private const int WeightPerPattern = 64 * 1024;

    /// <summary>Larger scripts are compiled as heavy work.</summary>
    private const int QuickBytesMax = 16 * 1024;

    private static readonly TimeSpan OwnerLifetime = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private readonly ISieveDeliveryStore _store;
    private readonly HeavyWork _heavy;
    private readonly OwnerCache _users;
    private readonly OwnerCache _tenantsAndHost;
    private readonly Dictionary<SieveOwner, Dictionary<string, Entry>> _compiled = [];
    private long _version;
    private long _weight;

    public ScriptCache(ISieveDeliveryStore store, HeavyWork heavy, TimeProvider time)
    {
        (_store, _heavy) = (store, heavy);
        (_users, _tenantsAndHost) = (NewCache(areUsers: true), NewCache(areUsers: false));
        store.Changed += OnChanged;

        OwnerCache NewCache(bool areUsers) =>
            new(() => store.IsUsedAsync(areUsers), ids => store.FilterOwnersAsync(areUsers, ids), OwnerLifetime, time);
    }

    public OwnerCache Users => _users;

    public OwnerCache TenantsAndHost => _tenantsAndHost;

    /// <summary>Returns false only if no script can apply to the mailbox.</summary>
    public bool MayFilter(MailboxId mailbox) => _tenantsAndHost.MayBeUsed || _users.MayContain(mailbox.Value);

    public void Dispose() => _store.Changed -= OnChanged;

    /// <summary>Like <see cref="MayFilter"/>, but reads what is not cached.</summary>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> MayFilterAsync(MailboxId mailbox) =>
        await _tenantsAndHost.IsUsedAsync() || await _users.ContainsAsync(mailbox.Value);

    /// <summary>Looks up all mailboxes of a message with one query.</summary>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask PrefetchAsync(ImmutableArray<MailboxId> mailboxes)
    {
        if (mailboxes.Length > 1)
        {
            _ = await _users.FilterAsync(mailboxes.Select(static mailbox => mailbox.Value));
        }
    }

    /// <summary>Returns the owner's active script, or null.</summary>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SieveScript?> FindActiveAsync(SieveOwner owner, HeavyWork.Share share) =>
        await CacheOf(owner).ContainsAsync(owner.Id) ? await FindAsync(owner, "", share) : null;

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
        SieveScript.Compile(stored.Name, level, stored.Content, out var error) is { } script
            ? script with { Persons = stored.Persons }
            : new(stored.Name, level, [new("error", error!.Line, [], []) { Fault = error.Message }], [], 0);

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
        if (_weight + entry.Weight > WeightMax)
        {
            _compiled.Clear();
            _weight = 0;
        }

        var scripts = _compiled.TryGetValue(owner, out var known) ? known : _compiled[owner] = [];
        _weight += scripts.TryAdd(name, entry) ? entry.Weight : 0;
    }

    private OwnerCache CacheOf(SieveOwner owner) => owner.Level == SieveLevel.User ? _users : _tenantsAndHost;

    private void OnChanged(SieveOwner? changed)
    {
        lock (_gate)
        {
            _version++;
            if (changed is not { } owner)
            {
                _weight = 0;
                _users.Clear();
                _tenantsAndHost.Clear();
                _compiled.Clear();
                return;
            }

            CacheOf(owner).Invalidate(owner.Id);
            _weight -= _compiled.Remove(owner, out var scripts) ? scripts.Values.Sum(static one => one.Weight) : 0;
        }
    }

    private readonly record struct Entry(SieveScript? Script, long Weight);
}
