using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>A domain's choices. Null means the default.</summary>
/// <param name="DkimAlgorithms">The algorithms that may sign.</param>
/// <param name="DkimRotationDays">How long a key signs before its successor is created.</param>
internal sealed record DomainSettings(string[]? DkimAlgorithms, int? DkimRotationDays, string? MtaStsMode)
{
    /// <summary>The switches that the host or the plan has turned off. Only discovery reads them.</summary>
    public UserSwitches Off { get; init; }

    public bool Allows(string algorithm) => DkimAlgorithms?.Contains(algorithm) ?? true;

    /// <summary>Returns the keys whose records the domain should publish.</summary>
    public ImmutableArray<SigningKey> ToPublish(ImmutableArray<SigningKey> keys) =>
        [.. keys.Where(key => key.IsActive || Allows(key.Algorithm))];
}

/// <summary>Stores <see cref="DomainSettings"/>. All nodes are notified of a change.</summary>
internal sealed class DomainSettingStore(ISqlEngine engine)
{
    public const string DkimRotationDays = "dkim_rotation_days";
    public const string RelayTrust = "relay_trust";

    private const string DkimAlgorithms = "dkim_algorithms";
    private const string MtaStsMode = "mta_sts_mode";

    private const string Find =
        "SELECT s.name, s.value FROM domain d JOIN domain_setting s ON s.domain = d.id WHERE d.folded IN ($1, $2)";

    private const string Set =
        "INSERT INTO domain_setting (domain, name, value) SELECT id, $2, $3 FROM domain WHERE id = $1 "
        + "ON CONFLICT (domain, name) DO UPDATE SET value = excluded.value "
        + "WHERE domain_setting.value <> excluded.value";

    /// <summary>Returns the defaults for an unknown domain.</summary>
    public async ValueTask<DomainSettings> FindAsync(string domain, CancellationToken cancellationToken)
    {
        var folded = DomainName.Fold(domain);
        var rows = await engine.ReadAsync(
            session => session.ListAsync(
                Find, static row => (Name: row.Text(0), Value: row.Text(1)), folded,
                DomainName.OtherForm(folded) ?? folded),
            cancellationToken).ConfigureAwait(false);
        string? Value(string name) => rows.FirstOrDefault(row => row.Name == name).Value;
        return new(
            Value(DkimAlgorithms)?.Split(','),
            Value(DkimRotationDays) is { } days ? int.Parse(days, CultureInfo.InvariantCulture) : null,
            Value(MtaStsMode));
    }

    /// <summary>Returns the value of <see cref="DomainSettings.Off"/>.</summary>
    public async ValueTask<UserSwitches> FindOffAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        const string Sql = $"SELECT t.host_switches_off | {SwitchSql.Planned} FROM tenant t WHERE t.id = $1";
        var bits = await engine.ReadAsync(session => session.NumberAsync(Sql, tenant.Value), cancellationToken)
            .ConfigureAwait(false);
        return (UserSwitches)(bits ?? 0);
    }

    /// <summary>A changed rotation is due at once.</summary>
    public Task SetDkimAsync(
        DomainId domain, string[]? algorithms, int? rotationDays, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain),
            async session =>
            {
                var list = algorithms is null ? null : string.Join(',', algorithms);
                var days = rotationDays?.ToString(CultureInfo.InvariantCulture);
                var changed = await SetAsync(session, domain, DkimAlgorithms, list).ConfigureAwait(false)
                    + await SetAsync(session, domain, DkimRotationDays, days).ConfigureAwait(false);
                return changed == 0 ? 0 : changed + await session.RunAsync(
                    "UPDATE domain_setting SET due = 0 WHERE domain = $1 AND name = $2", domain.Value, DkimRotationDays)
                    .ConfigureAwait(false);
            },
            changed => changed > 0 ? ChangeNotice.Of(domain, Topics.Jobs) : default, cancellationToken);

    public Task SetMtaStsAsync(DomainId domain, string? mode, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain), session => SetAsync(session, domain, MtaStsMode, mode),
            changed => changed > 0 ? ChangeNotice.Of(domain, Topics.Jobs) : default, cancellationToken);

    /// <param name="relay">The value of <see cref="DomainRecord.Relay"/>. Null also ends the trust.</param>
    public Task SetRelayAsync(DomainRecord domain, string? relay, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain),
            async session => await SetRelayAsync(session, domain.Id, relay).ConfigureAwait(false)
                + (relay is null ? await SetAsync(session, domain.Id, RelayTrust, null).ConfigureAwait(false) : 0),
            changed => changed > 0 ? ChangeNotice.OfDomain(domain.Name, Topics.Private) : default, cancellationToken);

    /// <param name="networks">The value of <see cref="DomainRecord.TrustedServers"/>.</param>
    public Task SetTrustAsync(DomainRecord domain, string? networks, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain), session => SetAsync(session, domain.Id, RelayTrust, networks),
            changed => changed > 0 ? ChangeNotice.OfDomain(domain.Name, Topics.Private) : default, cancellationToken);

    public static ValueTask<int> SetRelayAsync(ISqlSession session, DomainId domain, string? relay) =>
        SetAsync(session, domain, "relay", relay);

    /// <summary>Counts the queued copies that wait for the domain's relay hosts.</summary>
    public async ValueTask<long> CountRelayedAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var name = DomainName.ToAscii(domain.Name);
        return await engine.ReadAsync(
            session => session.NumberAsync(OutboundSql.CountWaiting, (long)QueueKey.ShardOf(name), name),
            cancellationToken).ConfigureAwait(false) ?? 0;
    }

    /// <param name="value">Null removes the setting.</param>
    public static ValueTask<int> SetAsync(ISqlSession session, DomainId domain, string name, string? value) =>
        value is null
            ? session.RunAsync("DELETE FROM domain_setting WHERE domain = $1 AND name = $2", domain.Value, name)
            : session.RunAsync(Set, domain.Value, name, value);
}
