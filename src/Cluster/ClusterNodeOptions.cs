using System.Net;
using MailCluster.Actors.Cluster;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Cluster;

/// <summary>The part of the configuration that a node needs to join a cluster.</summary>
internal sealed record ClusterNodeOptions
{
    public required string Name { get; init; }

    public required string DataDirectory { get; init; }

    public required string ConnectionString { get; init; }

    public required PostgresStoreOptions Store { get; init; }

    /// <summary>The first address of Cluster.Endpoint. <see cref="LinkEndpoints"/> serves the others.</summary>
    public required IPEndPoint Endpoint { get; init; }

    /// <summary>The host and port at which other nodes connect to this one.</summary>
    public required string AdvertisedAddress { get; init; }

    public bool AcceptsMailWhenCutOff { get; init; } = true;

    public required TimeSpan LeaseDuration { get; init; }

    public required LinkOptions Links { get; init; }

    /// <summary>Receives the membership before the node joins. It can still be read after a failed start.</summary>
    public Action<ClusterMember>? OnJoining { get; init; }

    public MigrationGuard BeforeMigration { get; init; } = static (_, _) => ValueTask.CompletedTask;
}
