using System.Net;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Config;

/// <summary>Lists the ports on which the daemon and its tunnels receive.</summary>
internal static class OwnPorts
{
    /// <summary>A standalone host has no tunnel endpoint, and needs none of the cluster's ports.</summary>
    public static IEnumerable<PublishedPort> List(DaemonSettings settings, Fabric fabric)
    {
        IEnumerable<PublishedPort> cluster = fabric.LocalVtep is { } tunnel
            ?
            [
                Create(PortProtocol.Tcp, tunnel.Address, settings.Port),
                Create(PortProtocol.Udp, tunnel.Address, settings.Probe.Port),
                Create(PortProtocol.Tcp, tunnel.Address, tunnel.Port),
                Create(PortProtocol.Udp, tunnel.Address, tunnel.Port),
                Create(PortProtocol.Udp, tunnel.Address, fabric.EncryptionPort),
            ]
            : [];
        IPEndPoint?[] listeners =
        [
            settings.Web,
            settings.Metrics,
            settings.ApiTcp is { } api ? new(api.Bind, api.Port) : null,
        ];
        return listeners
            .OfType<IPEndPoint>()
            .Select(l => Create(PortProtocol.Tcp, Ip.FromNetworkBytes(l.Address.GetAddressBytes()), l.Port))
            .Concat(cluster)
            .Where(port => port.HostPort != 0);
    }

    private static PublishedPort Create(PortProtocol protocol, Ip address, int port) =>
        new(protocol, address, (ushort)port, (ushort)port);
}
