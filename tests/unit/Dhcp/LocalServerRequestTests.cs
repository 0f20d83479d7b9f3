using IpvlanActors.Domain.Dhcp;
using Xunit;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>Tests the messages for a server that has the parent's MAC address.</summary>
public class LocalServerRequestTests
{
    private const string ServerMac = "02:00:00:00:00:01";

    private readonly DhcpRequest _release = DhcpRequest.CreateRelease(Sample, 1);
    private readonly DhcpRequest _renewal = new LeaseRenewal(Sample, true, 1, After(400)).Poll(After(400))!;

    [Fact]
    public void Renewal_asks_for_a_broadcast_reply()
    {
        var request = _renewal.AdaptToLocalServer(ServerMac)!;

        Assert.Equal(Sample.Address.Address, request.RequestedAddress);
        Assert.True(request is { CurrentAddress: null, Server: null, Recipient: null });
        Assert.Equal(0x80, request.ToDatagram(ServerMac)[10]);
    }

    [Fact]
    public void Release_keeps_its_address_and_server() =>
        Assert.Equal(_release with { Recipient = null }, _release.AdaptToLocalServer(ServerMac));

    [Fact]
    public void Messages_for_a_server_on_the_LAN_are_not_adapted() =>
        Assert.All([_renewal, _release], r => Assert.Null(r.AdaptToLocalServer("02:00:00:00:00:02")));
}
