using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests joins after the container "vip" has added the next free addresses to its own link.</summary>
public sealed class AddedAddressTests : DockerPluginTestBase
{
    private const string Holder = "10.1.0.3 is held by container vip, which added it to its link eth0";

    [Theory]
    [InlineData("l2")]
    [InlineData("l3")]
    [InlineData("l3s")]
    public async Task Joins_skip_added_addresses_and_search_only_after_a_conflict(string mode)
    {
        await Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", mode));
        await StartHolder("10.1.0.3/32", "10.1.0.4/32", "10.1.0.6/32");
        Assert.Equal(0, Machine.Kernel.AddressSearches);

        Assert.Equal("10.1.0.5/24", await JoinLan("a"));
        Assert.Equal("10.1.0.7/24", await JoinLan("b"));
        Assert.Equal(3, Node.View.Endpoints.Count);
    }

    [Fact]
    public async Task Join_that_was_retried_is_still_recognised_by_its_idempotency_key()
    {
        await Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));
        await StartHolder("10.1.0.3/32");
        var join = TestNode.BuildJoin("lan", Machine.Container("a")) with { Name = null, Key = "first" };

        var first = (await Node.AssertSuccess<EndpointReply>(join)).Endpoint;
        Assert.Equal(first.Endpoint.Short, first.Name);
        Assert.Equal(first.Endpoint, (await Node.AssertSuccess<EndpointReply>(join)).Endpoint.Endpoint);
    }

    [Fact]
    public async Task Host_access_skips_an_added_address()
    {
        await Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));
        await StartHolder("10.1.0.15/32");

        var change = new NetworkChange
        {
            Add = new() { Name = "", Options = Texts(("host_access", "true")) },
        };
        Assert.IsNotType<Refused>(await Node.Ask(new UpdateNetworkCommand("lan", change)));
        await Eventually.True(
            () =>
                Node.View.Endpoints.Values.Any(e =>
                    e is { Name: "@host", IsJoined: true } && e.Addresses[0].Address == I("10.1.0.14")
                ),
            "the host has the next address"
        );
    }

    [Fact]
    public async Task Requested_address_is_refused_with_its_holder_until_the_container_removes_it()
    {
        await Node.Create("lan", "10.1.0.0/24", ("parent", "eth0"));
        await StartHolder("10.1.0.3/32");
        var join = TestNode.BuildJoin("lan", Machine.Container("a"), ip: "10.1.0.3");

        var refusal = await Node.AssertRefused(join);
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);
        Assert.Contains(Holder, refusal.Text, StringComparison.Ordinal);

        Machine.Kernel.ChangeSandboxAddresses("/run/netns/vip", all => all.RemoveAt(1));
        await Node.AssertSuccess<EndpointReply>(join);
    }

    [Fact]
    public async Task Docker_is_given_the_next_address()
    {
        var pool = await CreateNetwork('a', "10.1.0.0/24", ("parent", "eth0"), ("network", "lan"));
        await StartHolder("10.1.0.3/32");

        await StartContainer(pool, 'a', 'b', "10.1.0.4/24");
        var error = await CallForError("IpamDriver.RequestAddress", Address(pool, "10.1.0.3"));
        Assert.Contains(Holder, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Address_from_the_default_IPAM_driver_is_refused_with_its_holder_and_the_fix()
    {
        await CallOk(
            "NetworkDriver.CreateNetwork",
            Network('a', "10.1.0.0/24", ("parent", "eth0"), ("network", "lan"))
        );
        await StartHolder("10.1.0.3/32");

        var error = await CallForError("NetworkDriver.CreateEndpoint", Endpoint('a', 'b', "10.1.0.3/24"));
        Assert.Contains(Holder, error, StringComparison.Ordinal);
        Assert.Contains("--ipam-driver ipvland", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DHCP_lease_of_an_added_address_is_declined()
    {
        var request = TestNode.BuildCreate("lan", "", ("parent", "eth0"), ("addresses", "dhcp")).Request;
        await Node.AssertSuccess<NetworkReply>(new CreateNetworkCommand(request with { Subnets = [] }));
        await StartHolder("192.168.1.101/32", "192.168.1.102/32");

        Assert.Equal("192.168.1.103/24", await JoinLan("a"));
    }

    private async Task StartHolder(params string[] added)
    {
        await JoinLan("vip");
        Machine.Kernel.ChangeSandboxAddresses("/run/netns/vip", all =>
            all.AddRange(added.Select(InterfaceAddress.Parse))
        );
    }

    private async Task<string> JoinLan(string container) =>
        (await Node.Join("lan", Machine.Container(container))).Addresses[0].ToString();
}
