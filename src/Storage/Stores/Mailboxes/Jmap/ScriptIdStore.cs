using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

internal sealed record IdentifiedScript(string Id, string Name, bool IsActive, byte[] Content);

/// <summary>Lists a user's Sieve scripts with ids, which survive a rename by any protocol.</summary>
internal sealed class ScriptIdStore(ISqlEngine engine)
{
    private const string OfUser = "WHERE mailbox = $1 AND tenant = 0";

    public async ValueTask<ImmutableArray<IdentifiedScript>> ListAsync(MailboxId mailbox)
    {
        while (true)
        {
            var scripts = await engine.ReadAsync(
                session => session.ListAsync(
                    $"SELECT coalesce(jmap_id, ''), name, is_active, content FROM sieve_script {OfUser} ORDER BY name",
                    static row => new IdentifiedScript(row.Text(0), row.Text(1), row.Number(2) != 0, row.Octets(3)),
                    mailbox.Value),
                CancellationToken.None).ConfigureAwait(false);
            if (scripts.All(static script => script.Id.Length > 0))
            {
                return scripts;
            }

            // One row per transaction cannot deadlock with an activation, which locks two.
            foreach (var script in scripts.Where(static script => script.Id.Length == 0))
            {
                _ = await engine.WriteAsync(
                    session => session.RunAsync(
                        $"UPDATE sieve_script SET jmap_id = $3 {OfUser} AND name = $2 AND jmap_id IS NULL",
                        mailbox.Value, script.Name, "R" + RandomNumberGenerator.GetHexString(16, lowercase: true)),
                    CancellationToken.None).ConfigureAwait(false);
            }
        }
    }
}
