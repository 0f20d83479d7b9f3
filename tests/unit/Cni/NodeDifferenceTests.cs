using System.Collections.Immutable;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>Tests CNI configurations of one name that differ between the hosts of a cluster.</summary>
[Trait("run", "ci")]
public sealed class NodeDifferenceTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;

    public NodeDifferenceTests()
    {
        var ports = FreePort.Take(2);
        _hosts = [.. ports.Select((port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[..1]))];
    }

    public async Task InitializeAsync()
    {
        _hosts[1].Kernel.AddLink("ens3");
        await Task.WhenAll(_hosts.Select(h => h.Start()));
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Catalogue.Current.Hosts.Count == 2 && !h.ReadModels.IsFenced),
            "both hosts have registered"
        );
    }

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    [Trait("run", "full")]
    public async Task Hosts_with_their_own_master_and_subnet_share_one_network_with_unique_addresses()
    {
        var first = await Task.WhenAll(
            Join(_hosts[0], "a", "eth0", "10.1.1.0/24", "10.1.1.5"),
            Join(_hosts[1], "b", "ens3", "10.1.2.0/24", "10.1.2.5")
        );

        Assert.All(first, reply =>
            Assert.True(reply is EndpointReply, string.Join(' ', (reply as Refused)?.Reasons ?? []))
        );
        Assert.Equal(["eth0", "ens3"], _hosts.Select(h => Assert.Single(h.View.Networks).Value.Parent!.Name.Value));
        Assert.IsType<EndpointReply>(await Join(_hosts[1], "c", "ens3", "10.1.1.0/24", "10.1.1.200"));
        var duplicate = Assert.IsType<Refused>(await Join(_hosts[1], "d", "ens3", "10.1.1.0/24", "10.1.1.5"));
        Assert.Equal(RefusalCodes.AddressInUse, duplicate.Reasons[0].Code);
    }

    private static Task<object> Join(ClusterHost host, string pod, string master, string subnet, string address)
    {
        host.Kernel.AddSandbox($"/run/netns/{pod}");
        var definition = TestNode.BuildCreate("pods", subnet, ("parent", master)).Request with
        {
            Labels = ImmutableSortedDictionary<string, string>.Empty.Add(CniConventions.Label, "host-local"),
        };
        return host.Ask(
            new JoinEndpointCommand("pods", pod, $"cni.eth0.{pod}", null, null, "eth0")
            {
                Expected = new(definition, CreateIfMissing: true),
                Addresses = [address],
            }
        );
    }
}
