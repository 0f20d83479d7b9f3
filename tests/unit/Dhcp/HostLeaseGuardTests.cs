using IpvlanActors.Domain.Dhcp;
using Xunit;
using static IpvlanActors.Domain.Dhcp.DhcpMessageType;
using static IpvlanActors.Domain.Dhcp.DhcpSender;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;
using static IpvlanActors.Tests.Unit.Support.Domains;
using static IpvlanActors.Tests.Unit.Support.FakeDhcpFrames;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>Tests which messages precede a DISCOVER, with simulated time.</summary>
public class HostLeaseGuardTests
{
    private const string HostAddress = "192.168.2.250";
    private const string InHostSubnet = "192.168.2.50";
    private const string Taken = "192.168.1.66";
    private const string Mac = "00:11:22:33:44:55";

    private readonly LeaseAcquisition _acquisition = new(WebClient, Transaction, Noon, After(9), a =>
        a == I(Taken) ? "endpoint db" : null
    )
    {
        Preferred = I("192.168.1.7"),
    };

    private readonly HostLeaseGuard _guard;

    public HostLeaseGuardTests() => _guard = new(_acquisition, Mac, [I(HostAddress)]);

    [Fact]
    public void Discover_follows_an_offer_to_the_other_hardware_type_and_asks_for_its_address()
    {
        var first = Poll(0, OtherHardwareType);
        Assert.Equal(I("192.168.1.7"), first.RequestedAddress);

        Respond(first, 0.1);
        var discover = Poll(0.1, DhcpSender.Endpoint);

        Assert.Equal((Discover, I("192.168.1.100")), (discover.Type, discover.RequestedAddress));
        Respond(first, 0.2);
        Assert.Null(_guard.Poll(After(0.2))); // A repeated offer to the other hardware type is not requested.
        Respond(discover, 0.3);
        Assert.Equal(DhcpMessageType.Request, Poll(0.3, DhcpSender.Endpoint).Type);
    }

    [Fact]
    public void Client_keeps_waiting_while_the_server_replies_to_others()
    {
        var first = Poll(0, OtherHardwareType);
        var other = first with { Transaction = 7 };
        Respond(other, 8);
        Respond(other, 16);
        Assert.Equal((false, true), (_guard.IsFinished(After(24)), _guard.IsFinished(After(25))));
    }

    [Fact]
    public void Silent_LAN_never_gets_the_discover()
    {
        Assert.Equal([OtherHardwareType, Anonymous], PollUntilFinished(0).Distinct());
        Assert.Null(_acquisition.Failure);
    }

    [Fact]
    public void Discover_follows_an_anonymous_offer_of_another_address()
    {
        Respond(PollAnonymous(), 4);

        Assert.Equal(I("192.168.1.7"), Poll(4, DhcpSender.Endpoint).RequestedAddress);
    }

    [Fact]
    public void Anonymous_offer_of_the_hosts_address_holds_the_discover_back_and_names_the_fix()
    {
        var anonymous = PollAnonymous();
        Respond(anonymous, 4, HostAddress);
        Respond(anonymous, 4); // Another server's offer does not make this one harmless.

        Assert.Equal([OtherHardwareAddress, OtherHardwareType], PollUntilFinished(4).Distinct());
        Assert.Matches($"{HostAddress}.*dhclient -i", _acquisition.Failure);
    }

    [Fact]
    public void Offer_to_the_other_hardware_address_releases_the_discover()
    {
        Respond(PollAnonymous(), 4, HostAddress);

        Respond(Poll(4, OtherHardwareAddress), 4);

        Poll(4, DhcpSender.Endpoint);
        Assert.Null(_acquisition.Failure);
    }

    [Fact]
    public void Discover_after_a_refusal_is_guarded_again()
    {
        Respond(Poll(0, OtherHardwareType), 0);
        Respond(Poll(0, DhcpSender.Endpoint), 0);

        _guard.Receive(Reply(Nak, transaction: Poll(0, DhcpSender.Endpoint).Transaction), Noon);

        Assert.Null(Poll(1, OtherHardwareType).RequestedAddress);
    }

    [Fact]
    public void Retry_does_not_ask_for_a_rejected_address()
    {
        Respond(Poll(0, OtherHardwareType), 0, Taken);
        Respond(Poll(0, DhcpSender.Endpoint), 0, Taken);

        Assert.Null(Poll(1, DhcpSender.Endpoint).RequestedAddress);
    }

