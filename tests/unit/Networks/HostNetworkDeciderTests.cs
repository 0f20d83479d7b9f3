using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests attaching and detaching a network, and its blocks. AllocationTests covers addresses.</summary>
public class HostNetworkDeciderTests
{
    private static readonly NetworkSpec Small = Spec("10.1.0.0/24", "parent=eth0");

    [Fact]
    public void User_supplied_parent_link_is_not_recorded_as_created_by_the_daemon()
    {
        var attach = new AttachNetwork(At(), Network('1'), Small, ParentLink.Given(Link("eth0")), Noon);
        Assert.Equal(
            [new NetworkAttached(At(), Network('1'), Small, ParentLink.Given(Link("eth0")), Noon)],
            Accepted(HostNetworkDecider.Decide(attach, HostNetworkDecider.Initial))
        );
        Assert.False(new HostNetworkScene(Small).State.OwnsParent);
    }

    [Fact]
    public void Attach_records_a_VLAN_or_dummy_parent_as_created_by_the_daemon()
    {
        var vlan = ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10));
        foreach (var parent in new[] { vlan, ParentLink.Dummy(Link("di-111111111111")) })
        {
            var events = Accepted(
                HostNetworkDecider.Decide(
                    new AttachNetwork(At(), Network('1'), Small, parent, Noon),
                    HostNetworkDecider.Initial
                )
            );
            Assert.Equal(
                [new NetworkAttached(At(), Network('1'), Small, parent, Noon), new ParentLinkCreated(At(), parent)],
                events
            );
            var scene = new HostNetworkScene(Small, parent);
            Assert.Equal((true, parent, Noon), (scene.State.OwnsParent, scene.State.Parent, scene.State.Created));
        }
    }

    [Fact]
    public void Attaching_an_already_attached_network_changes_nothing()
    {
        var scene = new HostNetworkScene(Small);
        Assert.Empty(
            scene.Execute(new AttachNetwork(At(9), Network('1'), Small, ParentLink.Given(Link("eth1")), Noon))
        );
        Assert.Equal(Link("eth0"), scene.State.Parent!.Name);
    }

    [Fact]
    public void Repeated_block_assignment_is_recorded_only_if_its_sequence_number_is_higher()
    {
        var scene = new HostNetworkScene(Small);
        Assert.Equal(
            [new BlockReceived(At(), P("10.1.0.0/28"), 2)],
            scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 2))
        );
        Assert.Empty(scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 2)));
        Assert.Empty(scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 1)));
        scene.Allocate('1');
        Assert.Single(scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 3)));
        Assert.Equal(3, scene.State.Blocks[P("10.1.0.0/28")].Epoch);
        Assert.Single(scene.State.Blocks[P("10.1.0.0/28")].Used);
    }

    [Fact]
    public void Unattached_network_refuses_allocation_and_ignores_cleanup()
    {
        var state = HostNetworkDecider.Initial;
        foreach (
            var command in new HostNetworkCommand[]
            {
                new ReceiveBlock(At(), P("10.1.0.0/28"), 1),
                new HostNetworkScene(Small).CreateRequest('1'),
            }
        )
        {
            Refused(
                RefusalCodes.NetworkUnknown,
                HostNetworkDecider.Decide(command, state),
                "not attached on this host"
            );
        }

        foreach (
            var command in new HostNetworkCommand[]
            {
                new DetachNetwork(At()),
                new SurrenderBlocks(At()),
                new ReleaseAddresses(At(), Endpoint('1')),
            }
        )
        {
            Assert.Empty(Accepted(HostNetworkDecider.Decide(command, state)));
        }
    }

    [Fact]
    public void Host_releases_its_blocks_only_when_no_address_is_allocated()
    {
        var scene = new HostNetworkScene(Small).WithBlocks("10.1.0.0/28", "10.1.0.16/28");
        scene.Allocate('1');
        foreach (var command in new HostNetworkCommand[] { new SurrenderBlocks(At()), new DetachNetwork(At()) })
        {
            Refused(
                RefusalCodes.NetworkInUse,
                scene.Decide(command),
                "network n has active endpoints",
                "name:\"web-1\" id:\"111111111111\"",
                "Remove them first"
            );
        }

        scene.Release('1');

        Assert.Equal(
            [new BlockSurrendered(At(), P("10.1.0.0/28"), 1), new BlockSurrendered(At(), P("10.1.0.16/28"), 2)],
            scene.Execute(new SurrenderBlocks(At()))
        );
        Assert.Empty(scene.Execute(new SurrenderBlocks(At())));
        Assert.True(scene.State.IsAttached);
    }

    [Fact]
    public void In_use_error_lists_five_endpoints_and_counts_the_rest()
    {
        var scene = new HostNetworkScene(Small).WithBlocks("10.1.0.0/28");
        foreach (var endpoint in "1234567")
            scene.Allocate(endpoint);
        var refusal = Refused(
            RefusalCodes.NetworkInUse,
            scene.Decide(new DetachNetwork(At())),
            "web-1",
            "web-5",
            "and 2 more"
        );
        Assert.DoesNotContain("web-6", refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_detached_network_leaves_nothing_and_can_be_attached_again()
    {
        var scene = new HostNetworkScene(Small).WithBlocks("10.1.0.0/28");
        Assert.Equal(
            [new BlockSurrendered(At(), P("10.1.0.0/28"), 1), new NetworkDetached(At())],
            scene.Execute(new DetachNetwork(At()))
        );
        Assert.Equal(HostNetworkDecider.Initial, scene.State);
        Assert.Empty(scene.Execute(new DetachNetwork(At())));
        Assert.Single(
            scene.Execute(new AttachNetwork(At(), Network('1'), Small, ParentLink.Given(Link("eth0")), Noon))
        );
    }
}
