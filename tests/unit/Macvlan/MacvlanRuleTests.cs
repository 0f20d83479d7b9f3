using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

public sealed class MacvlanRuleTests
{
    private static readonly HostId First = new(new Guid("11111111-1111-1111-1111-111111111111"));
    private static readonly HostId Second = new(Guid.AllBitsSet);

    private static readonly ObservedLink Parent = new(
        2,
        LinkName.Parse("eth0"),
        "",
        "",
        0,
        1500,
        true,
        true,
        null,
        null,
        null
    )
    {
        Mac = "02:00:00:00:00:01",
    };

    [Theory]
    [InlineData("link=macvlan", MacvlanMode.Bridge)]
    [InlineData("macvlan_mode=", MacvlanMode.Bridge)]
    [InlineData("macvlan_mode=private ipvlan_mode=l2", MacvlanMode.Private)]
    [InlineData("link=macvlan macvlan_mode=vepa", MacvlanMode.Vepa)]
    public void Either_option_selects_macvlan(string options, MacvlanMode mode)
    {
        var spec = Read(options).Spec!;

        Assert.Equal(new LinkType.Macvlan(mode), spec.LinkType);
        Assert.Equal((true, IpvlanMode.L2, $"{mode}"), (spec.HasOwnMacs, spec.Mode, $"{spec.Flag}"));
    }

    [Theory]
    [InlineData("link=macvlan ipvlan_mode=l3", "it cannot route, as ipvlan_mode=l3 requires")]
    [InlineData("link=macvlan nat=only", "it puts containers on the LAN, unlike NAT")]
    [InlineData("link=macvlan encrypted=on", "which link=macvlan cannot be")]
    [InlineData("macvlan_mode=passthru", "'passthru' is not supported")]
    [InlineData("link=ipvlan macvlan_mode=bridge", "it does not apply to link=ipvlan")]
    [InlineData("link=macvlan ipvlan_flag=private", "Use macvlan_mode=private")]
    [InlineData("macvlan_mode=private host_access=true", "macvlan_mode=private isolates")]
    public void Contradiction_is_refused(string options, string text) =>
        Assert.Contains(Read(options).Refusals, r => r.Text.Contains(text, StringComparison.Ordinal));

    [Theory]
    [InlineData("02:00:00:00:01", "six pairs")]
    [InlineData("01:00:5e:00:00:01", "multicast")]
    [InlineData("00:00:00:00:00:00", "all zeros")]
    [InlineData("02-00-00-00-00-01", "belongs to the parent eth0")]
    public void Unusable_address_is_refused(string mac, string text) =>
        Assert.Contains(text, MacRules.Check(mac, Read("link=macvlan").Spec!, Parent)?.Text, StringComparison.Ordinal);

    [Fact]
    public void Wireless_parent_is_refused_only_for_macvlan()
    {
        var wireless = Parent with { IsWireless = true };

        Assert.Contains(
            "Wi-Fi",
            ParentObstacle.Find(wireless, ObservedKernel.Empty, new LinkType.Macvlan(MacvlanMode.Bridge))?.Cause,
            StringComparison.Ordinal
        );
        Assert.Null(ParentObstacle.Find(wireless, ObservedKernel.Empty, LinkType.Default));
    }

    [Fact]
    public void Derived_addresses_never_change_and_the_first_is_the_same_on_every_host()
    {
        var network = HostNetworkDecider.Initial with { Spec = Read("link=macvlan").Spec };
        var request = new MacRequest(default, default, Fixed: null, "docker/web");

        Assert.Equal(
            ["6e:9b:f9:1a:e0:06", "6e:dd:55:c2:5e:03"],
            MacRules.GetCandidates(request, network, Guid.AllBitsSet, First)
        );
        Assert.Equal("6e:9b:f9:1a:e0:06", MacRules.GetCandidates(request, network, Guid.AllBitsSet, Second).First());
    }

    [Fact]
    public void Claim_is_reported_to_other_hosts_until_it_expires()
    {
        var claims = new MacClaims();

        Assert.Empty(claims.Add("a", First, TimeSpan.Zero));
        Assert.Empty(claims.Add("a", First, TimeSpan.Zero));
        Assert.Empty(claims.Add("b", Second, TimeSpan.Zero));
        Assert.Equal(First, Assert.Single(claims.Add("a", Second, MacClaims.Lifetime)));
        Assert.Empty(claims.Add("a", Second, MacClaims.Lifetime * 1.5));
    }

    [Fact]
    public void Trace_sends_a_macvlan_link_as_L2_with_its_mode_in_the_flag()
    {
        var reply = new TraceStateReply(new() { Type = new LinkType.Macvlan(MacvlanMode.Private) });

        var proto = TraceMapping.ToProto(reply);

        Assert.Equal((true, "L2 Private"), (proto.IsMacvlan, $"{proto.Mode} {proto.Flag}"));
        Assert.Equal(reply.State.Type, TraceMapping.ToDomain(proto).State.Type);
    }

    [Fact]
    public void Missing_module_is_a_problem_only_for_a_network_that_needs_it()
    {
        var features = new KernelFeatures("no ipvlan", null, "no vlan", "no dummy");
        var (macvlan, ipvlan, nat) = (Read("link=macvlan").Spec!, Read("link=ipvlan").Spec!, Read("nat=on").Spec!);
        var eth0 = ParentLink.Given(LinkName.Parse("eth0"));

        Assert.Empty(features.GetProblems([]));
        Assert.Empty(features.GetProblems([(macvlan, eth0), (nat, eth0)]));
        Assert.Equal(["no ipvlan"], features.GetProblems([(macvlan, eth0), (ipvlan, eth0)]));
        Assert.Equal(["no vlan"], features.GetProblems([(nat, eth0 with { Made = ParentKind.Vlan })]));
        Assert.Equal(["no dummy"], features.GetProblems([(macvlan, eth0 with { Made = ParentKind.Dummy })]));
        Assert.Equal(["no veth"], (features with { VethProblem = "no veth" }).GetProblems([(nat, eth0)]));
        Assert.Equal(["no ipvlan", "no macvlan"], (features with { MacvlanProblem = "no macvlan" }).GetProblems([]));
    }

    private static (NetworkSpec? Spec, ImmutableArray<Domain.Deciding.Refusal> Refusals) Read(string options) =>
        NetworkSpecReader.Read(
            new()
            {
                Name = "lan",
                Subnets = ["10.1.0.0/24"],
                Options = $"parent=eth0 {options}"
                    .Split(' ')
                    .Select(o => o.Split('='))
                    .ToImmutableSortedDictionary(o => o[0], o => o[1]),
            }
        );
}
