using IpvlanActors.Client;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ClientFailoverTests
{
    [Fact]
    public async Task Client_whose_only_contact_is_an_agent_fails_over_to_a_member()
    {
        var ports = FreePort.Take(2);
        await using var member = new ClusterHost("h1", "10.0.0.1", ports[0], ports[0]) { MaxMembers = 1 };
        await using var agent = new ClusterHost("h2", "10.0.0.2", ports[1], ports[0]) { MaxMembers = 1 };
        await member.Start();
        await Eventually.True(() => member.ReadModels.Catalogue.Current.Hosts.Count == 1, "h1 registers", seconds: 60);
        await agent.Start();
        await Eventually.True(
            () => HostListBuilder.Build(member.ReadModels).Any(h => h is { Host: "h2", Agent: true }),
            "h2 is listed as an agent",
            seconds: 60
        );
        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{agent.Port}"] });
        await client.Networks();

        await agent.Kill();

        Assert.Equal("h1", (await client.Cluster()).Self.Name);
    }

    [Fact]
    public async Task Client_is_served_by_a_member_that_joined_while_another_was_down()
    {
        var ports = FreePort.Take(3);
        var hosts = ports
            .Select(
                (port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[0]) { KeepsOneVoter = true }
            )
            .ToArray();
        await using ClusterHost first = hosts[0],
            dead = hosts[1],
            late = hosts[2];
        await Task.WhenAll(first.Start(), dead.Start());
        await Eventually.True(
            () => first.ReadModels.Cluster.Current.Members.Count(m => m.Status == "Up") == 2,
            "both hosts are members",
            seconds: 60
        );
        await Eventually.True(() => first.ReadModels.Catalogue.Current.Hosts.Count == 2, "h2 registers", seconds: 60);
        await dead.Kill();
        await late.Start();
        await Eventually.True(() => late.ReadModels.Catalogue.Current.Hosts.Count == 3, "h3 registers", seconds: 60);
        await first.Kill();

        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{late.Port}"] });

        Assert.Equal("h3", (await client.Cluster()).Self.Name);
        Assert.NotEqual("Up", late.ReadModels.Cluster.Current.Members.Single(m => m.IsSelf).Status);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Client_returns_to_its_configured_contacts_when_all_learned_ones_are_down()
    {
        var ports = FreePort.Take(3);
        await using var first = new ClusterHost("h1", "10.0.0.1", ports[0], ports[0]);
        await using var second = new ClusterHost("h2", "10.0.0.2", ports[1], ports[0]);
        await using var late = new ClusterHost("h3", "10.0.0.3", ports[2], ports[2]);
        await first.Start();
        await second.Start();
        await Eventually.True(
            () => first.ReadModels.Cluster.Current.Members.Count(m => m.Status == "Up") == 2,
            "both hosts are members",
            seconds: 60
        );
        await using var client = IpvlanClient.Connect(
            new() { Contacts = [$"127.0.0.1:{first.Port}", $"127.0.0.1:{late.Port}"] }
        );
        await client.Networks();

        await Task.WhenAll(first.Kill(), second.Kill());
        await late.Start();

        Assert.Equal("h3", (await client.Cluster()).Self.Name);
    }
}
