using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Tests reserving addresses before an endpoint exists, and binding a network to a container runtime's ID.
/// </summary>
public class ReservationTests
{
    private readonly HostNetworkScene _scene = new HostNetworkScene(
        Spec("10.1.0.0/24 2001:db8::/64", "parent=eth0")
    ).WithFirstBlocks();

    [Fact]
    public void Endpoint_takes_over_its_reserved_addresses()
    {
        Assert.Equal(
            [new AddressAllocated(At(), I("10.1.0.2"), Endpoint('8'), "web-8", AddressKind.Reserved)],
            _scene.Execute(Reservation('8', IpFamily.V4))
        );
        Assert.Equal(
            [new AddressAllocated(At(), I("2001:db8::2"), Endpoint('9'), "web-9", AddressKind.Reserved)],
            _scene.Execute(Reservation('9', IpFamily.V6))
        );
        Assert.Equal(Endpoint('8'), _scene.State.FindReservation(I("10.1.0.2")));

        Assert.Equal(
            [
                new AddressReleased(At(), I("10.1.0.2"), Endpoint('8')),
                new AddressAllocated(At(), I("10.1.0.2"), Endpoint('1'), "web-1", AddressKind.Explicit),
                new AddressReleased(At(), I("2001:db8::2"), Endpoint('9')),
                new AddressAllocated(At(), I("2001:db8::2"), Endpoint('1'), "web-1", AddressKind.Explicit),
            ],
            _scene.Execute(CreateTakeover('1', "10.1.0.2", "2001:db8::2"))
        );
        Assert.Equal([Endpoint('1')], _scene.State.Holders.Keys);
        Assert.Null(_scene.State.FindReservation(I("10.1.0.2")));
        Assert.Empty(_scene.Execute(CreateTakeover('1', "10.1.0.2", "2001:db8::2")));
    }

    [Fact]
    public void Reserved_address_is_not_allocated_to_another_caller()
    {
        _scene.Execute(Reservation('8', IpFamily.V4));
        Refused(RefusalCodes.AddressInUse, _scene.TryAllocate('1', "10.1.0.2"), "Address already in use: 10.1.0.2");
        Refused(
            RefusalCodes.AddressInUse,
            _scene.Decide(Reservation('7', IpFamily.V4, "10.1.0.2")),
            "Address already in use: 10.1.0.2"
        );
        Assert.Equal(["10.1.0.3/24", "2001:db8::2/64"], _scene.Allocate('2'));
    }

    [Fact]
    public void Address_held_by_an_endpoint_cannot_be_taken_over()
    {
        _scene.Allocate('1');
        Refused(
            RefusalCodes.AddressInUse,
            _scene.Decide(CreateTakeover('2', "10.1.0.2")),
            "assigned to endpoint web-1"
        );
    }

    [Fact]
    public void Taking_over_a_free_unreserved_address_assigns_only_that_address()
    {
        _scene.Execute(CreateTakeover('1', "10.1.0.9"));
        Assert.Equal(["10.1.0.9/24"], _scene.State.GetAddresses(Endpoint('1')).Select(a => a.ToString()));
    }

    [Fact]
    public void Releasing_a_reservation_does_not_affect_endpoint_addresses()
    {
        _scene.Execute(Reservation('8', IpFamily.V4));
        _scene.Execute(CreateTakeover('1', "10.1.0.9"));
        Assert.Equal(
            [new AddressReleased(At(), I("10.1.0.2"), Endpoint('8'))],
            _scene.Execute(new ReleaseReservation(At(), I("10.1.0.2")))
        );
        Assert.Empty(_scene.Execute(new ReleaseReservation(At(), I("10.1.0.2"))));
        Assert.Empty(_scene.Execute(new ReleaseReservation(At(), I("10.1.0.9"))));
        Assert.Equal([Endpoint('1')], _scene.State.Holders.Keys);
    }

    [Fact]
    public void Network_is_bound_to_one_Docker_network_at_a_time()
    {
        Assert.Equal(
            [new NetworkBound(At(), "27d5dd17595dc7f2", true)],
            _scene.Execute(new BindNetwork(At(), "27d5dd17595dc7f2", true))
        );
        Assert.Empty(_scene.Execute(new BindNetwork(At(), "27d5dd17595dc7f2", true)));
        Refused(
            RefusalCodes.NetworkBound,
            _scene.Decide(new BindNetwork(At(), "another", true)),
            "is already bound to Docker network 27d5dd17595d on this host"
        );
        Assert.Equal([new NetworkUnbound(At())], _scene.Execute(new UnbindNetwork(At())));
        Assert.Empty(_scene.Execute(new UnbindNetwork(At())));
        Assert.Single(_scene.Execute(new BindNetwork(At(), "another", true)));
    }

    private AllocateAddresses Reservation(char id, IpFamily family, string requested = "") =>
        _scene.CreateRequest(id) with
        {
            RequestedAddresses = [RequestedAddresses.ForFamily(family, requested.Length > 0 ? I(requested) : null)],
            IsReservation = true,
        };

    private AllocateAddresses CreateTakeover(char endpoint, params string[] requested) =>
        _scene.CreateRequest(endpoint) with
        {
            RequestedAddresses = [.. requested.Select(w => Prefix.Single(I(w)))],
            ConsumesReservation = true,
        };
}
