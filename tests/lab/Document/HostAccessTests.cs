using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>Tests the host_access option. With Docker's driver, a host can never reach its own containers.</summary>
public class HostAccessTests(OneHost fixture) : OnOneHost(fixture)
{
    [LabTheory]
    [InlineData("l2", "192.168.1.0/24", "192.168.1.2")]
    [InlineData("l2", "2001:db8:7::/64", "2001:db8:7::2")]
    [InlineData("l3", "192.168.120.0/24", "192.168.120.2")]
    [InlineData("l3", "2001:db8:7::/64", "2001:db8:7::2")]
    [InlineData("l3s", "192.168.120.0/24", "192.168.120.2")]
    public async Task The_host_and_its_containers_reach_each_other(string mode, string subnet, string first)
    {
        await Host.Create($"--subnet={subnet} -o parent=eth0 -o ipvlan_mode={mode} -o host_access=true open");
        var container = await Host.Run("open");
        await Eventually.Holds(async () => Assert.True(await Host.Space.Reaches(first)), 20, Host);
        var own = (await Host.Space.Look()).Links.Single(l => l.Name.StartsWith("ih-", StringComparison.Ordinal));
        await container.Pings(Of(own));

        var second = await Host.Run("open"); // Adds a route incrementally, without a full kernel scan.
        Assert.True(await Host.Space.Reaches(Of((await second.Look()).Link("eth0"))));
        Assert.True(await Host.Space.Reaches("192.168.1.1"), "The host can no longer reach the router.");
        Assert.True(await Router.Reaches("192.168.1.250"), "The router can no longer reach the host.");

        string Of(Link link) =>
            Assert
                .Single(link.Global, a =>
                    a.Contains(':', StringComparison.Ordinal) == first.Contains(':', StringComparison.Ordinal)
                )
                .Split('/')[0];
    }
}
