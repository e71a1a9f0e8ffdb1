using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <param name="Seed">The key of the features' hashes. It never changes.</param>
/// <param name="Lessons">The <see cref="LessonCounts.Identity"/> of what the model was built from.</param>
internal sealed record JunkModelState(long Seed, long Version, string Lessons);

/// <summary>Stores the classifier's model, and the tenants that have opted out of it.</summary>
internal sealed class JunkModelStore(ISqlEngine engine)
{
    private const string LessonsOfTenant =
        "SELECT l.id FROM junk_lesson l WHERE EXISTS "
        + "(SELECT 1 FROM account a WHERE a.id = l.mailbox AND a.tenant = $1)";

    private const string DeleteVerdicts =
        "DELETE FROM sender_verdict WHERE mailbox IN (SELECT id FROM account WHERE tenant = $1)";

    public async ValueTask<JunkModelState> ReadStateAsync(CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            static session => session.ListAsync(
                "SELECT seed, version, lessons FROM junk_model",
                static row => new JunkModelState(row.Number(0), row.Number(1), row.Text(2))),
            cancellationToken).ConfigureAwait(false))[0];

    public async ValueTask<JunkModel?> ReadAsync(CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            static session => session.ListAsync(
                "SELECT weights, context FROM junk_model", static row => (row.Octets(0), row.Octets(1))),
            cancellationToken).ConfigureAwait(false) is [var (weights, context)]
            ? JunkModel.Read(weights)?.With(JunkContext.Read(context)) : null;

    public Task SaveAsync(JunkModel? model, string lessons, CancellationToken cancellationToken)
    {
        var (weights, context) = (model?.Write() ?? [], model?.Context.Write() ?? []);
        return engine.WriteAsync(
            session => session.RunAsync(
                "UPDATE junk_model SET version = version + 1, lessons = $1, weights = $2, context = $3", lessons,
                weights, context),
            cancellationToken);
    }

    /// <summary>Opting out also deletes the users' lessons and verdicts. All nodes are notified.</summary>
    public async Task SetOptedOutAsync(TenantId tenant, bool isOut, CancellationToken cancellationToken)
    {
        await engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            async session => !isOut
                ? await session.RunAsync("DELETE FROM tenant_junk_opt_out WHERE tenant = $1", tenant.Value)
                    .ConfigureAwait(false)
                : await session.RunAsync(
                    "INSERT INTO tenant_junk_opt_out (tenant) SELECT id FROM tenant WHERE id = $1 "
                    + "ON CONFLICT DO NOTHING", tenant.Value).ConfigureAwait(false)
                + await session.RunAsync(
                    $"DELETE FROM junk_lesson WHERE id IN ({LessonsOfTenant} FOR UPDATE SKIP LOCKED)", tenant.Value)
                    .ConfigureAwait(false)
                + await session.RunAsync(DeleteVerdicts, tenant.Value).ConfigureAwait(false),
            rows => rows > 0 ? ChangeNotice.Of(tenant, Topics.Mail) : default,
            cancellationToken).ConfigureAwait(false);
        if (isOut)
        {
            await DeleteSkippedAsync(tenant, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Deletes the lessons that were locked, and the verdicts that came from them. A transaction that waited for
    /// several lessons could deadlock with a commit, so each has its own.
    /// </summary>
    private async Task DeleteSkippedAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var skipped = await engine.ReadAsync(
            session => session.ListAsync(LessonsOfTenant, static row => row.Number(0), tenant.Value),
            cancellationToken).ConfigureAwait(false);
        foreach (var id in skipped)
        {
            await engine.WriteAsync(
                session => session.RunAsync("DELETE FROM junk_lesson WHERE id = $1", id), cancellationToken)
                .ConfigureAwait(false);
        }

        if (!skipped.IsEmpty)
        {
            await engine.WriteAsync(session => session.RunAsync(DeleteVerdicts, tenant.Value), cancellationToken)
                .ConfigureAwait(false);
        }
    }
}
