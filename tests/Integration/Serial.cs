using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests that need much CPU time but depend on no timer, such as those of a cluster with a long lease. They run one by
/// one after the other tests of their process. Unlike <see cref="Alone"/>, they do not wait for other processes.
/// </summary>
[CollectionDefinition(nameof(Serial), DisableParallelization = true)]
public sealed class Serial;
