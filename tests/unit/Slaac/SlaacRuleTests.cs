using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Slaac;
using IpvlanActors.Tests.Unit.Endpoints;
using Xunit;
using static IpvlanActors.Tests.Unit.Slaac.SlaacScene;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Slaac;

/// <summary>Tests the option, the link settings, and the addresses that are recorded and published.</summary>
public class SlaacRuleTests
{
    [Theory]
    [InlineData("", Options + " ipvlan_mode=l3", "not ipvlan_mode=l3")]
    [InlineData("", Options + " nat=on", "behind NAT")]
    [InlineData("", Options + " mtu=1279", "mtu=1279")]
    [InlineData("", Options + " block_size6=120", "block_size6")]
    [InlineData("fd00::/64", Options, "Remove subnet fd00::/64")]
    [InlineData("", "addresses6=slaac", "parent=auto")]
    [InlineData("", "parent=eth0 addresses6=dhcp", "static or slaac")]
    public void Conflicting_option_is_refused(string subnets, string options, string text) =>
        Refused(RefusalCodes.OptionInvalid, Assert.Single(Read(Request(subnets, options))), text);

    [Fact]
    public void Internal_and_IPv6_only_networks_are_refused()
    {
        Refused(
            RefusalCodes.OptionInvalid,
            Assert.Single(Read(Request("", Options) with { Internal = true })),
            "--internal"
        );
        Refused(
            RefusalCodes.OptionInvalid,
            Assert.Single(Read(Request("", Options) with { Ipv4 = false })),
            "--ipv4=false"
        );
    }

    [Fact]
    public void Option_can_be_combined_with_DHCP_and_survives_an_export()
    {
        Assert.True(Spec("", Options + " addresses=dhcp") is { UsesSlaac: true, UsesDhcp: true, Subnets: [] });
        Assert.Equal(Lan, Spec(Lan.ToRequest()));
    }

    [Fact]
    public void Changing_the_option_requires_a_network_without_endpoints()
    {
        var plain = Spec("10.1.0.0/24", "parent=eth0");
        Assert.True(UpdateImpact.Of(plain, Lan, "h1").Clears(P("10.1.0.0/26")));
        Assert.True(UpdateImpact.Of(Lan, plain, "h1").Clears(P("10.1.0.0/26")));
    }

    [Fact]
    public void Secret_depends_on_the_name_and_not_on_the_endpoint_ID()
    {
        var secret = SlaacRules.GetSettings(Joined(), Lan)!.Secret;
        Assert.Equal(I("6970:766c:aae0:8a79:5e81:d072:8ce5:669b"), secret);
        Assert.True(SlaacSettings.IsOwnSecret(secret));
        Assert.Equal(secret, SlaacRules.GetSettings(Joined(id: '2'), Lan)!.Secret);
        Assert.NotEqual(secret, SlaacRules.GetSettings(Joined("db"), Lan)!.Secret);
    }

    [Fact]
    public void Host_endpoint_and_other_networks_have_no_settings()
    {
        Assert.Null(SlaacRules.GetSettings(Joined() with { Sandbox = Netns with { Path = Sandbox.HostPath } }, Lan));
        Assert.Null(SlaacRules.GetSettings(Joined(), Spec("10.1.0.0/24", "parent=eth0")));
    }

    [Theory]
    [InlineData("yes", null, true)]
    [InlineData("no", null, false)]
    [InlineData("yes", false, false)]
    [InlineData("no", true, true)]
    public void Default_route_follows_the_endpoint_and_then_the_network(string network, bool? own, bool expected)
    {
        var endpoint = Joined() with { Spec = new() { BringsDefault = own } };
        var spec = Spec("10.1.0.0/24", $"{Options} default_route={network}");
        Assert.Equal(expected, SlaacRules.GetSettings(endpoint, spec)!.AcceptsDefaultRoute);
    }

    [Fact]
    public void Tentative_and_manually_added_addresses_are_not_recorded() =>
        Assert.Null(
            Select(
                LinkLocal with
                {
                    IsTentative = true,
                },
                Observed("fd01::1") with
                {
                    IsTentative = true,
                },
                Observed("fd02::1") with
                {
                    IsPermanent = true,
                },
                new(InterfaceAddress.Parse("fd03::1/128"))
            )
        );

    [Fact]
    public void Deprecated_address_is_primary_only_while_there_is_no_preferred_one()
    {
        var old = Observed("fd01::1") with { IsDeprecated = true };
        var temporary = Observed("fd01::2") with { IsTemporary = true };
        Assert.Equal([old.Address], Select(old, temporary, LinkLocal)!.Primary.AsEnumerable());

        var renumbered = Select(old, temporary, LinkLocal, Observed("fd02::1"))!;
        Assert.Equal([Observed("fd02::1").Address], renumbered.Primary.AsEnumerable());
        Assert.Equal([old.Address, temporary.Address, LinkLocal.Address], renumbered.Secondary.AsEnumerable());
    }

    [Fact]
    public void Flood_of_prefixes_is_limited_and_does_not_displace_a_recorded_address()
    {
        var own = Observed("fdff::1");
        ObservedIpv6[] flood =
        [
            .. Enumerable.Range(1, 50).SelectMany(n => new[] { Observed($"fd00:{n}::1"), Observed($"fe80::{n}") }),
            own,
        ];
        var selected = SlaacAddresses.Select(flood, Select(own))!;
        Assert.Equal(SlaacAddresses.MaxGlobal + 1, selected.All.Count());
        Assert.Contains(own.Address, selected.Primary.ToArray());
        Assert.Equal(selected, SlaacAddresses.Select(flood.Reverse(), selected));
    }

    [Fact]
    public void Addresses_are_journaled_once_and_only_for_the_current_namespace()
    {
        var command = new AutoconfigureEndpoint(At(), Netns, Select(Observed("fd01::1")));
        var state = EndpointDecider.Evolve(Joined(), Accepted(EndpointDecider.Decide(command, Joined())).Single());
        Assert.Equal(["10.1.0.2/24", "fd01::1/64"], state.AllAddresses.Select(a => a.ToString()));
        Assert.Empty(Accepted(EndpointDecider.Decide(command, state)));
        Assert.Empty(Accepted(EndpointDecider.Decide(command with { Sandbox = Netns with { Inode = 8 } }, Joined())));

        var left = EndpointDecider.Evolve(state, new EndpointLeft(At(), LeaveReason.Asked));
        Assert.Null(left.Slaac);
        Assert.Empty(Accepted(EndpointDecider.Decide(command, left)));
    }

    [Fact]
    public void Audit_reports_a_shared_global_address_but_not_a_link_local_one()
    {
        var state = Joined() with { Addresses = [], Slaac = Select(Observed("fd01::1"), LinkLocal) };
        var directory = new[] { HostA, HostB }.Aggregate(EndpointDirectory.Empty, (all, host) =>
            DirectoryScene.Publish(all, host, DirectoryEntry.From(host, state, "boot"))
        );
        Assert.Equal([I("fd01::1")], directory.SharedAddresses.AsEnumerable());
        Assert.All(directory.FindByAddress(I("fd01::1")), e => Assert.Equal(state.AllAddresses, e.AllAddresses));
    }

    private static Refusal[] Read(NetworkRequest request) => [.. NetworkSpecReader.Read(request).Refusals];
}
