namespace MailCluster.Storage.ObjectStorage;

/// <summary>Stores how far an unfinished move or audit has come, so that any node can continue it.</summary>
internal sealed class SavedWalks(ISqlEngine engine, TimeProvider time)
{
    /// <summary>After a longer pause, the results so far are too old to report.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(7);

    /// <summary>Returns null unless the last run of the command had these options and is unfinished.</summary>
    public ValueTask<string?> FindAsync(string command, string options, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT progress FROM body_walk WHERE command = $1 AND options = $2 AND saved > $3",
                static row => row.Text(0), command, options, (time.GetUtcNow() - Lifetime).ToUnixTimeMilliseconds()),
            cancellationToken);

    public Task SaveAsync(string command, string options, string progress, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "INSERT INTO body_walk (command, options, progress, saved) VALUES ($1, $2, $3, $4) "
                + "ON CONFLICT (command) DO UPDATE SET options = $2, progress = $3, saved = $4",
                command, options, progress, time.GetUtcNow().ToUnixTimeMilliseconds()),
            cancellationToken);

    public Task RemoveAsync(string command, CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        session => session.RunAsync("DELETE FROM body_walk WHERE command = $1", command), cancellationToken);
}
