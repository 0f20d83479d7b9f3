using System.Reflection;
using System.Text;
using System.Text.Json;
using IpvlanActors.Cni.Node;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni.Netavark;

/// <summary>
/// The plugin as Podman calls it: <c>create</c> for a network, <c>setup</c> and <c>teardown</c> for a container in one.
/// It has no rules, and keeps nothing.
/// </summary>
internal sealed class NetavarkPlugin
{
    /// <summary>Of the protocol; there is no other yet.</summary>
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

    /// <param name="words">Of the command line.</param>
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
            // Podman understands nothing but an error object
            Results.Write(around.Output, json =>
                json.WriteString("error", $"ipvland failed ({e.GetType().Name}): please report this as a bug")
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
                    $"'{string.Join(' ', words)}' is none of create, setup NETNS, teardown NETNS and info, by which "
                        + "Podman calls this plugin"
                );
        }
    }

    private static string Version =>
        typeof(NetavarkPlugin)
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "?";

    private static JsonElement Read(Surroundings around) => Configuration.Read(Input.Read(around.Input, "stdin")).Root;

    /// <summary>
    /// A network that is there already, perhaps made on another host, is taken if it is as this one is to be.
    /// </summary>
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

    /// <returns>False: there is one of that name.</returns>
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
            // Podman tears nothing down that failed; and if the answer did not come, it may have joined
            _node.Remove(request.Name!, request.Network);
            throw;
        }
    }

    /// <summary>A container is in a network once: what has its name there was never torn down.</summary>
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

    /// <summary>Podman passes on what a plugin writes to stderr.</summary>
    private void Warn(PodmanContainer container, EndpointDetail joined) =>
        _around.Warnings.Write(
            Encoding.UTF8.GetBytes(
                $"ipvland: -p {PrintableText.Of(container.Published)} publishes nothing in network {joined.Network}: "
                    + "its containers are reached at their own addresses and ports, this one at "
                    + $"{joined.Addresses[0].Split('/')[0]}\n"
            )
        );

    /// <summary>The container may have been renamed since.</summary>
    private void Teardown(PodmanContainer container)
    {
        if (LaterRemoval.Remove(_node, _socket, container.Network, container.Endpoint))
            return;
        foreach (var endpoint in _node.Endpoints(container.Network).Where(container.IsItsOwn))
            _node.Remove(endpoint, container.Network);
    }
}
