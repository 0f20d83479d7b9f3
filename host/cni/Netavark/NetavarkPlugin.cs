using System.Reflection;
using System.Text;
using System.Text.Json;
using IpvlanActors.Api;
using IpvlanActors.Cni.Node;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni.Netavark;

/// <summary>
/// The netavark plugin for Podman: <c>create</c> for networks, <c>setup</c> and <c>teardown</c> for containers. It is
/// stateless and leaves all decisions to the node.
/// </summary>
internal sealed class NetavarkPlugin
{
    /// <summary>The netavark plugin API version, currently the only one.</summary>
    private const string ApiVersion = "1.0.0";

    /// <summary>
    /// How long <c>create</c> and <c>setup</c> wait for the daemon to start, because Podman does not retry.
    /// The wait must end before systemd's default start timeout of 90 s stops a quadlet.
    /// </summary>
    private static readonly TimeSpan DefaultStartupTimeout = TimeSpan.FromSeconds(60);

    private readonly CniEnvironment _environment;
    private readonly string _socket;
    private readonly NodeApi _node;

    private NetavarkPlugin(CniEnvironment environment, string caller, TimeSpan startupTimeout)
    {
        _environment = environment;
        _socket = environment.Variable("IPVLAND_SOCKET") is { Length: > 0 } socket
            ? socket
            : Configuration.DefaultSocket;
        _node = new(
            new NodeSocket(_socket, environment.RequestTimeout, caller)
            {
                StartupTimeout = startupTimeout,
                OnWaiting = () => Warn($"waiting for the daemon to listen on {_socket}"),
            }
        );
    }

    /// <param name="args">The command-line arguments.</param>
    /// <param name="startupTimeout">Overrides <see cref="DefaultStartupTimeout"/>.</param>
    /// <returns>The exit code.</returns>
    public static int Run(CniEnvironment environment, string[] args, TimeSpan? startupTimeout = null)
    {
        try
        {
            Dispatch(environment, args, startupTimeout ?? DefaultStartupTimeout);
            return 0;
        }
        catch (CniException e)
        {
            CniResultWriter.Write(environment.Output, json => json.WriteString("error", e.FullMessage));
        }
        catch (Exception e)
        {
            // Podman expects every failure as a JSON error object.
            CniResultWriter.Write(environment.Output, json =>
                json.WriteString("error", $"internal error in ipvland ({e.GetType().Name}). Please report this bug")
            );
        }

        return 1;
    }

    private static void Dispatch(CniEnvironment environment, string[] args, TimeSpan startupTimeout)
    {
        switch (args)
        {
            case ["info"]:
                CniResultWriter.Write(environment.Output, json =>
                {
                    json.WriteString("version", Version);
                    json.WriteString("api_version", ApiVersion);
                });
                break;
            case ["create"]:
                RootlessGuard.ThrowIfRootless(environment);
                new NetavarkPlugin(environment, "Podman", startupTimeout).Create(ReadRequest(environment));
                break;
            case ["setup", var netns]:
                RootlessGuard.ThrowIfRootless(environment);
                var joining = new PodmanContainer(ReadRequest(environment));
                new NetavarkPlugin(environment, joining.Caller, startupTimeout).Setup(joining, netns);
                break;
            case ["teardown", _]:
                var leaving = new PodmanContainer(ReadRequest(environment));
                new NetavarkPlugin(environment, leaving.Caller, TimeSpan.Zero).Teardown(leaving);
                break;
            default:
                throw new CniException(
                    CniCode.Environment,
                    $"unknown netavark plugin command '{string.Join(' ', args)}'. Expected create, setup NETNS, "
                        + "teardown NETNS or info"
                );
        }
    }

    private static string Version =>
        typeof(NetavarkPlugin)
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "?";

    private static JsonElement ReadRequest(CniEnvironment environment) =>
        Configuration.Read(BoundedInputReader.Read(environment.Input, "stdin")).Root;

    /// <summary>Creates the network, or reuses a matching one, which another host may have created.</summary>
    private void Create(JsonElement request)
    {
        var options = new PodmanOptions(request);
        var createRequest = PodmanNetwork.Read(request, options);
        var name = options.NamesNetwork ? null : CreateOrShare(createRequest);
        var isNew = name == createRequest.Name;
        try
        {
            if (name is null)
            {
                var check = new CheckRequest("") { Wish = new(createRequest, Make: false) };
                _node.CheckNetwork(createRequest.Name, check, holds: true);
            }

            var network = _node.GetNetwork(name ?? createRequest.Name, ClusterNetwork.Read);
            if (name is null)
                RecordUse(network.Name, GetUser(request.ReadString("name")));
            foreach (var warning in PodmanNetwork.GetWarnings(createRequest, options, network))
                Warn(warning);
            CniResultWriter.Write(_environment.Output, json => PodmanNetwork.Write(json, request, network));
        }
        catch when (isNew)
        {
            _node.RemoveNetwork(createRequest.Name);
            throw;
        }
    }

