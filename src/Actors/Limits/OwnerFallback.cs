namespace MailCluster.Actors.Limits;

/// <summary>Selects how a limit is checked if the node that counts it does not answer (decision 17).</summary>
internal enum OwnerFallback
{
    /// <summary>It waits for a takeover, so that the limit is never exceeded.</summary>
    Wait,

    /// <summary>If that node has failed, this node counts its own clients. In all other cases it waits.</summary>
    CountLocally,

    /// <summary>Like CountLocally, but it waits only for a planned move, because the caller goes on anyway.</summary>
    Admit,
}
