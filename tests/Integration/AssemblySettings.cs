using Xunit;

// Two classes at a time: most tests wait for one program after another, which leaves a core idle. See Alone.
[assembly: CollectionBehavior(MaxParallelThreads = 2)]
