using Akka.Event;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Docker;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

/// <summary>Tests the MAC address of a container that dockerd names only between CreateEndpoint and Join.</summary>
public sealed class DockerJoinMacTests : DockerPluginTestBase
{
    private const string AsWeb = """{"dhcp_name":"web"}""";

    [Fact]
    public async Task Link_is_created_with_the_derived_address_which_Docker_is_not_given()
    {
        await using var engine = await Start();
        var derived = await Create('1', options: AsWeb);
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest('a', '1'));

        Assert.Null(await Create('2'));
        engine.StoreEndpoint(Id('3'), "db");
        engine.StoreEndpoint(Id('2'), "web");
        Assert.Equal(derived, await JoinAndReadLink('2'));
        Assert.Equal(derived, await JoinAndReadLink('2'));

        Assert.Empty(DockerChecks.CheckMacAddresses(Node.View));
        await Restart();
        Assert.Equal(derived, Assert.Single(Node.View.Endpoints).Value.Spec.Mac);
    }

    [Fact]
    public async Task Derived_address_that_another_endpoint_has_is_not_taken()
    {
        await using var engine = await Start();
        var taken = await Create('1', options: AsWeb);
        await Create('2');
        engine.StoreEndpoint(Id('2'), "web");

        var chosen = await JoinAndReadLink('2');

        Assert.StartsWith("6e:", chosen, StringComparison.Ordinal);
        Assert.NotEqual(taken, chosen);
    }

    [Fact]
    public async Task Fixed_address_is_kept_even_if_it_is_the_temporary_one()
    {
        await using var engine = await Start();
        await Create('1', address: "10.1.0.9/24");
        var temporary = await JoinAndReadLink('1');
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest('a', '1'));

        Assert.Equal(temporary, await Create('2', "10.1.0.9/24", $$"""{"mac_address":"{{temporary}}"}"""));
        engine.StoreEndpoint(Id('2'), "web", temporary);

        Assert.Equal(temporary, await JoinAndReadLink('2'));
    }

    [Theory]
    [InlineData("")]
    [InlineData("""12345678{"ep_iface":{},"id":"ID","name":"we""")]
    [InlineData("""12345678{"ep_iface":{},"id":"other","name":"web"}""")]
    [InlineData("""12345678{"ep_iface":{},"id":"ID","name":"w b"}""")]
    [InlineData("""12345678{"id":"ID","name":"web"}""")]
    public async Task Container_starts_with_the_temporary_address_if_its_record_is_unusable(string value)
    {
        await using var engine = await Start();
        await Create('1');
        engine.AppendToStore($"/{Id('1')}/{value.Replace("ID", Id('1'), StringComparison.Ordinal)}");

        Assert.StartsWith("6a:", await JoinAndReadLink('1'), StringComparison.Ordinal);
        Assert.Single(DockerChecks.CheckMacAddresses(Node.View));
    }

    [Fact]
    public async Task Docker_is_given_the_temporary_address_if_its_database_is_not_visible()
    {
        await using var engine = await Start(hasStore: false);

        Assert.StartsWith("6a:", await Create('1'), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Endpoint_with_a_lease_keeps_the_address_of_that_lease()
    {
        await using var engine = await Start(usesDhcp: true);
        var temporary = await Create('1', address: "");
        engine.StoreEndpoint(Id('1'), "web", temporary);

        Assert.StartsWith("6a:", temporary, StringComparison.Ordinal);
        Assert.Equal(temporary, await JoinAndReadLink('1'));
    }

    /// <summary>Binds a macvlan network, and starts a dockerd that lists no container to identify.</summary>
    private async Task<FakeEngine> Start(bool hasStore = true, bool usesDhcp = false)
    {
        var engine = await FakeEngine.Start(Id('a'));
        Docker = new(Machine, Node, new(engine.Api, await engine.OpenFiles(), NoLogger.Instance));
        if (hasStore)
            engine.AppendToStore("");
        (string, string)[] options = [("parent", "eth0"), ("link", "macvlan")];
        await (
            usesDhcp
                ? CallOk(
                    "NetworkDriver.CreateNetwork",
                    Network('a', "0.0.0.0/0", "null", [.. options, ("addresses", "dhcp")])
                )
                : CreateNetwork('a', "10.1.0.0/24", options)
        );
        return engine;
    }

    /// <returns>The MAC address in the response, or null.</returns>
    private async Task<string?> Create(char endpoint, string? address = null, string options = "{}")
    {
        var request = Endpoint('a', endpoint, address ?? $"10.1.0.1{endpoint}/24", options: options);
        return (string?)(await CallOk("NetworkDriver.CreateEndpoint", request))["Interface"]!["MacAddress"];
    }

    private async Task<string> JoinAndReadLink(char endpoint)
    {
        var response = await CallOk("NetworkDriver.Join", Join('a', endpoint));
        var name = LinkName.Parse((string)response["InterfaceName"]!["SrcName"]!);
        return Machine.Kernel.ObserveLinks().Link(name)!.Mac;
    }
}
