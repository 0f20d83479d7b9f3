using System.Collections.Immutable;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class ComposeHostsTests
{
    [Fact]
    public async Task Only_containers_that_another_host_of_the_same_project_lists_are_refused()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var labels = ImmutableSortedDictionary<string, string>
            .Empty.Add(ComposeHosts.GetLabel("shop", node.Context.HostName), "shop-web-")
            .Add(ComposeHosts.GetLabel("shop", "other.lan"), "cache shop-db- shop-web-")
            .Add(ComposeHosts.GetLabel("blog", "other.lan"), "blog-db-");
        var request = TestNode.BuildCreate("net", "10.9.0.0/24", ("parent", "eth0")).Request with { Labels = labels };
        await node.AssertSuccess<NetworkReply>(new CreateNetworkCommand(request));

        foreach (var name in new[] { "shop-db-1", "shop-db-12", "cache" })
        {
            var refusal = await node.AssertRefusedWithoutChanges(Join(name));
            Assert.Contains("project shop runs on other.lan", refusal.Text, StringComparison.Ordinal);
        }

        foreach (var name in new[] { "shop-web-1", "shop-db-run-1", "shop-db-admin-1", "cache2", "blog-db-1" })
            await node.AssertSuccess<EndpointReply>(Join(name));

        JoinEndpointCommand Join(string name) =>
            new("net", host.Container(name), name, null, null, "eth0") { Names = new() { Container = name } };
    }

    [Theory]
    [InlineData(ComposeHosts.OwnerLabel, "run ipvlanctl compose instead")]
    [InlineData("team", null)]
    public async Task Auto_created_network_of_a_project_has_the_label_that_stops_plain_Compose(
        string label,
        string? guard
    )
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var id = await node.Create("net", "10.9.0.0/24", ("parent", "eth0"));
        var spec = node.View.Networks[id].Spec!;

        var request = DockerDecider.BuildCreateRequest(
            id,
            spec with
            {
                Labels = spec.Labels.Add(label, "shop"),
            },
            "ipvland"
        );

        Assert.Equal(guard, request.GetLabel("com.docker.compose.network"));
    }

    [Fact]
    public void Host_keeps_a_service_whose_profile_is_off_and_drops_one_that_has_moved() =>
        Assert.Equal("shop-tool- shop-web-", ComposeHosts.Update("shop-db- shop-tool-", ["shop-web-"], ["shop-db-"]));
}
