using MailCluster.Storage.History;

namespace MailCluster.Storage.Backups;

/// <summary>Says which body ids mean the same body in a backup and in the running store.</summary>
/// <param name="SameBelow">The lowest id that may have another meaning.</param>
internal readonly record struct BackupLineage(long SameBelow)
{
    private const string FindNext = """
        SELECT (SELECT later.id FROM history later WHERE later.number > h.number ORDER BY later.number LIMIT 1)
        FROM history h WHERE h.id = $1
        """;

    /// <summary>Two stores share no id. After an accepted restore, only the ids from before it are shared.</summary>
    /// <param name="history">The newest history id of the backup.</param>
    public static async ValueTask<BackupLineage> ReadAsync(ISqlSession session, string history)
    {
        var found = await session.ListAsync(FindNext, static row => row.TextOrNull(0), history).ConfigureAwait(false);
        return found switch
        {
            [null] => new(long.MaxValue),
            [var next] => new(AcceptedRestore.Parse(next)?.BlockId ?? 0),
            _ => new(0),
        };
    }

    public bool Shares(long body) => body > 0 && body < SameBelow;
}
