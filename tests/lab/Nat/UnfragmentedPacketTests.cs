using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using Route = IpvlanActors.Domain.Kernel.Route;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests the filter for IPv4 packets without the DF flag in tunnels over IPv6.</summary>
public sealed class UnfragmentedPacketTests : IDisposable
{
    private const Needs Features = Needs.Tunnels | Needs.Ipvlan | Needs.BpfFilters;
    private const string ShowFilters = "filter show dev eth0 egress pref 215";

    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    /// <summary>The hosts fill more than one filter.</summary>
    [KernelFact(Features)]
    public async Task Only_large_packets_without_DF_for_a_remote_host_pass_the_fragmenter()
    {
        _host.ApplyChecked([new SetTunnels(CreateTunnels(210)), .. CreateRoutes(210).Select(r => new AddRoute(r))]);
        _host.Ip("neigh add 10.0.0.50 lladdr 4a:76:12:34:56:78 dev eth0");
        var byNumber = CreateRoutes(210).OrderBy(r => TunnelHop.GetHostNumber(r.Tunnel!.Value)).ToList();
        foreach (var position in new[] { 0, 199, 200, 209 })
            Assert.Equal(1, await CountRedirected($"{byNumber[position].Destination.First}", "dont", 1211));

        Assert.Equal(0, await CountRedirected("10.61.1.0", "dont", 1210));
        Assert.Equal(0, await CountRedirected("10.61.1.0", "do", 1400));
        Assert.Equal(0, await CountRedirected("10.0.0.50", "dont", 1500));
    }

    [KernelFact(Features)]
    [Trait("run", "full")]
    public void Filter_follows_the_hosts_and_is_repaired_and_removed()
    {
        foreach (var hosts in new[] { 210, 2 })
        {
            _host.ApplyChecked(new SetTunnels(CreateTunnels(hosts)));
            Assert.Equal(CreateTunnels(hosts), _host.Kernel.Observe([]).Tunnels);
        }

        _host.Tc("filter del dev eth0 egress pref 215");
        Assert.True(_host.Kernel.Observe([]).Tunnels!.NeedsRepair);
        _host.ApplyChecked(new SetTunnels(CreateTunnels(2)));
        Assert.Contains("ipvland-frag", _host.Tc(ShowFilters), StringComparison.Ordinal);

        _host.Tc("filter add dev eth0 egress pref 215 protocol ip handle 9 bpf bytecode \"1,6 0 0 0\"");
        _host.ApplyChecked(new SetTunnels(null));
        Assert.DoesNotContain("mirred", _host.Tc(ShowFilters), StringComparison.Ordinal);
        Assert.Contains("handle 0x9", _host.Tc(ShowFilters), StringComparison.Ordinal);
    }

    private static IEnumerable<Route> CreateRoutes(int hosts) =>
        Enumerable
            .Range(1, hosts)
            .Select(n => Route.ViaTunnel(Prefix.Parse($"10.61.{n}.0/24"), Ip.Parse($"fd07::{n}"), KernelHost.Eth0));

    private static HostTunnels CreateTunnels(int hosts) =>
        HostTunnels.Create(
            new(Ip.Parse("2001:db8::1"), 4055),
            CreateRoutes(hosts),
            [(Prefix.Parse("10.61.0.0/16"), KernelHost.Eth0)],
            hasInnerAddresses: true
        )!;

    /// <summary>Sends one unanswered ping, and returns the number of packets that the filters redirected.</summary>
    private async Task<int> CountRedirected(string address, string discovery, int length)
    {
        var before = ReadCounter();
        var ping = await Shell.Run(
            "nsenter",
            [$"--net={_host.Path}", "ping", "-nc1", "-W0.01", "-M", discovery, "-s", $"{length - 28}", address]
        );
        Assert.Contains("1 packets transmitted", ping.Out, StringComparison.Ordinal);
        return ReadCounter() - before;
    }

    private int ReadCounter()
    {
        var link = _host.IpJson($"-s link show dev {Ownership.TunnelFragmenter}")[0];
        var sent = link.GetProperty("stats64").GetProperty("tx");
        return sent.GetProperty("packets").GetInt32() + sent.GetProperty("dropped").GetInt32();
    }
}
