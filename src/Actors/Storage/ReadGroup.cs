namespace MailCluster.Actors.Storage;

/// <summary>
/// Lets independent reads share a round trip to PostgreSQL. The first query of each read that starts inside
/// <see cref="Run"/> is held back, and all are sent when it returns. They must read through indexes, and fail together.
/// </summary>
internal sealed class ReadGroup
{
    private const int ReadsMax = 128;

    [ThreadStatic]
    private static ReadGroup? s_current;

    /// <summary>The group that is collecting reads on this thread, or null.</summary>
    public static ReadGroup? Current => s_current;

    /// <summary>The store sets it at the first read.</summary>
    public IHeldQueries? Queries { get; set; }

    /// <summary>Runs a read for each item, in groups of a bounded size.</summary>
    public static async Task<List<TResult>> ReadAllAsync<T, TResult>(
        IEnumerable<T> items, Func<T, ValueTask<TResult>> read)
    {
        List<TResult> results = [];
        foreach (var some in items.Chunk(ReadsMax))
        {
            Task<TResult>[] reads = [];
            Run(() => reads = Array.ConvertAll(some, item => read(item).AsTask()));
            results.AddRange(await Task.WhenAll(reads));
        }

        return results;
    }

    /// <param name="start">Starts the reads, and must not wait for them.</param>
    public static void Run(Action start)
    {
        var (outer, group) = (s_current, new ReadGroup());
        s_current = group;
        try
        {
            start();
        }
        finally
        {
            s_current = outer;
            group.Queries?.Send();
        }
    }
}

internal interface IHeldQueries
{
    void Send();
}
