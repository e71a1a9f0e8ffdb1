using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>Compiles scripts, and keeps them in the <see cref="ProfileCache"/> until their owner changes.</summary>
/// <remarks>The asynchronous methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal sealed class ScriptCache
{
    private const int BytesPerScript = 1024;
    private const long BytesPerSourceByte = 12;
    private const long BytesPerPattern = 64 * 1024;

    /// <summary>Larger scripts are compiled as heavy work.</summary>
    private const int QuickBytesMax = 16 * 1024;

    private readonly ISieveDeliveryStore _store;
    private readonly MailProfiles _profiles;
    private readonly HeavyWork _heavy;
    private readonly ProfileTable<(SieveOwner Owner, string Name), Compiled> _compiled;

    public ScriptCache(ISieveDeliveryStore store, MailProfiles profiles, HeavyWork heavy)
    {
        _store = store;
        _profiles = profiles;
        _heavy = heavy;
        _compiled = new(profiles.Cache, "scripts")
        {
            Read = (key, _) => ReadAsync(key.Owner, key.Name, null),
            DependsOn = static (_, compiled) => compiled.Dependencies,
            SizeOf = static (_, compiled) => new(compiled.Bytes, CacheShare.Scripts),
        };
    }

    /// <summary>Returns false only if the cache knows that no script can apply to the mailbox.</summary>
    public bool MayFilter(MailboxId mailbox)
    {
        if (!_profiles.Accounts.TryGet(mailbox, out var account))
        {
            return true;
        }

        return account is not null && (account.HasScript || MayHaveScript(account.Tenant) || MayHaveScript(default));
    }

    /// <summary>Like <see cref="MayFilter"/>, but reads what is not cached.</summary>
    public async ValueTask<bool> MayFilterAsync(MailboxId mailbox) =>
        await _profiles.FindAsync(mailbox) is { } account
        && (account.HasScript
            || await HasActiveAsync(SieveOwner.Of(account.Tenant))
            || await HasActiveAsync(SieveOwner.Host));

    /// <summary>Looks up all mailboxes of a message together.</summary>
    public async ValueTask PrefetchAsync(ImmutableArray<MailboxId> mailboxes) =>
        _ = await _profiles.FilterAsync(mailboxes, static _ => false);

    /// <summary>Returns the owner's active script, or null.</summary>
    public async ValueTask<SieveScript?> FindActiveAsync(SieveOwner owner, HeavyWork.Share share)
    {
        if (!await HasActiveAsync(owner))
        {
            return null;
        }

        return await FindAsync(owner, "", share);
    }

    /// <param name="name">Empty for the active script.</param>
    /// <param name="share">Null if the caller is heavy work already, and so must not wait for a turn.</param>
    public async ValueTask<SieveScript?> FindAsync(SieveOwner owner, string name, HeavyWork.Share? share)
    {
        if (!_compiled.TryGet((owner, name), out var compiled))
        {
            var version = _compiled.Version;
            compiled = await ReadAsync(owner, name, share);
            _compiled.Fill((owner, name), compiled, version);
        }

        return compiled.Script;
    }

    /// <summary>A stored script that no longer compiles becomes one that fails with that error when it runs.</summary>
    private static SieveScript Compile(StoredScript stored, SieveLevel level) =>
        SieveScript.Compile(stored.Name, level, stored.Content, out var error) is { } script
            ? script with { Persons = stored.Persons }
            : new(stored.Name, level, [new("error", error!.Line, [], []) { Fault = error.Message }], [], 0);

    private bool MayHaveScript(TenantId tenant) => !_profiles.Tenants.TryGet(tenant, out var one) || one.HasScript;

    private async ValueTask<bool> HasActiveAsync(SieveOwner owner)
    {
        if (owner.Level == SieveLevel.User)
        {
            return await _profiles.FindAsync(new MailboxId(owner.Id)) is { HasScript: true };
        }

        return await _profiles.GetAsync(new TenantId(owner.Id)) is { HasScript: true };
    }

    private async ValueTask<Compiled> ReadAsync(SieveOwner owner, string name, HeavyWork.Share? share)
    {
        var dependencies = await ListDependenciesAsync(owner);
        if (await _store.FindAsync(owner, name.Length == 0 ? null : name) is not { } stored)
        {
            return new(null, BytesPerScript, dependencies);
        }

        SieveScript script;
        if (share is null || stored.Content.Length <= QuickBytesMax)
        {
            script = Compile(stored, owner.Level);
        }
        else
        {
            script = await _heavy.RunAsync(share.Value, () => new ValueTask<SieveScript>(Compile(stored, owner.Level)));
        }

        var bytes = BytesPerScript + (BytesPerSourceByte * stored.Content.Length) + (BytesPerPattern * script.Patterns);
        return new(script, bytes, dependencies);
    }

    private async ValueTask<Dependency[]> ListDependenciesAsync(SieveOwner owner)
    {
        if (owner.Level != SieveLevel.User)
        {
            return [Dependency.Of(new TenantId(owner.Id))];
        }

        var mailbox = new MailboxId(owner.Id);
        return AccountProfile.DependenciesOf(mailbox, await _profiles.FindAsync(mailbox));
    }

    private sealed record Compiled(SieveScript? Script, long Bytes, Dependency[] Dependencies);
}
