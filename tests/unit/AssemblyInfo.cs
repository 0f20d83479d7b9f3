using Xunit;

// Tests also wait for the disk and for other threads, so run more collections than a small machine has cores.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
