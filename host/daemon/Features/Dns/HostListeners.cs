using System.Net.Sockets;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>Keeps a DNS listener on each address in ipvland.dns.bind. Not thread-safe.</summary>
internal sealed class HostListeners(DnsServer server, DnsSettings settings) : IDisposable
{
    private readonly Dictionary<Ip, DnsListener> _listeners = [];

    /// <summary>Opens the listeners that are not open yet, and describes each one that failed.</summary>
    public List<string> Open()
    {
        var failures = new List<string>();
        foreach (var address in settings.Addresses.Where(a => !_listeners.ContainsKey(a)))
        {
            try
            {
                _listeners.Add(
                    address,
                    new(server, CreateSockets(address), new(address, (ushort)settings.Port), container: null)
                );
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                failures.Add($"{address} port {settings.Port} ({e.Message})");
            }
        }

        return failures;
    }

    public void Dispose()
    {
        foreach (var listener in _listeners.Values)
            listener.Dispose();
    }

    private static (Socket Udp, Socket Tcp) CreateSockets(Ip address)
    {
        var family = address.IsV4 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        return (new(family, SocketType.Dgram, ProtocolType.Udp), new(family, SocketType.Stream, ProtocolType.Tcp));
    }
}
