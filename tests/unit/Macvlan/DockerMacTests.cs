using IpvlanActors.Tests.Unit.Docker;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

/// <summary>Tests the MAC addresses that Docker's CreateEndpoint call requests and receives.</summary>
public sealed class DockerMacTests : DockerPluginTestBase
{
    private const string Create = "NetworkDriver.CreateEndpoint";

    [Fact]
    public async Task Fixed_address_goes_to_one_of_two_concurrent_endpoints()
    {
        await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("link", "macvlan"));

        var responses = await Task.WhenAll(
            "23".Select(n => Docker.Call(Create, Endpoint('a', n, $"10.1.0.{n}/24", "02:00:5E:00:53:02")))
        );

        var error = Text(Assert.Single(responses, r => r.ContainsKey("Err")), "Err");
        Assert.Contains("MAC address 02:00:5e:00:53:02 is in use", error, StringComparison.Ordinal);
        Assert.DoesNotContain("IPAM", error, StringComparison.Ordinal);
        Assert.Equal("02:00:5e:00:53:02", Assert.Single(Node.View.Endpoints).Value.Spec.Mac);
    }

    [Fact]
    public async Task Lease_is_obtained_for_the_chosen_address_and_a_repeated_call_gets_the_same_response()
    {
        await BindDualStackDhcpNetwork();
        var request = Endpoint('a', '1', "", options: """{"dhcp_name":"web"}""");

        var response = await CallOk(Create, request);

        var lease = Assert.Single(Assert.Single(Node.View.Networks).Value.GetLeases()).Lease;
        var link = response["Interface"]!.AsObject();
        Assert.StartsWith("6e:", lease.Client.Mac, StringComparison.Ordinal);
        Assert.Equal((lease.Client.Mac, $"{lease.Address}"), (Text(link, "MacAddress"), Text(link, "Address")));
        Assert.StartsWith("2001:db8:9:", Text(link, "AddressIPv6"), StringComparison.Ordinal);
        Assert.Equal(response.ToJsonString(), (await CallOk(Create, request)).ToJsonString());
    }

    [Fact]
    public async Task Endpoint_that_is_refused_after_its_lease_keeps_neither_the_lease_nor_its_MAC_address()
    {
        const string Mac = "02:00:5e:00:53:02";
        await BindDualStackDhcpNetwork();
        var outside = Endpoint('a', '1', "", Mac)
            .Replace("v6\":\"", "v6\":\"2001:db8:7::7/64", StringComparison.Ordinal);

        Assert.Contains("2001:db8:7::7", await CallForError(Create, outside), StringComparison.Ordinal);

        Assert.Empty(Assert.Single(Node.View.Networks).Value.Holders);
        await CallOk(Create, Endpoint('a', '2', "", Mac));
    }

    private async Task BindDualStackDhcpNetwork()
    {
        await Node.Create("lan", "2001:db8:9::/64", ("parent", "eth0"), ("addresses", "dhcp"), ("link", "macvlan"));
        await CallOk("NetworkDriver.CreateNetwork", Network('a', "0.0.0.0/0", "null", ("network", "lan")));
    }
}
