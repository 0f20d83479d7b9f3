using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Unit.Endpoints;
using IpvlanActors.Tests.Unit.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>
/// Tests a static network beside a DHCP network. This host has leased 192.168.1.100, and another host 192.168.1.101.
/// </summary>
public class LeaseOverlapTests
{
    private const string Overlapping = "192.168.1.100-192.168.1.110";

    private static readonly EndpointDirectory Directory = DirectoryScene.Publish(
        EndpointDirectory.Empty,
        HostB,
        DirectoryScene.Entry(HostB, 1, "192.168.1.101") with
        {
            Network = Network('2'),
            IsJoined = false,
        },
        DirectoryScene.Entry(HostB, 2, "192.168.1.9")
    );

    private static readonly Catalogue Catalogue = Catalogue.Empty with
    {
        Hosts = Catalogue.Empty.Hosts.SetItem(HostB, new("h2", 1)),
    };

    private readonly HostNetworkState _leased;

    public LeaseOverlapTests()
    {
        var scene = new HostNetworkScene(Spec("", "parent=eth0 addresses=dhcp", name: "lan"));
        scene.Execute(scene.CreateRequest('1') with { Lease = Sample });
        _leased = scene.State with { Network = Network('2') };
    }

    [Theory]
    [InlineData("eth0", "192.168.1.102")]
    [InlineData("eth1", "192.168.1.100")]
    public void Allocation_skips_the_addresses_that_any_host_leases_on_its_parent(string parent, string expected)
    {
        var scene = CreateStatic(Overlapping, parent);

        scene.Execute(Exclude(scene, ""));

        Assert.Equal(I(expected), Assert.Single(scene.State.Holders[Endpoint('3')].Addresses));
    }

    [Theory]
    [InlineData("192.168.1.100", "endpoint web-1 of network lan, which leases it")]
    [InlineData("192.168.1.101", "of network lan on host h2")]
    public void Request_for_a_leased_address_is_refused(string address, string expected)
    {
        var scene = CreateStatic(Overlapping);

        Refused(RefusalCodes.AddressInUse, scene.Decide(Exclude(scene, address)), expected);
    }

    [Fact]
    public void Static_endpoints_of_all_hosts_are_found_but_leases_are_not()
    {
        var scene = CreateStatic(Overlapping);
        scene.Allocate('3', "192.168.1.105");

        Assert.Equal("endpoint web-3 of network n", Find("192.168.1.105"));
        Assert.Contains("of network n on host h2", Find("192.168.1.9"), StringComparison.Ordinal);
        Assert.Null(Find("192.168.1.100") ?? Find("192.168.1.101"));

        string? Find(string address) =>
            LeaseOverlapRules.FindStaticUser(I(address), _leased, CreateView(scene), Directory, Catalogue);
    }

    [Theory]
    [InlineData(Overlapping, "eth0", 1)]
    [InlineData("192.168.1.90-192.168.1.100", "eth0", 1)]
    [InlineData("192.168.1.90-192.168.1.99", "eth0", 0)]
    [InlineData(Overlapping, "eth1", 0)]
    public void Range_overlaps_only_if_it_contains_a_lease_on_its_parent(string range, string parent, int expected) =>
        Assert.Equal(expected, LeaseOverlapRules.FindOverlaps(CreateView(CreateStatic(range, parent))).Count());

    private static HostNetworkScene CreateStatic(string range, string parent = "eth0") =>
        new HostNetworkScene(
            Spec(Request("192.168.1.0/24", $"parent={parent}") with { Ranges = [range] }),
            ParentLink.Given(Link(parent))
        ).WithFirstBlocks();

    private HostView CreateView(HostNetworkScene scene) =>
        HostView.Empty.With(Network('1'), scene.State).With(Network('2'), _leased);

    private AllocateAddresses Exclude(HostNetworkScene scene, string address) =>
        LeaseOverlapRules.ExcludeLeased(
            scene.CreateRequest('3', address),
            scene.State,
            CreateView(scene),
            Directory,
            Catalogue
        );
}
