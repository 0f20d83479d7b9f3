using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Event;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>A network of a Compose file.</summary>
/// <param name="Name">The <c>name</c> key, or null to let Compose derive it from the project.</param>
/// <param name="Options">The driver options, as space-separated KEY=VALUE pairs.</param>
internal sealed record ComposeNetwork(string? Name, string Project = "app", string Subnet = "", string Options = "")
{
    /// <summary>The address space of its IPAM driver.</summary>
    public string Ipam { get; init; } = "ipvland";
}

/// <summary>
/// Plays dockerd and Compose on a cluster host. Like dockerd, it lists a network only once it is created.
/// </summary>
internal sealed class ComposeHost : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, (DockerNetwork Network, string Pool)> _networks = [];
    private readonly ClusterHost _host;
    private readonly FakeNode _engine;
    private readonly DockerApi _api;
    private DockerPlugin _plugin = null!;

    private ComposeHost(ClusterHost host, FakeNode engine)
    {
        (_host, _engine, _api) = (host, engine, new(engine.Socket));
        engine.On("GET /networks", context =>
            context.Response.WriteAsync(
                JsonSerializer.Serialize(
                    [.. _networks.Values.Select(n => n.Network)],
                    EngineJson.Default.ListDockerNetwork
                )
            )
        );
        engine.On("GET /_ping", context =>
        {
            context.Response.Headers["Api-Version"] = ApiVersion;
            return Task.CompletedTask;
        });
        engine.Fallback = (http, _) => http.Response.WriteAsync(http.Request.Path == "/containers/json" ? "[]" : "{}");
        Reconnect();
    }

    /// <summary>The version that dockerd reports, or null for none.</summary>
    public string? ApiVersion { get; set; }

    public static async Task<ComposeHost> Start(ClusterHost host) => new(host, await FakeNode.Start());

    /// <summary>Starts a new plugin, as after a restart of ipvland.</summary>
    public void Reconnect()
    {
        var commands = new DockerCommands(_host.Node);
        var deferred = new DeferredNetworks(commands, _host.ReadModels, _api, "ipvland", NoLogger.Instance);
        _plugin = new(commands, _host.ReadModels, new(null), starting: null, static () => { }, deferred);
    }

    /// <summary>Requests every pool again by its subnet, as a restarted dockerd does.</summary>
    public async Task ReplayPools()
    {
        foreach (var (id, (network, _)) in _networks)
            _networks[id] = (network, (await RequestPool(network.Pools.Single().Subnet)).Id);
    }

    public Task Synchronize() =>
        new DockerBindingSynchronizer(new(_host.Node), _host.ReadModels, NoLogger.Instance).Run();

    public Task RestoreBindings() => CreateReconciler().Poll(CancellationToken.None);

    public DockerReconciler CreateReconciler() =>
        new(new(_host.Node), _host.ReadModels, _api, "ipvland", new(null), NoLogger.Instance);

    /// <param name="beforeListing">Runs between the plugin's response and dockerd's listing of the network.</param>
    /// <returns>Docker's ID for the network.</returns>
    /// <exception cref="InvalidOperationException">The plugin refused a call.</exception>
    public async Task<string> Create(ComposeNetwork network, Func<Task>? beforeListing = null)
    {
        var id = $"{Guid.NewGuid():N}{Guid.NewGuid():N}";
        var options = $"parent=eth0 nat=on {network.Options}"
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .GroupBy(pair => pair.Split('=')[0], pair => pair.Split('=')[1])
            .ToDictionary(values => values.Key, values => values.Last());
        var (pool, subnet) = await RequestPool(network.Subnet);
        var gateway = await Call(
            "IpamDriver.RequestAddress",
            new { PoolID = pool, Options = new { RequestAddressType = "com.docker.network.gateway" } }
        );
        await Call(
            "NetworkDriver.CreateNetwork",
            new
            {
                NetworkID = id,
                Options = new Dictionary<string, object> { ["com.docker.network.generic"] = options },
                IPv4Data = new[]
                {
                    new
                    {
                        AddressSpace = network.Ipam,
                        Pool = subnet,
                        Gateway = $"{gateway["Address"]}",
                    },
                },
            }
        );
        await (beforeListing?.Invoke() ?? Task.CompletedTask);
        var listed = new DockerNetwork(network.Name ?? $"{network.Project}_back", "ipvland")
        {
            Id = id,
            IPAM = new("ipvland", [new(subnet)]),
            Options = options,
            Labels = new()
            {
                ["com.docker.compose.project"] = network.Project,
                ["com.docker.compose.network"] = "back",
            },
        };
        _networks[id] = (listed, pool);
        return id;
    }

    /// <summary>Starts a container and removes it again.</summary>
    /// <returns>The network that it was in.</returns>
    public async Task<NetworkId> Run(string id)
    {
        var address = $"{(await Call("IpamDriver.RequestAddress", new { PoolID = _networks[id].Pool }))["Address"]}";
        var endpoint = new
        {
            NetworkID = id,
            EndpointID = $"{Guid.NewGuid():N}",
            Interface = new { Address = address },
        };
        await Call("NetworkDriver.CreateEndpoint", endpoint);
        await Call("NetworkDriver.DeleteEndpoint", endpoint);
        var network = BindRules.Find(id, _host.View)!.Value;
        Assert.NotNull(_host.View.Networks[network].Spec!.FindSubnet(Ip.Parse(address.Split('/')[0])));
        return network;
    }

    public async Task<NetworkId> Up(ComposeNetwork network) => await Run(await Create(network));

    /// <param name="name">The network to remove, or null for all.</param>
    public async Task Down(string? name = null)
    {
        foreach (var id in _networks.Keys.Where(id => name is null || _networks[id].Network.Name == name))
        {
            await Call("NetworkDriver.DeleteNetwork", new { NetworkID = id });
            _networks.TryRemove(id, out _);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _api.Dispose();
        await _engine.DisposeAsync();
    }

    private async Task<(string Id, string Subnet)> RequestPool(string subnet)
    {
        var pool = await Call("IpamDriver.RequestPool", new { Pool = subnet });
        return ($"{pool["PoolID"]}", $"{pool["Pool"]}");
    }

    private async Task<JsonObject> Call(string method, object request)
    {
        var response = (await _plugin.Handle(method, JsonSerializer.Serialize(request)))!;
        return response["Err"] is { } error ? throw new InvalidOperationException($"{error}") : response;
    }
}
