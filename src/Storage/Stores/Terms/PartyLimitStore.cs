using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>The limits of one tenant, domain or mailbox, as both parties have set them.</summary>
internal sealed record TargetLimits(PartyLimit Storage, PartyLimit Warning, KeptRetention Retention);

/// <summary>Changes the host's and the tenant's limits together. <see cref="QuotaStore"/> reads them.</summary>
internal sealed class PartyLimitStore(ISqlEngine engine)
{
    /// <param name="byParty">Adds the node's configured defaults to the stored values.</param>
    /// <param name="change">Runs inside the transaction. If it returns null, nothing is written.</param>
    /// <returns>Conflict if nothing was to be written.</returns>
    public Task<DirectoryChange> ChangeAsync(
        LimitTarget target, Func<LimitLevels, PartyLimits> byParty, Func<TargetLimits, TargetLimits?> change,
        CancellationToken cancellationToken) => QuotaStore.ChangeAsync(
        engine, target, session => ChangeAsync(session, target, byParty, change),
        cancellationToken);

    /// <summary>Replaces the exceptions for kept retention times by the host's own values.</summary>
    public async ValueTask<LimitLevels> WithoutExceptionsAsync(LimitLevels stored, CancellationToken cancellationToken)
    {
        var domain = Folded.Domain(stored.Name[(stored.Name.LastIndexOf('@') + 1)..]);
        var ofDomain = await ReadAsync(stored.Domain, stored.OwnDomain, "domain WHERE folded", domain)
            .ConfigureAwait(false);
        var ofMailbox = await ReadAsync(stored.Mailbox, stored.OwnMailbox, "account WHERE id", stored.Id?.Value)
            .ConfigureAwait(false);
        return stored with { Domain = ofDomain, Mailbox = ofMailbox };

        async ValueTask<MailboxLimits> ReadAsync(MailboxLimits host, MailboxLimits own, string row, object? key)
        {
            if (host.RetentionDays is null || own.RetentionDays is null)
            {
                return host;
            }

            var sql =
                $"SELECT CASE kept_days WHEN retention_days THEN host_days ELSE retention_days END FROM {row} = $1";
            var days = await engine.ReadAsync(session => session.NumberAsync(sql, key), cancellationToken)
                .ConfigureAwait(false);
            return host with { RetentionDays = (int?)days };
        }
    }

    /// <summary>Lists the tenant's own retention times in a tenant or a domain.</summary>
    public ValueTask<OwnRetentions> ListOwnAsync(LimitTarget target, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ListOwnAsync(session, target), cancellationToken);

    /// <summary>Makes the host's retention times apply throughout a tenant or a domain.</summary>
    /// <param name="isConfirmed">Runs inside the transaction.</param>
    /// <returns>Conflict if the change is not confirmed.</returns>
    public Task<DirectoryChange> EnforceAsync(
        LimitTarget target, Func<OwnRetentions, bool> isConfirmed, CancellationToken cancellationToken)
    {
        return QuotaStore.ChangeAsync(engine, target, RunAsync, cancellationToken);

        async ValueTask<DirectoryChange> RunAsync(ISqlSession session)
        {
            var own = await ListOwnAsync(session, target).ConfigureAwait(false);
            if (!isConfirmed(own))
            {
                return DirectoryChange.Conflict;
            }

            await own.EnforceAsync(session).ConfigureAwait(false);
            return DirectoryChange.Done;
        }
    }

    /// <summary>Records the configured default. A node must call this before it removes expired mail.</summary>
    public async Task SetConfiguredRetentionAsync(long days, CancellationToken cancellationToken)
    {
        var known = await engine.ReadAsync(OwnRetentions.ConfiguredDays.ReadAsync, cancellationToken)
            .ConfigureAwait(false);
        if (known is null)
        {
            // The earlier default is unknown, so the values in force stay as they are.
            _ = await engine.WriteBookkeepingAsync(RecordAsync, cancellationToken).ConfigureAwait(false);
        }
        else if (known != days)
        {
            var notice = ChangeNotice.OfAll(Topics.Limits);
            _ = await engine.ChangeAsync(DirectoryScope.All, notice, KeepAsync, cancellationToken)
                .ConfigureAwait(false);
        }

        async ValueTask<DirectoryChange> RecordAsync(ISqlSession session)
        {
            await OwnRetentions.ConfiguredDays.WriteAsync(session, days).ConfigureAwait(false);
            return DirectoryChange.Done;
        }

        async ValueTask<DirectoryChange> KeepAsync(ISqlSession session)
        {
            var own = await OwnRetentions.OfHostAsync(session).ConfigureAwait(false);
            await OwnRetentions.ConfiguredDays.WriteAsync(session, days).ConfigureAwait(false);
            await own.KeepAsync(session).ConfigureAwait(false);
            return DirectoryChange.Done;
        }
    }

