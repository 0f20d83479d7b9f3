using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Health;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests that containers and the host's own endpoint keep their addresses on one host.</summary>
public sealed class StableAddressTests : IAsyncLifetime
{
    private const string Subnet = "192.168.1.0/24";
    private static readonly (string, string) Parent = ("parent", "eth0");
    private static readonly (string, string) HostAccess = ("host_access", "true");

    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData(EndpointNames.Kubernetes)]
    [InlineData(EndpointNames.Podman)]
    public async Task Recreated_container_gets_its_address_after_a_daemon_restart(string runtime)
    {
        await _node.Create("web", Subnet, Parent);
        var (first, second) = (await Join("a1", Names("a")), await Join("b1", Names("b")));
        await Remove("a1");
        await Remove("b1");
        await _node.Stop();
        _node = await _host.Start();

        Assert.Equal("192.168.1.4", await Join("c1", Names("c")));
        Assert.Equal(second, await Join("b2", Names("b")));
        Assert.Equal(first, await Join("a2", Names("a")));

        EndpointNames Names(string name) =>
            runtime == EndpointNames.Podman
                ? new() { Runtime = runtime, Container = name }
                : new()
                {
                    Runtime = runtime,
                    Pod = name,
                    Namespace = "prod",
                };
    }

    [Theory]
    [InlineData(null)]
    [InlineData("192.168.1.10")]
    public async Task Pod_gets_its_address_immediately_if_its_old_namespace_is_gone(string? ip)
    {
        await _node.Create("web", Subnet, Parent);
        var pod = new EndpointNames { Runtime = EndpointNames.Kubernetes, Pod = "db-0" };
        var address = await Join("old", pod, ip);
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("web", _host.Container("other"), ip: address));
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);

        _host.EndContainer("old");
        Assert.Equal(address, await Join("new", pod, ip));
        Assert.Equal("new", Assert.Single(_node.View.Endpoints.Values).Name);
        await _node.WaitUntilConsistent();
    }

    [Fact]
    public async Task Host_endpoint_moves_for_a_fixed_address_and_then_keeps_its_own()
    {
        await _node.Create("web", Subnet, Parent, HostAccess);
        await Join("c1");
        await WaitForHost("192.168.1.15");
        Assert.Equal("192.168.1.15", await Join("c2", ip: "192.168.1.15"));
        await WaitForHost("192.168.1.14");

        await Remove("c1");
        await Remove("c2");
        await Eventually.True(() => _node.View.Networks.Values.Single().Holders.IsEmpty, "the host has left");
        await Join("c3");
        await WaitForHost("192.168.1.14");
    }

    [Fact]
    public async Task Host_endpoint_follows_the_host_address_option_and_containers_do_not_get_that_address()
    {
        await _node.Create("web", Subnet, Parent, HostAccess, ("host_address", "192.168.1.2,192.168.1.3@elsewhere"));
        Assert.Equal("192.168.1.4", await Join("c1"));
        await WaitForHost("192.168.1.2");
        var refusal = await _node.AssertRefused(TestNode.BuildJoin("web", _host.Container("c2"), ip: "192.168.1.2"));
        Assert.Contains("host_address", refusal.Text, StringComparison.Ordinal);

        var option = $"host_address=192.168.1.2,192.168.1.200@{_node.Context.HostName}";
        await _node.AssertSuccess<NetworkUpdatedReply>(
            new UpdateNetworkCommand("web", new NetworkChange { Add = Request(options: option) })
        );
        await WaitForHost("192.168.1.200");
    }

    [Fact]
    public async Task Host_is_degraded_while_its_host_address_is_in_use()
    {
        await _node.Create("web", Subnet, Parent, HostAccess);
        var taken = await Join("c1");

        await SetHostAddress(taken);
        await Eventually.True(HasFailed, "the failure is reported");
        await SetHostAddress("192.168.1.200");

        await WaitForHost("192.168.1.200");
        await Eventually.True(() => !HasFailed(), "the condition is cleared");

        bool HasFailed() =>
            NodeHealth.Evaluate(_node.Context.ReadModels).Any(c => c is { Code: "host-access-failed", IsError: true });

        Task SetHostAddress(string address) =>
            _node.AssertSuccess<NetworkUpdatedReply>(
                new UpdateNetworkCommand("web", new NetworkChange { Add = Request(options: $"host_address={address}") })
            );
    }

    private async Task<string> Join(string container, EndpointNames? names = null, string? ip = null)
    {
        var join = TestNode.BuildJoin("web", _host.Container(container), ip: ip);
        var reply = await _node.AssertSuccess<EndpointReply>(join with { Names = names ?? EndpointNames.None });
        return reply.Endpoint.Addresses[0].Address.ToString();
    }

    private Task<EndpointReply> Remove(string name) =>
        _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand(name));

    private Task WaitForHost(string address) =>
        Eventually.True(
            () =>
                _node.View.Endpoints.Values.Any(e =>
                    e is { Name: HostEndpoint.Name, IsJoined: true } && e.Addresses[0].Address == I(address)
                ),
            $"the host's endpoint has {address}"
        );
}
