using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>The collection for tests that take measurements. They run one at a time, after all other tests.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
