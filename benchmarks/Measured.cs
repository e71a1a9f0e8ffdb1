namespace MailCluster.Benchmarks;

/// <summary>Checks the preconditions of a measurement.</summary>
internal static class Measured
{
    /// <exception cref="InvalidOperationException">The benchmark would measure the wrong thing.</exception>
    public static void Demand(bool isSo)
    {
        if (!isSo)
        {
            throw new InvalidOperationException("Not what was to be measured.");
        }
    }
}
