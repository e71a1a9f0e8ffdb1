namespace MailCluster.Frontend.Cluster;

internal static partial class LinkLog
{
    [LoggerMessage(3100, LogLevel.Information,
        "Link to node {Node} ({Name}, incarnation {Incarnation}) is up in wire version {WireVersion}; it runs {ProgramVersion}")]
    public static partial void Up(
        ILogger log, int node, string name, long incarnation, int wireVersion, string programVersion);

    [LoggerMessage(EventId = 3101, Message =
        "Link to node {Node} (incarnation {Incarnation}) ended: {Reason}")]
    public static partial void Down(
        ILogger log, LogLevel level, int node, long incarnation, LinkEnd reason);

    [LoggerMessage(EventId = 3102, Message =
        "Node {Node} ({Name}) at {Address} cannot be linked: {Problem}")]
    public static partial void DialFailed(
        ILogger log, LogLevel level, int node, string name, string address, string problem);

    [LoggerMessage(EventId = 3103, Message =
        "{Source} at the port of links was refused: {Problem}")]
    public static partial void HandshakeRefused(ILogger log, LogLevel level, string source, string problem);

    [LoggerMessage(3104, LogLevel.Error, "A frame from node {Node} met a fault of ours; the link is closed")]
    public static partial void ListenerFault(ILogger log, int node, Exception fault);

    [LoggerMessage(3106, LogLevel.Information, "Certificate {File} of the links was read anew")]
    public static partial void CertificateReloaded(ILogger log, string file);

    [LoggerMessage(3107, LogLevel.Error, "{Problem} The certificate in use for links stays in use")]
    public static partial void CertificateBroken(ILogger log, string problem);
}
