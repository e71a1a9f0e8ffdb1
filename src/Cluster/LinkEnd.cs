namespace MailCluster.Frontend.Cluster;

/// <summary>Why a link that was made is no more.</summary>
internal enum LinkEnd
{
    /// <summary>The peer's process or host is gone, or frames are missing.</summary>
    Lost,

    /// <summary>The peer said Goodbye.</summary>
    PeerLeft,

    /// <summary>Akka has missed the heartbeats of the peer, and has closed the connection.</summary>
    Silent,

    /// <summary>The peer has begun a new link: the old one is over and only this side did not know.</summary>
    Replaced,

    /// <summary>This node closed it: the peer is not expected any more.</summary>
    NotExpected,

    /// <summary>This node closed it: it ends, or has a new incarnation.</summary>
    Leaving,

    /// <summary>A fault of ours in what the link's frames are handed to.</summary>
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
