using Akka.Actor;

namespace IpvlanActors.Daemon.Runtimes.Cni;

/// <summary>
/// Applies CNI deletions made while the node was down. The plugin records each as an empty file,
/// <c>SOCKET.removed/NETWORK@ENDPOINT</c>. These are read before the API opens, and again afterwards to catch any
/// written in between. A plugin that reaches the API deletes its own file.
/// </summary>
public sealed class DeferredCniRemovals(string socket, IActorRef commands)
{
    private const string Suffix = ".removed";
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(60);

    /// <returns>The number of endpoints removed.</returns>
    public async Task<int> Apply()
    {
        var folder = socket + Suffix;
        if (!Directory.Exists(folder))
            return 0;
        var removed = 0;
        foreach (var file in Directory.GetFiles(folder))
        {
            if (Path.GetFileName(file).Split('@') is not [var network, var endpoint])
                continue;
            var removal = new CommandEnvelope<EndpointReply>(
                new RemoveEndpointCommand(endpoint) { Network = network },
                default
            )
            {
                Principal = new("CNI, while ipvland was down"),
            };
            switch ((await commands.Request(removal, CommandTimeout)).Refused)
            {
                case null:
                    removed++;
                    File.Delete(file);
                    break;
                case Refused { Reasons: [{ Code: RefusalCodes.EndpointUnknown or RefusalCodes.NetworkUnknown }] }:
                    File.Delete(file);
                    break;
            }
        }

        return removed;
    }
}