    /// <returns>
    /// The name of the new network or of an equivalent one, or null if a network with this name already exists.
    /// </returns>
    private string? CreateOrShare(CreateNetworkRequest createRequest)
    {
        try
        {
            return _node.Create(createRequest with { SharedAs = GetUser(createRequest.Name) });
        }
        catch (CniException e) when (e.Reason == "network-exists")
        {
            return null;
        }
    }

    private static string GetUser(string podmanName) => $"podman-{Environment.MachineName}.{podmanName}";

    /// <summary>Keeps Docker from removing the network while Podman's containers are stopped.</summary>
    private void RecordUse(string network, string user)
    {
        try
        {
            _node.AddUser(network, user);
        }
        catch (CniException e)
        {
            Warn(e.FullMessage);
        }
    }

    private void Setup(PodmanContainer container, string netns)
    {
        var network = new Lazy<ClusterNetwork>(() => _node.GetNetwork(container.Network, ClusterNetwork.Read));
        container.CheckProtection(() => network.Value);
        var request = container.ToJoinRequest(netns, () => network.Value);
        try
        {
            var joined = Join(request);
            if (request.MacAddress is null)
                container.CheckMac(joined);
            // Podman ignores --dns once a plugin returns servers, and with dns=on it may name 127.0.0.153.
            var dns = joined.Lease is { } lease && (container.UsesLeaseDns ?? !network.Value.HasDns) ? lease : null;
            CniResultWriter.Write(_environment.Output, json => PodmanContainer.Write(json, joined, dns));
            if (joined.Lease is { State: "lost" })
                Warn($"no DHCP server responded in {joined.Network}. The container gets its address later");
            else if (container.GetMissingIps(joined).FirstOrDefault() is { } ip)
                Warn($"the DHCP server of {joined.Network} did not assign {ip}. Reserve that address on the server");
            else if (container.PortMappings.Length > 0 && !network.Value.HasNat)
                WarnAboutPortMappings(container, joined);
        }
        catch (CniException e) when (!e.IsNodeUnreachable)
        {
            // A request that timed out may have created the endpoint, and Podman skips teardown after a failed setup.
            _node.Remove(request.Name!, request.Network);
            throw;
        }
    }

    /// <summary>
    /// Connects a container to the network, replacing any endpoint of the same name. Such an endpoint is stale, because
    /// Podman connects a container to each network only once.
    /// </summary>
    private EndpointDetail Join(JoinEndpointRequest request)
    {
        try
        {
            return _node.Join(request);
        }
        catch (CniException e) when (e.Reason == "endpoint-exists")
        {
            _node.Remove(request.Name!, request.Network);
            return _node.Join(request);
        }
    }

    private void WarnAboutPortMappings(PodmanContainer container, EndpointDetail joined) =>
        Warn(
            $"-p {container.PortMappings} has no effect in network {joined.Network}. Connect directly to the "
                + $"container's own ports at {joined.Addresses[0].Split('/')[0]}"
        );

    /// <summary>Writes to stderr, which Podman forwards to the user.</summary>
    private void Warn(string text) =>
        _environment.Warnings.Write(Encoding.UTF8.GetBytes($"ipvland: {PrintableText.Sanitize(text)}\n"));

    /// <summary>Removes the endpoint. Falls back to the container ID in case the container was renamed.</summary>
    private void Teardown(PodmanContainer container)
    {
        if (DeferredEndpointRemover.Remove(_node, _socket, container.Network, container.Endpoint))
            return;
        foreach (var endpoint in _node.ListEndpoints(container.Network).Where(container.OwnsEndpoint))
            _node.Remove(endpoint, container.Network);
    }
}

/// <summary>
/// Rejects rootless Podman, which runs in a user namespace of its own. Root in an unprivileged system container, such
/// as an LXC guest, is also in a user namespace, but shares it with the guest's init process.
/// </summary>
internal static class RootlessGuard
{
    public static void ThrowIfRootless(CniEnvironment environment)
    {
        // Only the initial user namespace is expected to map all IDs to themselves.
        var map = ReadUidMap(environment, "self");
        if (map is not ["0", "0", "4294967295"] && !IsMapOfInit(environment, map))
        {
            throw new CniException(
                CniCode.Unsupported,
                "rootless Podman cannot join ipvland networks, because only root can attach a container to a host "
                    + "interface. Run Podman with sudo, and add --userns=auto to keep the container unprivileged"
            );
        }
    }

    private static bool IsMapOfInit(CniEnvironment environment, string[] map)
    {
        try
        {
            return ReadUidMap(environment, "1").SequenceEqual(map, StringComparer.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // The mount option hidepid hides the init process, but not from root.
        }
    }

    private static string[] ReadUidMap(CniEnvironment environment, string process) =>
        File.ReadAllText(Path.Combine(environment.ProcPath, process, "uid_map"))
            .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
}
