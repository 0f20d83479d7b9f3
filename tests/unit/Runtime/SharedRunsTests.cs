using System.Threading.Channels;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class SharedRunsTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly SharedRuns<string> _runs = new();
    private readonly Channel<TaskCompletionSource> _started = Channel.CreateUnbounded<TaskCompletionSource>();

    [Fact]
    public async Task Callers_that_arrive_during_a_run_share_the_next_one()
    {
        var (first, second, third) = (Call("a"), Call("a"), Call("a"));

        (await NextStarted()).SetResult();
        await first;
        var shared = await NextStarted();
        Assert.False(second.IsCompleted || third.IsCompleted);

        shared.SetResult();
        await Task.WhenAll(second, third);
        Assert.Equal(0, _started.Reader.Count);
    }

    [Fact]
    public async Task Failure_reaches_only_the_callers_of_that_run()
    {
        var (first, second) = (Call("a"), Call("a"));

        (await NextStarted()).SetException(new IOException());
        (await NextStarted()).SetResult();

        await Assert.ThrowsAsync<IOException>(() => first);
        await second;
    }

    [Fact]
    public void Different_keys_run_concurrently()
    {
        _ = (Call("a"), Call("b"));

        Assert.Equal(2, _started.Reader.Count);
    }

    private Task Call(string key) => _runs.Run(key, Start).WaitAsync(Limit);

    private Task Start()
    {
        var operation = new TaskCompletionSource();
        _started.Writer.TryWrite(operation);
        return operation.Task;
    }

    private Task<TaskCompletionSource> NextStarted() => _started.Reader.ReadAsync().AsTask().WaitAsync(Limit);
}
