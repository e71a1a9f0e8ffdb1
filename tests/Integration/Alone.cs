using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests that start a cluster, load a node, or depend on a timer or on memory: they run one by one, after all others.
/// </summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
