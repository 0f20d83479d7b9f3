using System.Reflection;
using System.Text;
using System.Text.Json;
using IpvlanActors.Cni.Node;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni.Netavark;

/// <summary>
/// The netavark plugin for Podman: <c>create</c> for networks, <c>setup</c> and <c>teardown</c> for containers. It is
/// stateless and leaves all decisions to the node.
/// </summary>
internal sealed class NetavarkPlugin
{
    /// <summary>The netavark plugin API version, currently the only one.</summary>
    private const string Protocol = "1.0.0";

    private readonly Surroundings _around;
    private readonly string _socket;
    private readonly NodeApi _node;

    private NetavarkPlugin(Surroundings around, string asker)
    {
        _around = around;
        _socket = around.Variable("IPVLAND_SOCKET") is { Length: > 0 } socket ? socket : Configuration.DefaultSocket;
        _node = new(new NodeSocket(_socket, around.Patience, asker));
    }

    /// <param name="words">The command-line arguments.</param>
    /// <returns>The exit code.</returns>
    public static int Run(Surroundings around, string[] words)
    {
        try
        {
            Do(around, words);
            return 0;
        }
        catch (CniException e)
        {
            Results.Write(around.Output, json => json.WriteString("error", e.Whole));
        }
        catch (Exception e)
        {
            // Podman expects every failure as a JSON error object.
            Results.Write(around.Output, json =>
                json.WriteString("error", $"internal error in ipvland ({e.GetType().Name}). Please report this bug")
            );
        }

        return 1;
    }

    private static void Do(Surroundings around, string[] words)
    {
        switch (words)
        {
            case ["info"]:
                Results.Write(around.Output, json =>
                {
                    json.WriteString("version", Version);
                    json.WriteString("api_version", Protocol);
                });
                break;
            case ["create"]:
                Rootless.Refuse(around);
                new NetavarkPlugin(around, "Podman").Create(Read(around));
                break;
            case ["setup", var netns]:
                Rootless.Refuse(around);
                var joining = new PodmanContainer(Read(around));
                new NetavarkPlugin(around, joining.Asker).Setup(joining, netns);
                break;
            case ["teardown", _]:
                var leaving = new PodmanContainer(Read(around));
                new NetavarkPlugin(around, leaving.Asker).Teardown(leaving);
                break;
            default:
                throw new CniException(
                    CniCode.Environment,
                    $"unknown netavark plugin command '{string.Join(' ', words)}'. Expected create, setup NETNS, "
                        + "teardown NETNS or info"
                );
        }
    }

    private static string Version =>
        typeof(NetavarkPlugin)
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "?";

    private static JsonElement Read(Surroundings around) => Configuration.Read(Input.Read(around.Input, "stdin")).Root;

    /// <summary>Creates the network, or reuses a matching one, which another host may have created.</summary>
    private void Create(JsonElement asked)
    {
        var (wanted, isNamed) = PodmanNetwork.Read(asked);
        var isNew = !isNamed && IsMade(wanted);
        try
        {
            if (!isNew)
                _node.CheckNetwork(wanted.Name, new CheckRequest("") { Wish = new(wanted, Make: false) });
            var subnets = _node.Subnets(wanted.Name);
            Results.Write(_around.Output, json => PodmanNetwork.Write(json, asked, subnets));
        }
        catch when (isNew)
        {
            _node.RemoveNetwork(wanted.Name);
            throw;
        }
    }

    /// <returns>False if a network with this name already exists.</returns>
    private bool IsMade(CreateNetworkRequest wanted)
    {
        try
        {
            _node.Create(wanted);
            return true;
        }
        catch (CniException e) when (e.Reason == "network-exists")
        {
            return false;
        }
    }

    private void Setup(PodmanContainer container, string netns)
    {
        var request = container.ToJoin(netns);
        try
        {
            var joined = Join(request);
            container.CheckMac(joined);
            Results.Write(_around.Output, json => PodmanContainer.Write(json, joined));
            if (container.Published.Length > 0)
                Warn(container, joined);
        }
        catch (CniException e) when (!e.IsGone)
        {
            // Podman does not call teardown after a failed setup, and a join that timed out may have succeeded.
            _node.Remove(request.Name!, request.Network);
            throw;
        }
    }

    /// <summary>
    /// Joins the network. A container joins each network only once, so an endpoint with its name is stale and is
    /// replaced.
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

    /// <summary>Warns that port mappings are ignored. Podman forwards the plugin's stderr to the user.</summary>
    private void Warn(PodmanContainer container, EndpointDetail joined) =>
        _around.Warnings.Write(
            Encoding.UTF8.GetBytes(
                $"ipvland: -p {PrintableText.Of(container.Published)} has no effect in network {joined.Network}. "
                    + $"Connect directly to the container's own ports at {joined.Addresses[0].Split('/')[0]}\n"
            )
        );

    /// <summary>Removes the endpoint. Falls back to the container ID in case the container was renamed.</summary>
    private void Teardown(PodmanContainer container)
    {
        if (LaterRemoval.Remove(_node, _socket, container.Network, container.Endpoint))
            return;
        foreach (var endpoint in _node.Endpoints(container.Network).Where(container.IsItsOwn))
            _node.Remove(endpoint, container.Network);
    }
}
