namespace MailCluster.Cluster;

/// <summary>Why an established link ended.</summary>
internal enum LinkEnd
{
    /// <summary>The peer's process or host is gone.</summary>
    Lost,

    /// <summary>The peer said that it is stopping, or that it has dropped this node.</summary>
    PeerLeft,

    /// <summary>Akka missed the peer's heartbeats and closed the connection.</summary>
    Silent,

    /// <summary>No longer occurs. The metric keeps its series.</summary>
    Replaced,

    /// <summary>This node closed the link because the peer is no longer in the table of nodes.</summary>
    NotExpected,

    /// <summary>This node closed the link because it is stopping or has a new incarnation.</summary>
    Leaving,

    /// <summary>No longer occurs. The metric keeps its series.</summary>
    ListenerFault,
}

internal static class LinkEnds
{
    public static string NameOf(LinkEnd end) => end switch
    {
        LinkEnd.Lost => "lost",
        LinkEnd.PeerLeft => "peer_left",
        LinkEnd.Silent => "silent",
        LinkEnd.Replaced => "replaced",
        LinkEnd.NotExpected => "not_expected",
        LinkEnd.Leaving => "leaving",
        _ => "listener_fault",
    };

    public static string TextOf(LinkEnd end) => end switch
    {
        LinkEnd.Lost => "the connection was lost: the node's process or host is down, or the network failed",
        LinkEnd.PeerLeft => "the node left",
        LinkEnd.Silent => "the node stopped sending heartbeats: its process is paused, or the network failed",
        LinkEnd.Replaced => "the node opened a new link",
        LinkEnd.NotExpected => "the node is no longer in the table of nodes",
        LinkEnd.Leaving => "this node left",
        _ => "an internal error occurred; see the log",
    };

    public static bool IsPlanned(LinkEnd end) =>
        end is LinkEnd.PeerLeft or LinkEnd.NotExpected or LinkEnd.Leaving;
}
