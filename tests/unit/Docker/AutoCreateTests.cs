using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Docker;

public class AutoCreateTests
{
    /// <summary>Docker 28 and later require an IPv4 subnet unless IPv4 is explicitly disabled.</summary>
    [Theory]
    [InlineData("10.1.0.0/16", true, false)]
    [InlineData("2001:db8:1::/64", false, true)]
    [InlineData("10.1.0.0/16 2001:db8:1::/64", true, true)]
    public void Create_request_specifies_the_address_families_of_the_network(string subnets, bool ipv4, bool ipv6)
    {
        var spec = NetworkSpecReader.Read(Request(subnets) with { Ipv4 = ipv4 }).Spec!;
        var creation = DockerDecider.BuildCreateRequest(Network('1'), spec, "ipvland");
        Assert.Equal((ipv4, ipv6), (creation.EnableIPv4!.Value, creation.EnableIPv6));
    }
}
