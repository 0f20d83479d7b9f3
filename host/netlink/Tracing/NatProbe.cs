using IpvlanActors.Domain.Tracing;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>The outcome of a TCP handshake through NAT. A reset from the server counts as an answer.</summary>
/// <param name="DroppedBy">The rule or policy on the host that dropped a packet, or null if none is known.</param>
public sealed record NatProbeResult(bool IsAnswered, bool IsRefused, string? DroppedBy);

/// <summary>Tests NAT with TCP. Every method blocks for a few seconds at most.</summary>
public static class NatProbe
{
    /// <summary>A router usually accepts or resets these. Port 53 would not get past the DNS capture.</summary>
    private static readonly ushort[] RouterPorts = [80, 443];

    /// <summary>Connects from a container to its peer, on a port that answers the host.</summary>
    /// <returns>Null if the container is gone or uses another link, or the peer does not answer the host.</returns>
    public static NatProbeResult? ConnectOut(InspectedEndpoint endpoint)
    {
        using var connection = new NetlinkConnection();
        using var container = PathInspector.FindContainer(connection, endpoint.Sandbox, endpoint.Alias);
        var servers = RouterPorts.Select(port => new SocketEnd(endpoint.Peer, port));
        if (
            container is null
            || UsesOtherLink()
            || servers.FirstOrDefault(s => ConnectFromHost(s, 0) != PortState.NoResponse) is not { Port: > 0 } server
        )
        {
            return null;
        }

        using var socket = connection.RunIn(container.Namespace, () => TcpProbe.Open(endpoint.Address));
        return Trace(connection, server.Address.Family, port =>
            TcpProbe.Connect(socket, endpoint.Address, server.ToEndPoint(), port)
        );

        // Another driver's network, such as Docker's bridge, may have the default route, and would drop the source.
        bool UsesOtherLink()
        {
            using var routing = connection.OpenIn(container.Namespace);
            return new SelectedRoutes(routing).Find(endpoint.Peer, endpoint.Address, link: 0)
                    is { Discards: false } route
                && route.Device != container.Link.Name.Value;
        }
    }

    /// <summary>Connects from the host to a published port.</summary>
    public static NatProbeResult ConnectIn(SocketEnd server)
    {
        using var connection = new NetlinkConnection();
        return Trace(connection, server.Address.Family, port => ConnectFromHost(server, port));
    }

    private static PortState ConnectFromHost(SocketEnd server, ushort port)
    {
        using var socket = TcpProbe.Open(server.Address);
        return TcpProbe.Connect(socket, Ip.FromBits(0, 0, server.Address.Family), server.ToEndPoint(), port);
    }

    private static NatProbeResult Trace(NetlinkConnection connection, IpFamily family, Func<ushort, PortState> connect)
    {
        var probeId = (ushort)Random.Shared.Next();
        using var tracer = new DropTracer(connection, family, probeId);
        var state = connect(TcpProbe.GetClientPort(probeId));
        var drop = state == PortState.Open ? null : tracer.FindDrop();
        return new(state != PortState.NoResponse && drop is null, state == PortState.Refused, drop);
    }
}
