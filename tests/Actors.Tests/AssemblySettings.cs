using Xunit;

// More classes run at a time than a small machine has cores, because many store tests wait for a timeout or a server.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
