using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Tests.Unit.Ctl;
using Microsoft.AspNetCore.Http;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>A container of <see cref="FakeEngine"/>. Its ID is its name with a prefix.</summary>
internal sealed record FakeContainer(string Name, string State = "exited")
{
    /// <summary>Whether dockerd is starting or connecting the container, so that an inspection blocks.</summary>
    public bool IsLocked { get; init; }

    public bool HasEndpoint { get; init; }

    public string Network { get; init; } = "lan";

    public string FixedAddress { get; init; } = "";

    public string RestartPolicy { get; init; } = "no";

    public bool WasStoppedByUser { get; init; }

    public string? HostName { get; init; }
}

/// <summary>Simulates the API and the data directory of a dockerd with one ipvland network, lan.</summary>
internal sealed class FakeEngine : IAsyncDisposable
{
    private const string IdPrefix = "0123456789ab-";

    private readonly ConcurrentDictionary<string, FakeContainer> _containers = [];
    private readonly string _root = Directory.CreateTempSubdirectory("docker").FullName;
    private readonly FakeNode _server;
    private readonly string _network;
    private FileStream? _store;

    private FakeEngine(FakeNode server, string network)
    {
        (_server, _network, Api) = (server, network, new(server.Socket));
        server.Fallback = (http, _) => Respond(http);
    }

    public DockerApi Api { get; }

    /// <summary>Whether dockerd is still starting, and leaves all requests unanswered.</summary>
    public bool IsStarting { get; set; }

    /// <param name="network">Docker's ID for the network.</param>
    public static async Task<FakeEngine> Start(string network) => new(await FakeNode.Start(), network);

    /// <summary>Returns a reader that finds the data directory in the cache of an earlier one.</summary>
    public async Task<DockerContainerFiles> OpenFiles()
    {
        var cache = Path.Combine(_root, "cache");
        await new DockerContainerFiles(cache).Locate(Api);
        return new(cache);
    }

    public void Set(params FakeContainer[] containers)
    {
        foreach (var c in containers)
        {
            _containers[IdPrefix + c.Name] = c;
            var directory = Directory.CreateDirectory(Path.Combine(_root, "containers", IdPrefix + c.Name)).FullName;
            var config = new
            {
                Name = "/" + c.Name,
                State = new { Running = c.State == "running", ExitCode = 0 },
                Config = new { Hostname = c.HostName ?? IdPrefix[..12] },
                NetworkSettings = GetNetworkSettings(c),
                HasBeenStartedBefore = c.State != "created",
                HasBeenManuallyStopped = c.WasStoppedByUser,
            };
            var host = new { RestartPolicy = new { Name = c.RestartPolicy } };
            File.WriteAllText(Path.Combine(directory, "config.v2.json"), JsonSerializer.Serialize(config));
            File.WriteAllText(Path.Combine(directory, "hostconfig.json"), JsonSerializer.Serialize(host));
        }
    }

    /// <summary>Creates or extends the network database, and keeps it locked as dockerd does.</summary>
    public void AppendToStore(string content)
    {
        var directory = Directory.CreateDirectory(Path.Combine(_root, "network", "files")).FullName;
        _store ??= new(Path.Combine(directory, "local-kv.db"), FileMode.CreateNew, FileAccess.Write, FileShare.None);
        _store.Write(Encoding.UTF8.GetBytes(content));
        _store.Flush();
    }

    /// <summary>Stores an endpoint as dockerd does after CreateEndpoint.</summary>
    public void StoreEndpoint(string id, string container, string? mac = null)
    {
        var key = $"docker/network/v1.0/endpoint/{_network}/{id}/";
        var link = mac is null ? "{}" : $$"""{"mac":"{{mac}}"}""";

        // An inner page of the tree has the key without its value.
        AppendToStore($"{key}{key}\u0007\0\0\0\0\0\0\0");
        AppendToStore($$"""{"ep_iface":{{link}},"id":"{{id}}","name":"{{container}}"}""");
    }

    public async ValueTask DisposeAsync()
    {
        if (_store is not null)
            await _store.DisposeAsync();
        Api.Dispose();
        await _server.DisposeAsync();
        Directory.Delete(_root, recursive: true);
    }

    private object GetNetworkSettings(FakeContainer c) =>
        new
        {
            Networks = new Dictionary<string, object>
            {
                [c.Network] = new
                {
                    NetworkID = c.Network == "lan" ? _network : c.Network,
                    IPAMConfig = new { IPv4Address = c.FixedAddress },
                },
            },
        };

    private Task Respond(HttpContext http)
    {
        var path = http.Request.Path.Value!.Split('/');
        if (IsStarting || (path is [_, "containers", var id, "json"] && _containers[id].IsLocked))
            return Task.Delay(Timeout.InfiniteTimeSpan, http.RequestAborted);
        object body = path switch
        {
            [_, "info"] => new { DockerRootDir = _root },
            [_, "networks", _] => new
            {
                Name = "lan",
                Id = _network,
                Containers = _containers
                    .Where(c => c.Value.HasEndpoint)
                    .ToDictionary(c => c.Key, c => new { c.Value.Name }),
            },
            [_, "containers", "json"] => _containers.Select(c => new
            {
                Id = c.Key,
                Names = new[] { "/linked/alias", "/" + c.Value.Name },
                c.Value.State,
                NetworkSettings = GetNetworkSettings(c.Value),
            }),
            _ => new { },
        };
        return http.Response.WriteAsync(JsonSerializer.Serialize(body));
    }
}
