namespace MailCluster.Simulation;

/// <summary>Thrown when a run violates an invariant.</summary>
/// <param name="invariant">The invariant's number, such as I1, or the name of another guarantee.</param>
internal sealed class InvariantBrokenException(string invariant, string what) : Exception($"{invariant}: {what}")
{
    public string Invariant => invariant;
}