    /// <summary>Returns whether the host has set a longer retention time for a mailbox of the domain.</summary>
    public async ValueTask<bool> HasLongerRetentionAsync(string domain, long days, CancellationToken cancellationToken)
    {
        const string Longer = """
            SELECT id FROM account WHERE domain = (SELECT id FROM domain WHERE folded = $1)
                AND retention_days NOT BETWEEN 0 AND $2 AND retention_days <> coalesce(kept_days, 0) LIMIT 1
            """;
        var found = await engine.ReadAsync(
            session => session.NumberAsync(Longer, Folded.Domain(domain), days), cancellationToken)
            .ConfigureAwait(false);
        return found is not null;
    }

    private static async ValueTask<DirectoryChange> ChangeAsync(
        ISqlSession session, LimitTarget target, Func<LimitLevels, PartyLimits> byParty,
        Func<TargetLimits, TargetLimits?> change)
    {
        if (await QuotaStore.FindAsync(session, target).ConfigureAwait(false) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        var stored = byParty(found);
        var retention = await FindRetentionAsync(session, target, found, stored.Retention).ConfigureAwait(false);
        if (change(new(stored.Storage, stored.Warning, retention)) is not { } now)
        {
            return DirectoryChange.Conflict;
        }

        var own = OwnRetentions.None;
        if (now.Retention != retention)
        {
            own = await ListOwnAsync(session, target).ConfigureAwait(false);
        }

        var written = await WriteAsync(session, target, found, now).ConfigureAwait(false);
        await own.KeepAsync(session).ConfigureAwait(false);
        return written;
    }

    private static ValueTask<DirectoryChange> WriteAsync(
        ISqlSession session, LimitTarget target, LimitLevels found, TargetLimits now)
    {
        var (table, where, key) = QuotaStore.RowOf(target, found);
        var (storage, warning, retention) = now;
        var level = retention.Level;
        var columns = QuotaStore.SetLimits;
        List<object?> values =
            [key, storage.At(Party.Host, level), warning.At(Party.Host, level), retention.Stored.At(Party.Host, level)];
        if (level != LimitLevel.Tenant)
        {
            columns += ", own_storage_octets = $5, own_retention_days = $6, kept_days = $7, host_days = $8";
            values.Add(storage.At(Party.Tenant, level));
            values.Add(retention.AsSet.At(Party.Tenant, level));
            values.Add(retention.Days);
            values.Add(retention.AsSet.At(Party.Host, level));
        }

        return session.ChangeRowAsync($"UPDATE {table} SET {columns} WHERE {where}", [.. values]);
    }

    private static async ValueTask<KeptRetention> FindRetentionAsync(
        ISqlSession session, LimitTarget target, LimitLevels found, PartyLimit stored)
    {
        var level = target switch
        {
            LimitTarget.Tenant => LimitLevel.Tenant,
            LimitTarget.Domain => LimitLevel.Domain,
            _ => LimitLevel.Mailbox,
        };
        var plain = new KeptRetention(stored, level);
        if (stored.At(Party.Tenant, level) is null || stored.At(Party.Host, level) is null)
        {
            return plain;
        }

        var (table, where, key) = QuotaStore.RowOf(target, found);
        var rows = await session.ListAsync(
            $"SELECT kept_days, host_days FROM {table} WHERE {where}",
            row => OwnRetentions.Split(stored, level, row.NumberOrNull(0), row.NumberOrNull(1)), key)
            .ConfigureAwait(false);
        return rows.FirstOrDefault(plain);
    }

    private static async ValueTask<OwnRetentions> ListOwnAsync(ISqlSession session, LimitTarget target)
    {
        if (target is LimitTarget.Tenant tenant)
        {
            var id = await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(tenant.Name))
                .ConfigureAwait(false);
            return await OwnRetentions.OfTenantAsync(session, id ?? 0).ConfigureAwait(false);
        }

        if (target is LimitTarget.Domain domain)
        {
            var found = await session.FindDomainAsync(domain.Name).ConfigureAwait(false);
            return await OwnRetentions.OfDomainAsync(session, found?.Id.Value ?? 0).ConfigureAwait(false);
        }

        return OwnRetentions.None;
    }
}
