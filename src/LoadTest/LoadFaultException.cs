namespace MailCluster.LoadTest;

/// <summary>Thrown when a run cannot start or continue. The message gives the cause and how to fix it.</summary>
/// <param name="faults">The errors; each is printed on its own line.</param>
public sealed class LoadFaultException(params string[] faults)
    : Exception(string.Join(Environment.NewLine, faults));
