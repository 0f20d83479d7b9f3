using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Kubernetes;

public sealed class PodNetworkTests
{
    private static readonly Ip InternalIp = I("192.0.2.1");

    [Fact]
    public void Operators_network_is_compared_only_with_the_values_that_protect_traffic()
    {
        var options = ImmutableSortedDictionary<string, string>.Empty.Add("nat", "on").Add("encrypted", "on");
        var settings = new KubernetesSettings("/credentials", true, null, ["10.32.0.0/16"], options);

        Assert.Equal(["encrypted=on"], PodNetwork.FindDifferences(settings, Spec("10.1.0.0/16", "parent=eth0")));
    }

    [Theory]
    [InlineData("10.42.1.0/24", true)]
    [InlineData("10.244.1.0/24", false)]
    [InlineData("fd42::/64", false)]
    public void Network_that_does_not_include_the_podCIDR_of_its_family_is_reported(string block, bool isReported)
    {
        var warning = PodSubnets.FindMismatch(Spec("10.244.0.0/16", "parent=eth0"), [P(block)]);

        Assert.Equal(isReported, warning?.Text.Contains($"podCIDR {block}", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData(true, "", "eth1")]
    [InlineData(true, "dummy", "eth0")]
    [InlineData(true, "wireguard", "eth0")]
    [InlineData(false, "", "eth0")]
    public void Labelled_network_prefers_a_usable_link_with_the_cluster_address(bool hasLabel, string kind, string link)
    {
        var none = ActorRefs.Nobody;
        var services = new NetworkServices(new(none, []), none, none, none, () => Link("eth0"));
        var spec = Spec("10.1.0.0/16", "parent=auto") with
        {
            Labels = hasLabel ? Texts((ClusterLink.Label, "true")) : Texts(),
        };
        var fabric = Fabric.None with { LocalVtep = new(InternalIp, 4055) };

        Assert.Equal(Link(link), services.GetAutoParent(spec, "n1", fabric, Observe(kind)));
    }

    [Theory]
    [InlineData("eth0", "duplicate duplicate", true)]
    [InlineData("eth0", "duplicate dead", true)]
    [InlineData("eth0", "duplicate dead working", false)]
    [InlineData("eth0", "", false)]
    [InlineData("eth1", "dead", false)]
    public void Parent_is_wrong_if_no_route_works_and_the_InternalIP_is_elsewhere(
        string parent,
        string peers,
        bool isWrong
    )
    {
        var (dead, working) = (Via("10.0.2.16"), Via("10.0.2.17"));
        var routes = peers
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(peer =>
                peer == "duplicate"
                    ? new RouteVerdict(Network('1'), null, new(RejectCodes.NextHop, "", I("10.0.2.15")))
                    : new(Network('1'), peer == "dead" ? dead : working, null)
            );

        var problem = ParentMismatch.Find(Link(parent), InternalIp, Observe(""), routes, [Hop.FromRoute(dead)!.Value]);

        Assert.Equal(isWrong, problem?.Advice.Contains("-o parent=192.0.2.0/24", StringComparison.Ordinal) == true);

        Route Via(string hop) => Route.ToPeer(P("10.1.0.0/26"), I(hop), Link(parent));
    }

    /// <summary>Returns a kernel whose InternalIP is on eth1.</summary>
    private static ObservedKernel Observe(string kind) =>
        new(
            [
                new(3, Link("eth1"), kind, "", 0, 1500, true, true, null, null, null)
                {
                    IsEthernet = kind != "wireguard",
                },
            ],
            [new(3, InterfaceAddress.Parse("192.0.2.1/24"))],
            [],
            []
        );
}
