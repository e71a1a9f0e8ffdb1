using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests that load a node, or depend on a lease, on a timer or on memory: they run one by one, also across
/// test processes (see <see cref="MachineLock"/>). Other tests may run beside them in a second process.
/// </summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
