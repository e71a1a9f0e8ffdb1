using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Lookups;

/// <summary>Collects the queries of a <see cref="ReadGroup"/>. Those that come later run on their own.</summary>
internal sealed class GroupedSession(ISqlReader engine) : ISqlSession, IHeldQueries
{
    private readonly TaskCompletionSource _answered = new();
    private List<SqlLookup>? _held = [];

    public SecretProtector Secrets => engine.Secrets;

    /// <summary>Returns the session of the group that is collecting on this thread, or null.</summary>
    public static GroupedSession? Find(ISqlReader engine) =>
        ReadGroup.Current is { } group ? (GroupedSession)(group.Queries ??= new GroupedSession(engine)) : null;

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values) =>
        this.LookUpAsync(sql, read, values);

    public ValueTask LookUpAsync(params SqlLookup[] lookups)
    {
        _held?.AddRange(lookups);
        return new(_held is null ? engine.LookUpAsync(lookups, CancellationToken.None) : _answered.Task);
    }

    public void Send() => _ = SendAsync();

    public ValueTask<int> RunAsync(string sql, params object?[] values) => throw ReadOnly();

    public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "") => throw ReadOnly();

    private static NotSupportedException ReadOnly() => new("A group of reads cannot write.");

    private async Task SendAsync()
    {
        var reading = engine.LookUpAsync([.. Interlocked.Exchange(ref _held, null)!], CancellationToken.None);
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _answered.SetFromTask(reading);
    }
}
