using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests that the work for a change does not grow with the number of containers.</summary>
public sealed partial class PolicyNodeTests
{
    [Fact]
    public async Task Join_and_leave_in_a_large_L2_network_write_to_no_other_container()
    {
        await Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"), ("policy", "closed"));
        await Run("policy allow lan lan");
        var first = await Node.Join("lan", _api.Host.Container("first"));
        Assert.Null(Filters.Shared);
        foreach (var number in Enumerable.Range(0, SharedGroupKeeper.MinContainers))
            await Node.Join("lan", _api.Host.Container($"c{number}"));
        await Eventually.True(() => Filters.Containers.Values.All(c => c.SharesGroups), "all containers share groups");
        var before = Filters.Containers.ToDictionary();

        var web = await Node.Join("lan", _api.Host.Container("web"));
        var address = web.Addresses[0].Address;
        await Eventually.True(() => GetVerdicts() == (FilterVerdict.Allow, FilterVerdict.Allow), "it is a member");
        await Run("policy allow lan lan"); // It returns once the filters are current.
        Assert.All(before, other => Assert.Equal(other.Value, Filters.Containers[other.Key]));

        await Run("endpoint leave web");
        await Eventually.True(() => GetVerdicts() == (FilterVerdict.Deny, FilterVerdict.Deny), "it is no member");
        Assert.All(before, other => Assert.Equal(other.Value, Filters.Containers[other.Key]));

        (FilterVerdict Kernel, FilterVerdict Relay) GetVerdicts()
        {
            var container = Filters.Containers[first.Endpoint];
            return (
                (container with { Members = container.Members.WithShared(Filters.Shared!) }).Inbound(address, 80),
                Node.Context.ReadModels.Dns.Policy.GetFilter(first.Endpoint)!.Evaluate(address, PortProtocol.Udp)
            );
        }
    }
}
