using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Storage.SealedPasswords;

/// <summary>
/// Seals and unseals all passwords while the nodes run (decision 86). Each batch commits together with its position,
/// so any node can continue, and the direction can change at any time.
/// </summary>
/// <param name="embedded">Null on PostgreSQL.</param>
internal sealed class PasswordSealing(ISqlEngine engine, SqliteMailStore? embedded)
{
    public const string KeyLoss =
        "If the master key is lost, all sealed passwords are lost with it. Keep a copy apart from your backups.";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    public bool IsCluster => embedded is null;

    /// <summary>Seals a store that no node uses, and returns when that is done.</summary>
    public static async Task SealNowAsync(SqliteMailStore store)
    {
        var sealing = new PasswordSealing(store.Engine, store);
        var step = await sealing.BeginAsync(seals: true, CancellationToken.None).ConfigureAwait(false) is { } obstacle
            ? throw new StoreOpenException(obstacle) : JobStep.More();
        while (step.IsMore)
        {
            step = await sealing.StepAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    public ValueTask<SealProgress> ReadAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(SealProgress.ReadAsync, cancellationToken);

    /// <summary>Starts a pass over all rows, unless one in the same direction is running.</summary>
    /// <returns>Why it cannot start, or null.</returns>
    public async Task<string?> BeginAsync(bool seals, CancellationToken cancellationToken)
    {
        var counts = string.Join(" + ", CredentialTable.All.Select(static one => $"(SELECT count(*) FROM {one.Name})"));
        var total = await engine.ReadAsync(session => session.NumberAsync($"SELECT {counts}"), cancellationToken)
            .ConfigureAwait(false);
        var first = new SealProgress(seals ? SealState.Sealing : SealState.Unsealing, 0, long.MinValue, 0, total ?? 0);
        return await engine.ChangeAsync(
            DirectoryScope.All,
            async session =>
            {
                var obstacle = await LockAsync(session).ConfigureAwait(false);
                if (obstacle is null
                    && (await SealProgress.ReadAsync(session).ConfigureAwait(false)).State != first.State)
                {
                    _ = await first.WriteAsync(session).ConfigureAwait(false);
                }

                return obstacle;
            },
            static obstacle => obstacle is null ? ChangeNotice.OfAll(Topics.Jobs) : default, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Only a node that has the master key may run it.</summary>
    public Job CreateJob() => new("password-sealing", JobScope.Cluster, Job.IdleInterval, (_, stop) => StepAsync(stop))
    {
        Trigger = JobTrigger.Settings,
    };

    public async Task<JobStep> StepAsync(CancellationToken cancellationToken)
    {
        var seen = await ReadAsync(cancellationToken).ConfigureAwait(false);
        if (!seen.IsRunning)
        {
            return JobStep.Done;
        }

        // SQLite's log keeps old pages until they are overwritten. A running backup prevents emptying it.
        var hasMoved = (seen.Step <= CredentialTable.All.Count
                || await embedded!.TryEmptyLogAsync().WaitAsync(cancellationToken).ConfigureAwait(false))
            && await engine.WriteAsync(session => AdvanceAsync(session, seen), cancellationToken).ConfigureAwait(false);
        return JobStep.More(pause: hasMoved ? default : RetryPause);
    }

    /// <summary>Waits for every transaction that has a <see cref="CredentialWriter"/>.</summary>
    /// <returns>Why some node could not read sealed passwords, or null.</returns>
    private static async ValueTask<string?> LockAsync(ISqlSession session)
    {
        if (await session.NumberAsync("SELECT is_active FROM data_key FOR UPDATE").ConfigureAwait(false) != 1
            || !session.Secrets.HasKey)
        {
            return "Every node needs the master key first. Set Store.MasterKeyFile, and restart the nodes.";
        }

        return null;
    }

    private async ValueTask<bool> AdvanceAsync(ISqlSession session, SealProgress seen)
    {
        // Unlike FOR UPDATE, this lock lets the writers of passwords pass.
        _ = await session.RunAsync("UPDATE data_key SET password_step = password_step").ConfigureAwait(false);
        return await SealProgress.ReadAsync(session).ConfigureAwait(false) == seen
            && await RunAsync(session, seen).ConfigureAwait(false) is { } next
            && await next.WriteAsync(session).ConfigureAwait(false) == 1;
    }

    /// <returns>Null if the batch must be repeated.</returns>
    private async ValueTask<SealProgress?> RunAsync(ISqlSession session, SealProgress at)
    {
        var (seals, next) = (at.State == SealState.Sealing, at with { Step = at.Step + 1, Position = long.MinValue });
        if (CredentialTable.All.ElementAtOrDefault(at.Step) is { } table)
        {
            var ids = await table.ListBatchAsync(session, at.Position).ConfigureAwait(false);
            return ids.IsEmpty ? next
                : await table.ConvertAsync(session, seals, at.Position, ids[^1], IsCluster).ConfigureAwait(false)
                    ? at with { Position = ids[^1], Done = Math.Min(at.Done + ids.Length, at.Total) } : null;
        }

        if (seals && !IsCluster && at.Step == CredentialTable.All.Count)
        {
            foreach (var each in CredentialTable.All)
            {
                await TableRewrite.RunAsync(session, each.Name).ConfigureAwait(false);
            }

            return next;
        }

        return at with { State = seals ? SealState.Sealed : SealState.Unsealed, Done = at.Total };
    }
}
