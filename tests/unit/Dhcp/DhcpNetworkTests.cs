using IpvlanActors.Client.Messages;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Journal.Mapping;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>Tests the option <c>addresses=dhcp</c> and the journaled state of leases.</summary>
public class DhcpNetworkTests
{
    private const string Options = "parent=eth0 addresses=dhcp";

    private readonly HostNetworkScene _scene = new(Spec("", Options));

    [Theory]
    [InlineData("10.1.0.0/24", Options, "Remove --subnet 10.1.0.0/24")]
    [InlineData("", Options + " ipvlan_mode=l3", "requires L2 mode")]
    [InlineData("", Options + " nat=on", "behind NAT")]
    [InlineData("", Options + " block_size=28", "block_size")]
    [InlineData("", Options + " parent_in=container", "parent_in")]
    [InlineData("", "parent=eth0 addresses=slaac", "Use addresses6=slaac")]
    [InlineData("", "addresses=dhcp", "without a parent")]
    public void Conflicting_option_is_refused(string subnets, string options, string expected) =>
        Refused(
            RefusalCodes.OptionInvalid,
            Assert.Single(NetworkSpecReader.Read(Request(subnets, options)).Refusals),
            expected
        );

    [Fact]
    public void Gateway_is_refused_with_the_advice_to_remove_it() =>
        Refused(
            RefusalCodes.GatewayInvalid,
            Assert.Single(NetworkSpecReader.Read(Request("", Options) with { Gateways = ["192.168.1.1"] }).Refusals),
            "Remove --gateway"
        );

    [Theory]
    [InlineData("", "addresses=dhcp", true)]
    [InlineData("10.1.0.0/24", "addresses6=slaac", true)]
    [InlineData("10.1.0.0/24", "addresses=static", false)]
    public void Host_ignores_routers_on_a_new_VLAN_only_if_the_LAN_assigns_addresses(
        string subnets,
        string option,
        bool expected
    )
    {
        var vlan = new ParentLink(LinkName.Parse("eth0.20"), ParentKind.Vlan, LinkName.Parse("eth0"), default(VlanId));
        var network = _scene.State with { Spec = Spec(subnets, $"parent=eth0.20 {option}"), Parent = vlan };

        var op = Assert.IsType<CreateVlan>(DesiredParent.Create(network, []).CreateOp);

        Assert.Equal(expected, op.IgnoresRouters);
    }

    [Fact]
    public void Network_gets_no_default_subnet_and_its_exported_definition_changes_nothing()
    {
        var spec = _scene.Spec;
        Assert.True(spec is { WantsDefaultSubnet: false, Subnets.IsEmpty: true });

        var (applied, _) = NetworkEditor.Apply(spec, NetworkChange.ReplaceWith(spec.ToRequest()));

        Assert.Empty(SpecChange.Between(spec, applied!));
    }

    [Fact]
    public void Update_may_change_the_MTU_but_not_the_address_source_or_a_parent_in_use()
    {
        Allocate('1');

        Assert.False(UpdateImpact.Of(_scene.Spec, Update("mtu=1400").Spec!, "h").AffectsAllHosts);
        Assert.Null(Update("addresses=static").Spec);
        var moved = Update("parent=eth1").Spec!;
        Assert.True(UpdateImpact.Of(_scene.Spec, moved, "h").AffectsAllHosts);
        Refused(RefusalCodes.NetworkInUse, _scene.Decide(new PrepareUpdate(At(), moved, "h")), "web-1");

        (NetworkSpec? Spec, object Refusals) Update(string option) =>
            NetworkEditor.Apply(_scene.Spec, new() { Add = Request("", option) });
    }

    [Fact]
    public void Requested_address_and_second_lease_of_one_address_are_refused()
    {
        Allocate('1');

        Refused(RefusalCodes.AddressInvalid, _scene.TryAllocate('2', "192.168.1.9"), "reserve it on the server");
        Refused(RefusalCodes.NotReady, _scene.Decide(_scene.CreateRequest('2') with { Lease = Sample }));
    }

    [Fact]
    public void Endpoint_takes_over_the_lease_of_its_reservation()
    {
        _scene.Execute(_scene.CreateRequest('1') with { Lease = Sample, IsReservation = true });

        _scene.Execute(_scene.CreateRequest('2', "192.168.1.100") with { ConsumesReservation = true });

        Assert.Equal((Endpoint('2'), Sample), Assert.Single(_scene.State.GetLeases()));
        Assert.Equal(Sample.Address, Assert.Single(_scene.State.GetAddresses(Endpoint('2'))));
    }

