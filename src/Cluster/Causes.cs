namespace MailCluster.Cluster;

internal static class Causes
{
    /// <summary>
    /// Returns the message of the innermost exception. <see cref="Exception.GetBaseException"/> stops short of it in
    /// the aggregate exceptions that Akka.Remote throws.
    /// </summary>
    public static string Innermost(Exception failure) =>
        failure.InnerException is { } inner ? Innermost(inner) : failure.Message;
}
