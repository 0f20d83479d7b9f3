using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Translates between Docker's plugin protocol and node commands. It contains no business rules, and its only state is
/// the pools that Docker requests before it creates their network.
/// </summary>
internal sealed class DockerPlugin
{
    private static readonly string[] MethodsWithoutBody = ["Activate", "GetCapabilities", "GetDefaultAddressSpaces"];

    private readonly NetworkDriver _networks;
    private readonly IpamDriver _ipam;
    private readonly PendingPools _pools = new();
    private readonly StartingContainers? _starting;
    private readonly Action _requestResync;

    /// <param name="starting">Null without access to dockerd's API.</param>
    /// <param name="requestResync">
    /// Schedules a comparison with dockerd's state. Called when dockerd restarts, releases an address that is still in
    /// use, or uses a Docker network that is not mapped to an ipvland network.
    /// </param>
    /// <param name="deferred">Null without access to dockerd's API.</param>
    /// <param name="isMirroring">Whether <c>docker.auto-create</c> is on.</param>
    public DockerPlugin(
        DockerCommands commands,
        IClusterModels models,
        DockerVersion version,
        StartingContainers? starting,
        Action requestResync,
        DeferredNetworks? deferred = null,
        bool isMirroring = false
    )
    {
        (_starting, _requestResync) = (starting, requestResync);
        _networks = new(commands, models, _pools, version, starting, deferred, requestResync)
        {
            IsMirroring = isMirroring,
        };
        _ipam = new(commands, models, _pools, starting, deferred, requestResync);
    }

    /// <summary>Runs at the start of every call. It must not block.</summary>
    public Action? OnCall { get; init; }

    /// <param name="method">The method from the request path, such as <c>NetworkDriver.Join</c>.</param>
    /// <param name="body">
    /// Empty for methods without arguments. Also empty when dockerd retries an interrupted call, because it has already
    /// consumed the body. It then rolls the operation back.
    /// </param>
    /// <returns>The response, or null if the method is unknown.</returns>
    public async Task<JsonObject?> Handle(string method, string body)
    {
        OnCall?.Invoke();
        if (body.Length == 0 && !MethodsWithoutBody.Contains(method.Split('.')[^1]))
        {
            var text = $"ipvland restarted during {method}, and Docker resent the request without its body.";
            return DockerJson.Failure([new Refusal(RefusalCodes.Busy, $"{text} Retry the command.")]);
        }

        try
        {
            return method.Split('.') switch
            {
                ["Plugin", "Activate"] => Activate(),
                ["NetworkDriver", var name] => await _networks.Handle(name, body),
                ["IpamDriver", var name] => await _ipam.Handle(name, body),
                _ => null,
            };
        }
        catch (JsonException e)
        {
            return DockerJson.Failure(
                $"{method}: invalid JSON request at {e.Path ?? "$"} (line {(e.LineNumber ?? 0) + 1}, column "
                    + $"{(e.BytePositionInLine ?? 0) + 1})."
            );
        }
        catch (RefusedException e)
        {
            return DockerJson.Failure(e.Refused.Reasons);
        }
    }

    private JsonObject Activate()
    {
        _pools.Clear();
        _starting?.OnActivated();
        _requestResync();
        return new() { ["Implements"] = new JsonArray("NetworkDriver", "IpamDriver") };
    }
}

/// <summary>Carries a refusal from the node to the response for Docker.</summary>
internal sealed class RefusedException(Refused refused) : Exception(refused.Reasons[0].Text)
{
    public Refused Refused { get; } = refused;
}
