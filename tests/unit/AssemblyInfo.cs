using Xunit;

// Cluster tests spend most of their time waiting, so run more collections than a small machine has cores.
[assembly: CollectionBehavior(MaxParallelThreads = 6)]
