using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class NeighbourTests : IDisposable
{
    private const string Mac = "02:00:00:00:00:02";
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact]
    public void Querying_a_reachable_neighbour_triggers_a_new_probe()
    {
        foreach (var address in new[] { "10.0.0.2", "fe80::2" })
        {
            _host.Ip($"neigh add {address} lladdr {Mac} dev eth0 nud reachable");
            Assert.Equal(NeighbourState.Reachable, QueryState(address));
            var output = _host.Ip($"neigh show {address}");
            Assert.Matches("PROBE|FAILED", output);
            // No host has this address, so the probe fails.
            Assert.Contains(QueryState(address), new[] { NeighbourState.Probing, NeighbourState.Failed });
            Assert.True(
                SpinWait.SpinUntil(() => QueryState(address) == NeighbourState.Failed, TimeSpan.FromSeconds(60))
            );
        }
    }

    [KernelFact]
    public void Unresolved_neighbour_is_unconfirmed_until_the_link_can_send_solicitations()
    {
        _host.Ip("link set peer0 down"); // Without a carrier, duplicate address detection does not end.
        _host.Ip("addr add fe80::1/64 dev eth0");
        _host.Ip("neigh add fe80::2 dev eth0 nud failed");
        Assert.Equal(NeighbourState.Unconfirmed, QueryState("fe80::2"));

        _host.Ip("addr add fe80::3/64 dev eth0 nodad");
        Assert.True(SpinWait.SpinUntil(IsFailed, TimeSpan.FromSeconds(60)));

        bool IsFailed()
        {
            _host.Ip("neigh replace fe80::2 dev eth0 nud failed");
            return QueryState("fe80::2") == NeighbourState.Failed;
        }
    }

    [KernelFact]
    public void Querying_a_permanent_or_unknown_neighbour_changes_nothing()
    {
        _host.Ip($"neigh add 10.0.0.2 lladdr {Mac} dev eth0 nud permanent");
        Assert.Equal(NeighbourState.Permanent, QueryState("10.0.0.2"));
        Assert.Equal(NeighbourState.Unconfirmed, QueryState("10.0.0.3"));
        Assert.Equal(
            NeighbourState.Unconfirmed,
            Assert.Single(_host.Kernel.CheckNeighbours([new(Ip.Parse("10.0.0.2"), LinkName.Parse("nope"))]))
        );
        Assert.Contains("PERMANENT", _host.Ip("neigh show 10.0.0.2"), StringComparison.Ordinal);
        Assert.Empty(_host.Ip("neigh show 10.0.0.3"));
    }

    [KernelFact]
    public void Only_failed_and_incomplete_neighbours_are_unresolved()
    {
        _host.Ip($"neigh add 10.0.0.2 lladdr {Mac} dev eth0 nud stale");
        _host.Ip("neigh add 10.0.0.3 dev eth0 nud failed");
        _host.Ip("neigh add fe80::4 dev eth0 nud incomplete");
        Assert.Equal([Ip.Parse("10.0.0.3"), Ip.Parse("fe80::4")], _host.Kernel.FindUnresolvedNeighbours().Order());
    }

    private NeighbourState QueryState(string address) =>
        Assert.Single(_host.Kernel.CheckNeighbours([new(Ip.Parse(address), KernelHost.Eth0)]));
}
