using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class PolicyRuleTests : IDisposable
{
    private static readonly Prefix Subnet = Prefix.Parse("fd61::/48");
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact]
    public void Rules_and_throw_routes_are_observed_as_added_and_removed_on_uninstall()
    {
        _host.Ip("-6 rule add pref 213 oif eth0 lookup 7");
        var before = DumpState();
        PolicyRule[] rules =
        [
            PolicyRule.Lookup(PolicyRule.AnySource(IpFamily.V4), Ownership.TunnelBridge, Ownership.FragmentTable),
            PolicyRule.Reject(PolicyRule.AnySource(IpFamily.V6), KernelHost.Eth0),
            PolicyRule.Lookup(Subnet, KernelHost.Eth0, Ownership.GetParentTable(int.MaxValue)),
            PolicyRule.Lookup(Subnet, KernelHost.Eth0, Ownership.FragmentTable) with
            {
                IsForwarded = true,
            },
        ];
        var route = Route.Unreachable(Subnet, Ownership.PolicyMetric) with
        {
            Kind = RouteKind.Throw,
            Table = rules[2].Table,
        };
        _host.ApplyChecked([new AddRoute(route), .. rules.Select(r => new AddRule(r))]);
        var observed = _host.Kernel.Observe([]);
        Assert.Equal(rules.Select(r => $"{r}").Order(), observed.Rules.Select(r => $"{r}").Order());
        Assert.Equal(route, Assert.Single(observed.Routes));

        _host.ApplyChecked([.. KernelDelta.Between(DesiredKernel.Empty, observed).Ops]);
        Assert.Equal(before, DumpState());
        Assert.Empty(_host.Kernel.Observe([]).Routes);
    }

    [KernelFact]
    public void Foreign_multipath_route_is_observed_once_per_next_hop()
    {
        _host.ApplyChecked(new AddRoute(Route.Unreachable(Subnet, Ownership.PoolUnreachableMetric)));
        _host.Ip("-6 route add default nexthop via fe80::1 dev eth0 nexthop via fe80::2 dev peer0");
        Assert.Equal(
            ["eth0 fe80::1", "peer0 fe80::2"],
            _host.Kernel.Observe([]).ForeignRoutes.Where(r => r.IsDefault).Select(r => $"{r.Device} {r.NextHop}")
        );
    }

    private string DumpState() => _host.Ip("-4 rule") + _host.Ip("-6 rule");
}
