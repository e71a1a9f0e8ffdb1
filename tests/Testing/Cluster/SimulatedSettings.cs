using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sieve;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The stored settings that a delivery reads. A mailbox that is not in <see cref="Addresses"/> has none, and its copies
/// get no delivery fields.
/// </summary>
internal sealed class SimulatedSettings(TimeProvider time)
    : IQuotaStore, ISieveDeliveryStore, IProfileStore, IAutoReplyStore, ISendingStore, ISieveContent
{
    event Action? IQuotaStore.Changed { add { } remove { } }

    /// <summary>Runs before each read, and may be slow or fail.</summary>
    public Func<Task> Query { get; init; } = static () => Task.CompletedTask;

    public ListedDirectory Directory { get; init; } = new();

    public Dictionary<MailboxId, string> Addresses { get; init; } = [];

    public Dictionary<MailboxId, string> Scripts { get; init; } = [];

    public ArchiveTarget? Archive { get; init; }

    /// <summary>Returns the mailbox that takes no deliveries now.</summary>
    public Func<MailboxId?> Held { get; init; } = static () => null;

    public ProfileCache Cache { get; } = new(ProfileCache.DefaultBytes, TimeSpan.FromMinutes(1), time);

    public async ValueTask<AccountProfile?> FindProfileAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        if (await FindAsync(new LimitTarget.Mailbox(mailbox), cancellationToken) is not { } levels)
        {
            return null;
        }

        var move = Held() == mailbox ? MoveState.Held : MoveState.None;
        return new(levels.Name, new(new(1), levels with { Move = move })) { HasScript = Scripts.ContainsKey(mailbox) };
    }

    public ValueTask<TenantProfile> ReadProfileAsync(TenantId tenant, CancellationToken cancellationToken) =>
        ReadAsync(() => new TenantProfile { Archive = Archive?.Tenant == tenant ? Archive : null });

    public ValueTask<LimitLevels?> FindAsync(LimitTarget target, CancellationToken cancellationToken) => ReadAsync(() =>
        target is LimitTarget.Mailbox { Id: var mailbox } && Addresses.TryGetValue(mailbox, out var address)
            ? new LimitLevels(
                address, MailboxLimits.Inherited, MailboxLimits.Inherited, MailboxLimits.Inherited, mailbox)
            : null);

    public ValueTask<StoredScript?> FindAsync(SieveOwner owner, string? name) =>
        ReadAsync<StoredScript?>(() => new("main", true, Encoding.UTF8.GetBytes(Scripts[new(owner.Id)]), default));

    public ValueTask<bool> HasMarkAsync(MailboxId mailbox, string key, DateTimeOffset now) => ReadAsync(() => false);

    public Func<string, string> DecoderFor(ReadOnlyMemory<byte> header) => static text => text;

    public ValueTask<ImmutableArray<MailboxId>> ListMailboxesAsync(
        DateTimeOffset now, int limit, CancellationToken cancellationToken) => new(ImmutableArray<MailboxId>.Empty);

    public ValueTask<SendingRules> ReadRulesAsync(CancellationToken cancellationToken) => new(new SendingRules());

    public ValueTask<ImmutableArray<SendAsGrant>> ListGrantsAsync(
        AccountId user, CancellationToken cancellationToken) => new(ImmutableArray<SendAsGrant>.Empty);

    public ValueTask<SieveBody> ReadBodyAsync(FilteredMessage message) =>
        throw new NotSupportedException();

    public ValueTask<AutoReply?> FindAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<bool> SetAsync(MailboxId mailbox, AutoReply? reply, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<bool> TryTakeTurnAsync(
        MailboxId mailbox, string sender, DateTimeOffset since, DateTimeOffset now,
        CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<DirectoryChange> ChangeAsync(
        LimitTarget target, Func<MailboxLimits, MailboxLimits> change, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<long> UsedOctetsAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<long> UsedByTenantAsync(TenantId tenant, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<RetentionPage> ListRetentionAsync(
        MailboxId after, int? presetDays, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<int?> ShortestRetentionAsync(CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<ExpiredMessages> ListExpiredAsync(
        MailboxId mailbox, DateTimeOffset before, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    private async ValueTask<T> ReadAsync<T>(Func<T> read)
    {
        await Query();
        return read();
    }
}