    [Fact]
    public void Lost_lease_gives_its_link_no_address_even_after_another_endpoint_leases_its_address()
    {
        Allocate('1');
        Assert.Equal(1400, DesiredKernel.GetSlave(Joined(Sample), _scene.State)!.Mtu);

        _scene.Execute(new LoseLease(At(), Sample, "it expired"));
        Assert.Empty(_scene.Execute(new RenewLease(At(), Sample, Sample.Term with { ExpiresAt = After(999) })));
        Allocate('2');

        var slave = DesiredKernel.GetSlave(Joined(Sample), _scene.State)!;
        Assert.Empty(slave.Addresses);
        Assert.Empty(slave.Routes);
        Assert.Empty(_scene.Execute(new RegainLease(At(), Endpoint('1'), Sample)));
        Refused(RefusalCodes.LeaseFailed, _scene.TryAllocate('1'), "it expired");
        var restored = _scene.State.ToProto().ToDomain();
        Assert.Equal(_scene.State.GetLease(Endpoint('1')), restored.GetLease(Endpoint('1')));
        Assert.Equal((Endpoint('2'), Sample), Assert.Single(restored.GetLeases()));
        _scene.Release('1');
        Assert.Equal(Endpoint('2'), _scene.State.FindHolder(Sample.Address.Address));
    }

    [Fact]
    public void Expiry_that_a_renewal_has_overtaken_is_ignored()
    {
        Allocate('1');
        Assert.Single(_scene.Execute(new RenewLease(At(), Sample, Sample.Term with { ExpiresAt = After(999) })));

        Assert.Empty(_scene.Execute(new LoseLease(At(), Sample, "it expired")));
    }

    [Theory]
    [InlineData("docker/web", "web")]
    [InlineData("pod/shop/web-0/eth0", "web-0")]
    [InlineData("endpoint/@host", "")]
    [InlineData("id/0123456789ab/eth0", "")]
    public void Identity_follows_the_container_unless_it_already_has_a_lease(string container, string hostName)
    {
        var first = Choose('1');
        Assert.Equal(hostName, first.HostName);
        Assert.Equal(first, Choose('2'));

        _scene.Execute(_scene.CreateRequest('1') with { Lease = Sample with { Client = first } });

        Assert.NotEqual(first.ClientId, Choose('2').ClientId);

        DhcpIdentity Choose(char endpoint) =>
            LeaseRules.ChooseIdentity(
                _scene.CreateRequest(endpoint) with
                {
                    Identity = container,
                },
                "eth0",
                [_scene.State]
            );
    }

    [Fact]
    public void Lease_routes_respect_the_endpoints_options()
    {
        var endpoint = Joined(Read("790b 00 0a000001 08ac c0a80103"));

        Assert.Equal(["0.0.0.0/0 10.0.0.1 True", "172.0.0.0/8 192.168.1.3 False"], GetRoutes(new()));
        Assert.Equal(["172.0.0.0/8 192.168.1.3 False"], GetRoutes(new() { BringsDefault = false }));
        Assert.Equal(["10.9.0.0/16 10.0.0.1 True"], GetRoutes(new() { Routes = new([new(P("10.9.0.0/16"), null)]) }));

        IEnumerable<string> GetRoutes(EndpointSpec spec) =>
            ContainerRoutes
                .ForEndpoint(endpoint with { Spec = spec }, _scene.Spec)
                .Select(r => $"{r.Destination} {r.NextHop} {r.OnLink}");
    }

    [Fact]
    public void Client_receives_the_lease()
    {
        var row = EndpointListBuilder.Describe(Sample with { Loss = "it expired" });
        var wire = ClientMapper.ToProto(new("id", "web", "lan", [], "joined", ""), default, [], row);

        var lease = FromWire.Endpoint(wire, "key").Lease!;

        Assert.Equal(("lost", "it expired", "192.168.1.1"), (lease.State, lease.Reason, lease.Server));
        Assert.Equal(("ff:01:02", "web"), (lease.ClientId, lease.HostName));
        Assert.Equal((After(400), After(800)), (lease.Renews, lease.Expires));
        Assert.Equal(["192.168.1.53", "lan"], lease.DnsServers.Concat(lease.SearchDomains));
    }

    private static EndpointState Joined(Lease lease) =>
        new(
            Endpoint('1'),
            Network('1'),
            "web-1",
            [lease.Address],
            EndpointStage.Joined,
            new("/n", 1, "boot"),
            Link("eth0"),
            "",
            Noon
        )
        {
            Lease = lease.Options,
        };

    private void Allocate(char endpoint) => _scene.Execute(_scene.CreateRequest(endpoint) with { Lease = Sample });
}
