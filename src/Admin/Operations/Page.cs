namespace MailCluster.Frontend.Admin;

/// <param name="Next">Pass it as "after" to get the next page. Null on the last page.</param>
public sealed record Page<T>(IReadOnlyList<T> Items, string? Next);
