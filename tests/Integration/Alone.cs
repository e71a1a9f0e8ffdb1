using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests that start a cluster, load a node, or depend on a timer or on memory: they run one by one, after the other
/// tests of their process. A full run has a second test process beside it.
/// </summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
