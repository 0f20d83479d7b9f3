extern alias cni;
using System.Text.Json;
using cni::IpvlanActors.Cni.Node;
using IpvlanActors.Api;
using Xunit;
using Contract = IpvlanActors.Api;

namespace IpvlanActors.Tests.Unit.Cni;

/// <summary>
/// Verifies that the plugin's hand-written JSON code handles every property of the daemon's request and response types.
/// Adding a property fails a test until the plugin supports it.
/// </summary>
public sealed class NodeJsonTests
{
    private static readonly Dictionary<string, string> Pairs = new() { ["key"] = "va\"lue", ["é"] = "<x>" };

    private static readonly WantedNetwork SampleNetwork = new(
        new(
            "pods",
            ["10.1.0.0/16", "2001:db8::/64"],
            ["10.1.0.1"],
            ["10.1.2.0/24"],
            Pairs,
            Internal: true,
            Ipv4: false,
            Pairs,
            Pairs
        ),
        Make: true
    );

    private static readonly Contract.EndpointDetail Endpoint = new(
        "id",
        "name",
        "network",
        "network id",
        ["10.1.0.2/16"],
        "eth0",
        "/run/netns/x",
        ["default"],
        "joined",
        "a reason",
        DateTimeOffset.UnixEpoch
    )
    {
        Mac = "02:00:00:00:00:01",
        ServiceAddresses = ["10.1.0.80"],
        Mtu = 1500,
        Gateways = ["10.1.0.1"],
        Bandwidth = new()
        {
            IngressRate = 1,
            IngressBurst = 2,
            EgressRate = 3,
            EgressBurst = 4,
        },
        Note = "a note",
        Differences = "a difference",
        DisplayName = "shown",
        NetworkDisplayName = "shown network",
        Names = new()
        {
            Runtime = "runtime",
            Container = "container",
            ContainerId = "containerid",
            Network = "network",
            Aliases = ["a"],
            Labels = ["tier=front"],
            Service = "service",
            Project = "project",
            Pod = "pod",
            Namespace = "namespace",
        },
        Hops =
        [
            new("0.0.0.0/0", "10.1.0.1")
            {
                Metric = 7,
                Mtu = 1400,
                AdvMss = 1360,
                Table = 100,
            },
        ],
    };

    [Fact]
    public void Requests_include_every_contract_member()
    {
        var join = new JoinEndpointRequest("pods", "/run/netns/x", "name", "10.1.0.2", "2001:db8::2", "eth1")
        {
            Wish = SampleNetwork,
            MustBeNew = true,
            Addresses = ["0.0.0.0/0"],
            Routes = ["10.0.0.0/8 via 10.1.0.1"],
            DefaultRoute = false,
            Names = new()
            {
                Runtime = "runtime",
                Container = "container",
                ContainerId = "containerid",
                Network = "network",
                Aliases = ["a"],
                HostName = "hostname",
                PodUid = "poduid",
                Service = "service",
                Project = "project",
                Pod = "pod",
                Namespace = "namespace",
            },
            Bandwidth = new()
            {
                IngressRate = 1,
                IngressBurst = 2,
                EgressRate = 3,
                EgressBurst = 4,
            },
        };
        var parsedJoin = JsonSerializer.Deserialize(
            NodeJson.Write(join),
            Contract.ContractJson.Default.JoinEndpointRequest
        )!;
        AssertJsonEqual(
            JsonSerializer.SerializeToElement(parsedJoin, Contract.ContractJson.Default.JoinEndpointRequest),
            NodeJson.Write(join)
        );
        var check = new CheckRequest("pods") { Wish = SampleNetwork, Addresses = ["10.1.0.0/16"] };
        var parsedCheck = JsonSerializer.Deserialize(
            NodeJson.Write(check),
            Contract.ContractJson.Default.CheckRequest
        )!;
        AssertJsonEqual(
            JsonSerializer.SerializeToElement(parsedCheck, Contract.ContractJson.Default.CheckRequest),
            NodeJson.Write(check)
        );
    }

    [Fact]
    public void Unset_members_are_omitted_and_deserialize_to_their_defaults()
    {
        var join = new JoinEndpointRequest("pods", "/run/netns/x") { Wish = new(new("pods"), Make: false) };
        Assert.Equal(
            new Contract.JoinEndpointRequest("pods", "/run/netns/x") { Wish = new(new("pods"), Make: false) },
            JsonSerializer.Deserialize(NodeJson.Write(join), Contract.ContractJson.Default.JoinEndpointRequest)
        );
    }

    [Fact]
    public void Every_response_member_is_parsed()
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(Endpoint, Contract.ContractJson.Default.EndpointDetail);
        // Every member of the sample needs a non-default value, or its omission would go undetected.
        Assert.DoesNotMatch(""":(null|false|0|""|\[\])[,}]""", System.Text.Encoding.UTF8.GetString(json));
        AssertJsonEqual(
            JsonSerializer.SerializeToElement(NodeJson.ReadEndpoint(json), JsonSerializerOptions.Web),
            json
        );
        var problem = new Contract.Problem("title", 400, [new("code", "text"), new("another", "more")]);
        Assert.Equal(
            [new("code", "text"), new("another", "more")],
            NodeJson.ReadReasons(JsonSerializer.SerializeToUtf8Bytes(problem, Contract.ContractJson.Default.Problem))
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("<html>")]
    [InlineData("[]")]
    [InlineData("7")]
    [InlineData("""{"id":"x"}""")]
    [InlineData("""{"reasons":[{"code":7}]}""")]
    public void Malformed_response_throws_JsonException(string body)
    {
        Assert.ThrowsAny<JsonException>(() => NodeJson.ReadEndpoint(System.Text.Encoding.UTF8.GetBytes(body)));
        Assert.ThrowsAny<JsonException>(() => NodeJson.ReadReasons(System.Text.Encoding.UTF8.GetBytes(body)));
    }

    private static void AssertJsonEqual(JsonElement expected, byte[] actual)
    {
        using var document = JsonDocument.Parse(actual);
        Assert.True(
            JsonElement.DeepEquals(expected, document.RootElement),
            $"expected {expected}, but got {document.RootElement}"
        );
    }
}
