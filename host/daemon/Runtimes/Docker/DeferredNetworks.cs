using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Binds the Docker networks that were created without a subnet. Their names decide which network they get, and dockerd
/// reveals a name only after the creation. The first container waits for the binding.
/// </summary>
/// <remarks>
/// Plugin calls use this class, so it only lists networks and pings, which takes none of the locks that dockerd holds
/// during a call. dockerd's record contains the whole definition, so a restart of ipvland loses nothing.
/// </remarks>
/// <param name="driver">The plugin's name.</param>
internal sealed class DeferredNetworks(
    DockerCommands commands,
    INetworkModels models,
    DockerApi api,
    string driver,
    ILoggingAdapter log
)
{
    /// <summary>
    /// The timeout for requests to dockerd, whose API does not respond while it starts containers at boot.
    /// </summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <summary>With the doubling delays, dockerd has 20 s to list a new network.</summary>
    private const int MaxLookups = 11;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();

    /// <summary>The pools of the networks that are not bound yet, by Docker's ID.</summary>
    private readonly Dictionary<string, ImmutableArray<Prefix>> _pending = [];
    private readonly Dictionary<string, Task<Refused?>> _attempts = [];

    /// <summary>Returns the pools of the plugin's Docker networks, or null if dockerd does not list them.</summary>
    public async Task<List<Prefix>?> ListPools()
    {
        List<Prefix> unlisted;
        lock (_lock)
            unlisted = [.. _pending.Values.SelectMany(pools => pools)];
        return (await List())?.SelectMany(n => n.Subnets).Concat(unlisted).ToList();
    }

    /// <summary>Returns dockerd's newest Engine API version, or null if it does not respond.</summary>
    public async Task<Version?> GetVersion()
    {
        try
        {
            return await api.GetVersion();
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    public bool IsPending(Prefix pool)
    {
        lock (_lock)
            return _pending.Values.Any(pools => pools.Contains(pool));
    }

    /// <summary>Binds a network in the background as soon as dockerd lists it.</summary>
    public void Add(string id, ImmutableArray<Prefix> pools)
    {
        lock (_lock)
            _pending[id] = pools;
        _ = Task.Run(() => BindWhenListed(id));
    }

    /// <summary>Forgets a network that Docker is removing. An attempt in progress undoes its binding.</summary>
    public void Remove(string id)
    {
        lock (_lock)
            _pending.Remove(id);
    }

    /// <summary>Binds the Docker network that has this pool, unless it is bound already.</summary>
    /// <returns>Its ipvland network, or null if dockerd has no such network.</returns>
    /// <exception cref="RefusedException">The network cannot be bound.</exception>
    public async Task<NetworkId?> Bind(Prefix pool)
    {
        var networks = await List()
            ?? throw new RefusedException(
                new(
                    new Refusal(
                        RefusalCodes.NotReady,
                        $"cannot read the name of the Docker network with subnet {pool} from {api.SocketPath}. Retry "
                            + "when dockerd responds there."
                    )
                )
            );
        if (
            networks.Find(n => n.Subnets.Contains(pool) && n.GetOption(NetworkDriver.NetworkKey).Length == 0)
            is not { } docker
        )
        {
            return null;
        }

        lock (_lock)
            _pending[docker.Id!] = [.. docker.Subnets];
        return await Attempt(docker) is { } refused
            ? throw new RefusedException(refused)
            : BindRules.Find(docker.Id!, models.View.Current);
    }

    private async Task BindWhenListed(string id)
    {
        try
        {
            for (var lookup = 0; lookup < MaxLookups; lookup++)
            {
                await Task.Delay(FirstDelay * (1 << lookup));
                if (!IsPending(id))
                    return;
                if ((await List())?.Find(n => n.Id == id) is not { } docker)
                    continue;
                if (await Attempt(docker) is { } refused && IsPending(id))
                {
                    log.Warning(
                        "Docker network {Name} is not usable yet: {Cause}",
                        docker.Name,
                        refused.Reasons[0].Text
                    );
                }

                return;
            }
        }
        catch (Exception e)
        {
            log.Warning("Docker network {Id} is not usable yet: {Cause}", id, e.Message);
        }
    }

    private bool IsPending(string id)
    {
        lock (_lock)
            return _pending.ContainsKey(id);
    }

    /// <summary>
    /// Starts an attempt, or joins the one in progress, because Compose starts containers concurrently.
    /// </summary>
    private Task<Refused?> Attempt(DockerNetwork docker)
    {
        lock (_lock)
        {
            if (!_pending.ContainsKey(docker.Id!))
                return Task.FromResult<Refused?>(null);
            if (!_attempts.TryGetValue(docker.Id!, out var attempt))
                _attempts[docker.Id!] = attempt = Task.Run(() => Run(docker));
            return attempt;
        }
    }

    private async Task<Refused?> Run(DockerNetwork docker)
    {
        try
        {
            if ((await commands.Send(CreateCommand(docker))).Refused is { } refused)
                return refused;
            lock (_lock)
            {
                if (_pending.Remove(docker.Id!))
                    return null;
            }

            return (await commands.Send(new UnbindNetworkCommand(docker.Id!))).Refused;
        }
        finally
        {
            lock (_lock)
                _attempts.Remove(docker.Id!);
        }
    }

    private static BindDefaultSubnetCommand CreateCommand(DockerNetwork docker)
    {
        var options = (docker.Options ?? [])
            .Where(o => !DockerdOptions.Contains(o.Key))
            .ToImmutableSortedDictionary(StringComparer.Ordinal);
        var project = docker.GetLabel("com.docker.compose.project");
        return CreateCommand(docker.Id!, new([.. docker.Subnets], options, docker.Internal)) with
        {
            Name = docker.Name,
            Project = project,
            IsNameGlobal =
                project is null || docker.Name != $"{project}_{docker.GetLabel("com.docker.compose.network")}",
        };
    }

    /// <summary>Returns the command that checks the definition.</summary>
    public static BindDefaultSubnetCommand CreateCommand(string dockerId, RuntimeNetwork network)
    {
        var id = NetworkDriver.ToNetworkId(dockerId);
        var request = new NetworkRequest
        {
            Name = DockerOrigin.GenerateName(id),
            Subnets = [.. network.Pools.Select(p => p.ToString())],
            Ipv4 = network.Pools.Any(p => p.Family == IpFamily.V4),
            Internal = network.Internal,
            Options = network.Options,
        };
        return new(request, id, dockerId);
    }

    private async Task<List<DockerNetwork>?> List()
    {
        try
        {
            return api.HasSocket
                ? (await api.ListNetworks()).FindAll(n => DockerApi.GetPluginName(n.Driver) == driver)
                : null;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or System.Text.Json.JsonException)
        {
            log.Warning("failed to list Docker's networks: {Cause}", e.Message);
            return null;
        }
    }
}
