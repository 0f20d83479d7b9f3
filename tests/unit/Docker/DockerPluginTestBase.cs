using System.Text.Json.Nodes;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>A node and a fake dockerd that calls its plugin.</summary>
public abstract class DockerPluginTestBase : IAsyncLifetime
{
    private protected TestHost Machine { get; } = new();

    private protected TestNode Node { get; private set; } = null!;

    private protected Dockerd Docker { get; set; } = null!;

    public async Task InitializeAsync() => await Restart();

    public Task DisposeAsync() => Machine.DisposeAsync().AsTask();

    protected async Task Restart()
    {
        Node = await Machine.Start();
        Docker = new(Machine, Node);
    }

    protected async Task<JsonObject> CreateNetwork(char id, string subnet, params (string, string)[] options)
    {
        var pool = await CallOk("IpamDriver.RequestPool", Pool(subnet));
        await CallOk("IpamDriver.RequestAddress", Gateway(pool));
        await CallOk("NetworkDriver.CreateNetwork", Network(id, subnet, "ipvland", options));
        return pool;
    }

    protected async Task<JsonObject> StartContainer(JsonObject pool, char network, char endpoint, string address)
    {
        Assert.Equal(address, Text(await CallOk("IpamDriver.RequestAddress", Address(pool, "")), "Address"));
        await CallOk("NetworkDriver.CreateEndpoint", Endpoint(network, endpoint, address));
        return await CallOk("NetworkDriver.Join", Join(network, endpoint));
    }

    protected async Task StopContainer(JsonObject pool, char network, char endpoint, string address)
    {
        await CallOk("NetworkDriver.Leave", IdRequest(network, endpoint));
        await CallOk("NetworkDriver.DeleteEndpoint", IdRequest(network, endpoint));
        await CallOk("IpamDriver.ReleaseAddress", Address(pool, address));
    }

    protected async Task<JsonObject> CallOk(string method, string body)
    {
        var response = await Docker.Call(method, body);
        Assert.False(response.ContainsKey("Err"), $"{method} {body}\n{response.ToJsonString()}");
        return response;
    }

    protected async Task<string> CallForError(string method, string body)
    {
        var response = await Docker.Call(method, body);
        Assert.Equal(response["Err"]?.GetValue<string>(), response["Error"]?.GetValue<string>());
        return response["Err"]?.GetValue<string>() ?? $"{method} {body} unexpectedly succeeded";
    }

    protected static string Text(JsonObject json, string key) => json[key]!.GetValue<string>();

    protected static string Id(char digit) => new(digit, 64);

    protected static string IdRequest(char network) => $$"""{"NetworkID":"{{Id(network)}}"}""";

    protected static string IdRequest(char network, char endpoint) =>
        $$"""{"NetworkID":"{{Id(network)}}","EndpointID":"{{Id(endpoint)}}"}""";

    protected static string Join(char network, char endpoint) =>
        $$"""{"NetworkID":"{{Id(network)}}","EndpointID":"{{Id(endpoint)}}","SandboxKey":"/run/docker/netns/b","Options":null}""";

    protected static string Pool(string subnet, string network = "")
    {
        var options = network.Length == 0 ? "{ }" : $"{{\"network\":\"{network}\"}}";
        return $$"""{"AddressSpace":"ipvland","Pool":"{{subnet}}","SubPool":"","Options":{{options}} ,"V6":false}""";
    }

    protected static string Gateway(JsonObject pool) =>
        $$"""{"PoolID":"{{Text(pool, "PoolID")}}","Address":"","Options":{"RequestAddressType":"com.docker.network.gateway"} }""";

    protected static string Address(JsonObject pool, string address) =>
        $$"""{"PoolID":"{{Text(pool, "PoolID")}}","Address":"{{address}}","Options":null}""";

    protected static string Network(char id, string subnet, params (string Key, string Value)[] options) =>
        Network(id, subnet, "LocalDefault", options);

    protected static string Network(char id, string subnet, string space, params (string Key, string Value)[] options)
    {
        var generic = string.Join(',', options.Select(o => $"\"{o.Key}\":\"{o.Value}\""));
        var gateway = Prefix.Parse(subnet).First.Offset(1);
        return $$$"""{"NetworkID":"{{{Id(id)}}}","Options":{"com.docker.network.generic":{ {{{generic}}} } },"IPv4Data":[{"AddressSpace":"{{{space}}}","Pool":"{{{subnet}}}","Gateway":"{{{gateway}}}/24"}],"IPv6Data":[]}""";
    }

    protected static string Endpoint(
        char network,
        char endpoint,
        string address,
        string mac = "",
        string options = "{}"
    ) =>
        $$"""{"NetworkID":"{{Id(network)}}","EndpointID":"{{Id(endpoint)}}","Interface":{"Address":"{{address}}","AddressIPv6":"","MacAddress":"{{mac}}"},"Options":{{options}} }""";

    private protected DockerReconciler CreateReconciler(
        DockerApi api,
        bool isMirroring = false,
        TimeSpan? gracePeriod = null
    ) =>
        new(new(Node.DaemonNode), Node.Context.ReadModels, api, "ipvland", new(null), Node.System.Log, gracePeriod)
        {
            IsMirroring = isMirroring,
        };
}
