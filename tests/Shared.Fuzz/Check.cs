namespace MailCluster.Shared.Fuzz;

/// <summary>Asserts a property that a fuzz target must keep for every input.</summary>
internal static class Check
{
    public static void That(bool holds, string what)
    {
        if (!holds)
        {
            throw new InvalidOperationException("Broken: " + what);
        }
    }
}
