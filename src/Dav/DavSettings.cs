namespace MailCluster.Dav;

/// <summary>The settings and callbacks that the node supplies.</summary>
/// <param name="CountRequest">Receives the method, the status and the duration of each request.</param>
internal sealed record DavSettings(int MaxRequestsPerUser, Action<string, int, TimeSpan> CountRequest);
