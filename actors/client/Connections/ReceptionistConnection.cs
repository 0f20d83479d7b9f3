using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client.Connections;

/// <summary>
/// A connection for a service outside the cluster. Uses one host's receptionist (Akka's gateway actor for external
/// clients) and fails over to another host. Requests are dropped while disconnected, because a buffered command could
/// run long after its caller timed out.
/// </summary>
/// <param name="ownsSystem">Whether disposing the connection terminates the actor system.</param>
internal sealed class ReceptionistConnection(ActorSystem system, IActorRef client, bool ownsSystem) : IConnection
{
    /// <param name="contacts">One or more host addresses, such as <c>10.0.0.1:4053</c>.</param>
    /// <exception cref="ArgumentException">The list is empty or a contact is malformed.</exception>
    public static ImmutableHashSet<ActorPath> ParseContacts(IEnumerable<string> contacts, bool tls)
    {
        var scheme = tls ? "akka.ssl.tcp" : "akka.tcp";
        var paths = contacts
            .Select(c =>
                ActorPath.TryParse($"{scheme}://{ClientProtocol.System}@{c}/system/receptionist", out var path)
                && path.Address.Port > 0
                    ? path
                    : throw new ArgumentException(
                        $"invalid contact '{c}'. Use ADDRESS:PORT, such as 10.0.0.1:4053 or [fd00::1]:4053.",
                        nameof(contacts)
                    )
            )
            .ToImmutableHashSet();
        if (paths.IsEmpty)
        {
            throw new ArgumentException(
                "no contacts specified. Specify at least one cluster host, preferably three, as ADDRESS:PORT (such as "
                    + "10.0.0.1:4053).",
                nameof(contacts)
            );
        }

        return paths;
    }

    public static ReceptionistConnection Open(ActorSystem system, ImmutableHashSet<ActorPath> paths, bool ownsSystem)
    {
        var settings = ClusterClientSettings.Create(system).WithInitialContacts(paths).WithBufferSize(0);
        return new(
            system,
            system.ActorOf(ClusterClient.Props(settings), $"ipvland-client-{Guid.NewGuid():N}"),
            ownsSystem
        );
    }

    public Task<object> Ask(Wire.Request request, TimeSpan timeout, CancellationToken cancel) =>
        client.Ask<object>(new ClusterClient.Send(ClientProtocol.Path, request, localAffinity: true), timeout, cancel);

    public async ValueTask DisposeAsync()
    {
        if (ownsSystem)
            await system.Terminate();
        else
            system.Stop(client);
    }
}
