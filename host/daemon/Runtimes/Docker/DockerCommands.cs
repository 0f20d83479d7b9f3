using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>Sends commands to the node on behalf of a container runtime.</summary>
internal sealed class DockerCommands(Node node, string runtime = "docker")
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(55);

    /// <summary>
    /// How long a command is repeated after refusals that end without an operator. dockerd never retries, and has no
    /// timeout for a plugin that it finds by its socket.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Runs when an endpoint's link has been handed to Docker. It must not block.</summary>
    public Action<EndpointState>? OnHandedOver { get; init; }

    public string HostName => node.Context.HostName;

    public async Task<Result<T>> Send<T>(NodeCommand<T> command)
        where T : notnull
    {
        var (clock, principal) = (node.Context.Clock, GetPrincipal(command));
        var started = clock.GetTimestamp();
        var result = await node.Ask(principal, command, CommandTimeout);
        while (
            result.Refusal is TemporaryRefusal or { Code: RefusalCodes.Busy }
            && clock.GetElapsedTime(started) < RetryTimeout
        )
        {
            await Task.Delay(RetryInterval);
            result = await node.Ask(principal, command, CommandTimeout);
        }

        if (result is { Refused: null, Value: HandOverReply reply })
            OnHandedOver?.Invoke(reply.Endpoint);
        return result;
    }

    /// <exception cref="RefusedException">The node refused the command.</exception>
    public async Task<T> SendOrThrow<T>(NodeCommand<T> command)
        where T : notnull =>
        (await Send(command)).Match(reply => reply, refused => throw new RefusedException(refused));

    /// <summary>
    /// Names the caller by its network sandbox, as shown by docker inspect, because Docker does not send the
    /// container's ID to plugins.
    /// </summary>
    private Principal GetPrincipal(INodeCommand command) =>
        new(
            command is HandOverEndpointCommand { Sandbox: var path }
                ? $"{runtime}, sandbox {Path.GetFileName(path)}"
                : runtime
        );
}
