namespace MailCluster.Conformance;

/// <summary>Thrown when the server under test does not accept a connection.</summary>
internal sealed class UnreachableTargetException(Place place, string reason)
    : Exception($"No connection to {place}: {reason}");