    [Fact]
    public void Server_that_sets_an_address_aside_gets_more_time()
    {
        Respond(Poll(0, OtherHardwareType), 3);

        Assert.False(_guard.IsFinished(After(11)));
        Assert.True(_guard.IsFinished(After(12)));
    }

    [Fact]
    public void Address_that_the_test_client_also_gets_is_taken_back_before_the_discover()
    {
        Respond(PollTest(), 0, InHostSubnet);

        var again = Poll(0, OtherHardwareType);
        Assert.Equal((WebClient, I(InHostSubnet)), (again.Client, again.RequestedAddress));
        Respond(again, 0, InHostSubnet);
        Assert.Equal(WebClient, Poll(0, DhcpSender.Endpoint).Client);
    }

    [Theory]
    [InlineData(HostAddress, true)]
    [InlineData("192.168.2.100", false)]
    public void Reservation_is_refused_only_if_the_test_client_matches_the_hosts_lease(string offer, bool isRefused)
    {
        Respond(PollTest(), 0, "192.168.2.100");
        var match = Poll(0, DhcpSender.Endpoint);
        Assert.NotEqual(WebClient, match.Client);

        Respond(match, 0, offer);

        Assert.Equal(isRefused ? null : WebClient, _guard.Poll(Noon)?.Client);
        Assert.Equal(isRefused, _acquisition.Failure?.Contains("dhclient -i", StringComparison.Ordinal) ?? false);
    }

    [Fact]
    public void Test_that_the_server_ignores_is_skipped()
    {
        var test = PollTest();
        Assert.Equal(test.Client, Poll(1, OtherHardwareType).Client);
        Assert.Equal(test.Client, Poll(3, OtherHardwareType).Client);

        Respond(Poll(3.5, OtherHardwareType), 3.5, InHostSubnet);

        Assert.Equal(WebClient, Poll(3.5, DhcpSender.Endpoint).Client);
    }

    [Theory]
    [InlineData(DhcpSender.Endpoint, 1, true, true)]
    [InlineData(OtherHardwareType, 6, true, true)]
    [InlineData(Anonymous, 1, true, false)]
    [InlineData(OtherHardwareAddress, 1, false, true)]
    public void Sender_determines_the_hardware_address_and_identifier(
        DhcpSender sender,
        byte type,
        bool hasParentAddress,
        bool hasIdentifier
    )
    {
        var frame = new DhcpRequest(Discover, Transaction, WebClient) { Sender = sender }.ToFrame(Mac);

        Assert.Equal(Hex("001122334455"), frame[6..12]);
        Assert.Equal(type, frame[43]);
        Assert.Equal(hasParentAddress, frame.AsSpan(70, 6).SequenceEqual(frame.AsSpan(6, 6)));
        Assert.Equal(hasIdentifier, frame.AsSpan().IndexOf(Hex("3d03ff0102")) > 0);
    }

    private DhcpRequest Poll(double seconds, DhcpSender expected)
    {
        Assert.True(_guard.NextPoll <= After(seconds));
        var request = _guard.Poll(After(seconds));
        Assert.Equal(expected, request?.Sender);
        return request!;
    }

    private DhcpRequest PollTest()
    {
        Respond(Poll(0, OtherHardwareType), 0, InHostSubnet);
        var test = Poll(0, OtherHardwareType);
        Assert.Equal(
            (true, "", I(InHostSubnet)),
            (test.Client != WebClient, test.Client.HostName, test.RequestedAddress)
        );
        return test;
    }

    private DhcpRequest PollAnonymous()
    {
        foreach (var seconds in new[] { 0, 1, 3 })
            Poll(seconds, OtherHardwareType);
        var request = Poll(3.5, Anonymous);
        Assert.Null(request.RequestedAddress);
        return request;
    }

    private IEnumerable<DhcpSender> PollUntilFinished(double start)
    {
        for (var now = After(start); !_guard.IsFinished(now); now = _guard.NextPoll)
            yield return _guard.Poll(now)!.Sender;
    }

    private void Respond(DhcpRequest request, double seconds, string address = "192.168.1.100") =>
        _guard.Receive(Reply(Offer, address: address, transaction: request.Transaction), After(seconds));
}
