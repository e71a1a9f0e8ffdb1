using System.Runtime.Versioning;
using MailCluster.Integration.Support;
using Xunit;

// Three classes run at a time, because most tests wait for other programs and leave a core idle. See Alone.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
[assembly: AssemblyFixture(typeof(SharedProcesses))]
[assembly: SupportedOSPlatform("linux")]
