using IpvlanActors.Domain.Deciding;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Drives a host that boots after a power cut and meets other hosts, but no registry.</summary>
internal sealed class RebootedHost
{
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);

    /// <summary>Prepares the host's next start.</summary>
    public RebootedHost(TestHost host) =>
        (host.BootId, host.Clock, host.IsRegistryUnreachable) = ("the next boot", _clock, true);

    /// <summary>Lets the host begin to join a cluster, which suspends allocation for 30 s.</summary>
    public async Task Fence(TestNode node)
    {
        var models = node.Context.ReadModels;
        _clock.Advance(TimeSpan.FromSeconds(10));
        models.Writers.Cluster.Current = new(
            [new(node.Context.Host, "h1", "Joining", true, false, IsSelf: true)],
            null
        );
        await Eventually.True(() => models.Fence is TemporaryRefusal, "the host waits for the registry");
    }

    /// <summary>Checks that a request outlasts the node's own hold, then lets the wait for the registry end.</summary>
    public async Task<T> AssertHeld<T>(Task<T> request)
    {
        await Task.Delay(TimeSpan.FromSeconds(1));
        _clock.Advance(TimeSpan.FromSeconds(26));
        await Task.Delay(TimeSpan.FromSeconds(1));
        Assert.False(request.IsCompleted, request.IsCompletedSuccessfully ? $"{await request}" : "the request failed");
        _clock.Advance(TimeSpan.FromSeconds(31));
        return await request.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
