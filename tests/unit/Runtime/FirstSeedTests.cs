using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests creating a cluster from hosts that have so far only run standalone.</summary>
[Trait("run", "ci")]
public sealed class FirstSeedTests
{
    private readonly int[] _ports = FreePort.Take(2);
    private readonly OffsetClock _clock = new();

    [Fact]
    public async Task First_seed_host_waits_for_a_silent_peer_and_forms_the_cluster_once_the_peer_refuses_TCP()
    {
        // Linux drops connection attempts while the accept queue is full.
        using var silent = new TcpListener(IPAddress.Loopback, _ports[1]);
        silent.Start(backlog: 0);
        using var queued = new TcpClient();
        await queued.ConnectAsync(IPAddress.Loopback, _ports[1]);

        await using var host = new ClusterHost("h1", "10.0.0.1", _ports[0], _ports[0]) { Clock = _clock };
        await RestartWithSeeds(host);
        await AssertWaits(host, "'ipvlanctl cluster form' to create it now");

        silent.Stop();
        await Eventually.True(() => host.ReadModels.Cluster.Current.Registry is not null, "the cluster is created");
    }

    [Fact]
    public async Task Second_seed_waits_until_an_operator_forms_the_cluster()
    {
        await using var host = new ClusterHost("h2", "10.0.0.2", _ports[1], _ports[1]) { Clock = _clock };
        await RestartWithSeeds(host);
        await AssertWaits(host, "start ipvland on the first host");

        Assert.IsType<HostReply>(await host.Ask(new FormClusterCommand()));
        await Eventually.True(() => host.ReadModels.Cluster.Current.Members.Length == 1, "the host is a member");
    }

    private async Task AssertWaits(ClusterHost host, string advice)
    {
        await Eventually.True(
            () => host.ReadModels.Cluster.Current.Problem?.Contains(advice, StringComparison.Ordinal) == true,
            "the cluster search starts"
        );
        _clock.MonotonicOffset += 2 * ClusterSearch.ResponseTimeout;
        await SearchRounds.AssertKeepsSearching(host.ReadModels);
        Assert.Contains(advice, host.ReadModels.Cluster.Current.Problem, StringComparison.Ordinal);
    }

    private async Task RestartWithSeeds(ClusterHost host)
    {
        await host.Start();
        await Eventually.True(() => host.View.Host.Cluster?.Members.Count == 1, "the host runs standalone");
        await host.Stop();
        host.Seeds = _ports;
        await host.Start();
    }
}
