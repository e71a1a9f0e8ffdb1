namespace MailCluster.Conformance;

/// <summary>Thrown when the server under test does not accept a connection.</summary>
internal sealed class UnreachableTargetException(TargetEndpoint endpoint, string reason)
    : Exception($"No connection to {endpoint}: {reason}");
