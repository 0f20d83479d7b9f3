using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using Xunit;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dhcp;

/// <summary>Tests <c>whois</c> for an endpoint that lost its lease and then got another address.</summary>
public class LeaseHistoryTests
{
    private static readonly EndpointEvent[] Events =
    [
        new EndpointCreated(At(0), Endpoint('1'), default, "web", [Sample.Address]) { Lease = Sample.Options },
        new EndpointReaddressed(At(10), null, Sample.Options),
        new EndpointReaddressed(At(20), InterfaceAddress.Parse("192.168.1.200/24"), Sample.Options),
        new EndpointRemoved(At(30)),
    ];

    [Theory]
    [InlineData("192.168.1.100", 0, 10, EndpointRecord.Fenced)]
    [InlineData("192.168.1.200", 20, 30, EndpointRecord.Removed)]
    public void Address_is_found_only_for_the_period_of_its_lease(string address, int from, int until, string state)
    {
        var record = new EndpointSearch(address).Match(Events)!;

        Assert.Equal((At(from).At, At(until).At, state), (record.From, record.Until, record.State));
        Assert.Equal(Ip.Parse(address), Assert.Single(record.Addresses));
        Assert.Null(new EndpointSearch(address, At(15).At).Match(Events));
    }

    [Fact]
    public void Name_is_found_with_the_latest_address_and_the_start_of_its_lease()
    {
        var record = new EndpointSearch("web").Match(Events)!;
        Assert.Equal((Ip.Parse("192.168.1.200"), At(20).At), (Assert.Single(record.Addresses), record.From));
    }
}
