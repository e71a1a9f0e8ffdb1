namespace MailCluster.Testing;

/// <summary>Measures how much code allocates after it has warmed up.</summary>
public static class SteadyState
{
    private const int Rounds = 3;

    /// <summary>
    /// Returns the fewest bytes that this thread allocates in any of three rounds, because JIT compilation or a garbage
    /// collection can distort a single round.
    /// </summary>
    public static long AllocatedBy(Action round)
    {
        var least = long.MaxValue;
        for (var i = 0; i < Rounds; i++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            round();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
