using IpvlanActors.Client;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests the client's apply and export on a host that does not run the registry.</summary>
[Trait("run", "ci")]
public sealed class ClientApplyTests : ClientClusterTestBase
{
    [Fact]
    [Trait("run", "full")]
    public async Task Export_has_the_name_in_Docker_unless_another_network_has_that_name()
    {
        const string Generated = "docker-a863b4a271ab";
        var (client, models) = (Client.On("h2"), HostNamed("h2").ReadModels);
        var id = NetworkId.Parse((await client.CreateNetwork(new(Generated))).Id);
        models.Writers.DockerNetworkNames.Update(names => names.SetItem(id, "db_net"));
        await Eventually.True(() => models.Directory.Current.FindNetworks("db_net").Any(), "the name is published");

        var exported = await client.ExportNetwork(Generated);
        Assert.Equal("db_net", exported.Name);
        Assert.Equal("none", Assert.Single((await client.ApplyNetworks(new([exported]))).Networks).Action);

        await client.CreateNetwork(new("db_net"));
        Assert.Equal(Generated, (await client.ExportNetwork(Generated)).Name);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Client_exports_updates_creates_and_prunes_networks()
    {
        await CreateWebNetwork();
        var client = Client.On("h2");
        var web = await client.ExportNetwork("web");
        Assert.Equal("none", Assert.Single((await client.ApplyNetworks(new([web]))).Networks).Action);

        web = web with { Subnets = [.. web.Subnets, "10.2.0.0/16"] };
        var request = new ApplyNetworks([web, new("extra")]) { Project = "shop", Prune = true };
        var preview = await client.ApplyNetworks(request with { DryRun = true });
        Assert.Equal(["update web", "create extra"], preview.Networks.Select(n => $"{n.Action} {n.Name}"));
        Assert.Equal("10.2.0.0/16 gateway 10.2.0.1", Assert.Single(preview.Networks[0].Changes).After);
        Assert.Single(await client.Networks());
        await client.ApplyNetworks(request);
        Assert.Equal(web.Subnets, (await client.ExportNetwork("web")).Subnets);

        await Eventually.True(() => HostNamed("h3").View.Networks.Count == 2, "h3 has attached the new network");
        HostNamed("h3").Kernel.AddSandbox("/run/netns/c3");
        await Client.On("h3").JoinEndpoint(new("extra", "c3") { Name = "c3" });
        await Eventually.True(() => HostNamed("h2").ReadModels.Directory.Current.Count == 1, "h2 knows the endpoint");
        var renumbered = request with { Networks = [web, new("extra") { Subnets = ["10.3.0.0/24"] }, new("more")] };
        var inUse = await Assert.ThrowsAsync<IpvlanRefusedException>(() => client.ApplyNetworks(renumbered));
        Assert.Equal(("network-in-use", 2), (inUse.Code, (await client.Networks()).Count));
        var shorter = request with { Networks = [web] };
        var refused = await Assert.ThrowsAsync<IpvlanRefusedException>(() =>
            client.ApplyNetworks(shorter with { DryRun = true })
        );
        Assert.Contains("c3 on h3", refused.Message, StringComparison.Ordinal);

        await Client.On("h3").RemoveEndpoint("c3");
        await Eventually.True(() => HostNamed("h2").ReadModels.Directory.Current.Count == 0, "h2 knows the removal");
        Assert.Equal("remove", (await client.ApplyNetworks(shorter)).Networks[0].Action);
        Assert.Equal("web", Assert.Single(await client.Networks()).Name);
    }
}
