using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Reconciling;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests the host_access option, which gives the host an endpoint for reaching its containers.</summary>
public sealed class HostAccessTests : IAsyncLifetime
{
    private static readonly (string, string)[] Options = [("parent", "eth0"), ("host_access", "true")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;
    private NetworkId _network;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        _network = await _node.Create("web", "192.168.1.0/24", Options);
        _host.Container("c1");
        _host.Container("c2");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Host_endpoint_is_created_with_the_first_container_and_removed_with_the_last()
    {
        var before = _host.Kernel.ToString();
        await _node.Join("web", "c1");
        await WaitForHostRoutes("192.168.1.2");
        Assert.Contains($"addr add 192.168.1.15/32 dev {Link}", _host.Kernel.ToString(), StringComparison.Ordinal);
        await _node.Join("web", "c2");
        await WaitForHostRoutes("192.168.1.2", "192.168.1.3");

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        await WaitForHostRoutes("192.168.1.3");
        await _node.WaitUntilConsistent();
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c2"));
        await Eventually.True(() => _host.Kernel.ToString() == before, "the original kernel state is restored");
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Host_endpoint_does_not_block_network_removal()
    {
        await _node.Join("web", "c1");
        await WaitForHostRoutes("192.168.1.2");
        var refusal = await _node.AssertRefused(new RemoveNetworkCommand("web"));
        Assert.Equal(RefusalCodes.NetworkInUse, refusal.Code);
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("c1"));
        await _node.AssertSuccess<NetworkReply>(new RemoveNetworkCommand("web"));
        await _node.WaitUntilConsistent();
        Assert.DoesNotContain("ih-", _host.Kernel.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_link_is_restored_after_a_restart_or_external_deletion()
    {
        await _node.Join("web", "c1");
        await WaitForHostRoutes("192.168.1.2");
        await _node.Stop();
        _host.Kernel.RemoveLink(Link);
        _node = await _host.Start();
        await WaitForHostRoutes("192.168.1.2");
        _host.Kernel.RemoveLink(Link);
        await WaitForHostRoutes("192.168.1.2");
        Assert.Equal(EndpointStage.Joined, _node.View.Endpoints.Values.Single(e => e.Name == HostEndpoint.Name).Stage);
    }

    [Fact]
    public async Task Removing_the_host_endpoint_is_refused_with_an_explanation()
    {
        await _node.Join("web", "c1");
        await WaitForHostRoutes("192.168.1.2");
        INodeCommand[] commands =
        [
            new RemoveEndpointCommand(HostEndpoint.Name),
            new LeaveEndpointCommand(HostEndpoint.Name),
        ];
        foreach (var command in commands)
        {
            var refusal = await _node.AssertRefusedWithoutChanges(command);
            Assert.Contains("host_access", refusal.Text, StringComparison.Ordinal);
            Assert.Contains(
                "ipvlanctl network update -o host_access=false web",
                refusal.Text,
                StringComparison.Ordinal
            );
        }
    }

    private string Link => "ih-" + _network.Short;

    private Task WaitForHostRoutes(params string[] containers) =>
        Eventually.True(
            () =>
                _host
                    .Kernel.ToString()
                    .Split('\n')
                    .Where(l => l.Contains($"dev {Link} proto 213", StringComparison.Ordinal))
                    .Select(l => l.Split(' ')[3])
                    .SequenceEqual(containers.Select(c => c + "/32")),
            $"the host has routes only to {string.Join(", ", containers)}"
        );
}
