using IpvlanActors.Client;
using IpvlanActors.Client.Connections;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Testing;
using Xunit;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests that a client or node before 1.2 causes a refusal instead of a wrong result.</summary>
[Trait("run", "ci")]
public sealed class UnsupportedVersionTests
{
    [Fact]
    public async Task Request_without_a_host_or_any_host_is_refused_and_changes_nothing()
    {
        await using var cluster = await IpvlanTestCluster.Start(hosts: 2);
        await using var client = Connect(cluster, request => EndpointLocator.GetReference(request)?.AnyHost = false);
        var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
        await client.CreateNetwork(new("shop") { Subnets = ["10.1.0.0/16"], Options = options });
        await client.On("h2").JoinEndpoint(new("shop", cluster["h2"].AddContainer("web")) { Name = "web" });

        var refused = await Assert.ThrowsAsync<IpvlanRefusedException>(() => client.RemoveEndpoint("web"));

        Assert.Equal("request-invalid", refused.Code);
        Assert.Contains("upgrade IpvlanActors.Client", refused.Message, StringComparison.Ordinal);
        Assert.Equal("joined", (await client.On("h2").Endpoint("web")).State);
    }

    [Fact]
    public async Task Every_request_needs_the_level_that_only_nodes_since_1_2_have()
    {
        await using var cluster = await IpvlanTestCluster.Start(hosts: 1);
        var needs = 0u;
        await using var client = Connect(cluster, request => needs = request.Needs);

        await client.Cluster();

        Assert.Equal(11u, needs);
    }

    private static IpvlanClient Connect(IpvlanTestCluster cluster, Action<Wire.Request> onRequest)
    {
        var inner = ReceptionistConnection.Open(new IpvlanClientOptions { Contacts = cluster.Contacts });
        return IpvlanClient.Start(inner.System, new Interceptor(inner, onRequest), TimeSpan.FromSeconds(40));
    }

    private sealed class Interceptor(IConnection inner, Action<Wire.Request> onRequest) : IConnection
    {
        public Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel)
        {
            onRequest(request);
            return inner.Ask(request, timeout, cancel);
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
