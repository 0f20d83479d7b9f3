using System.Collections.Immutable;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Keeps a <see cref="PortRelay"/> for each of <see cref="NatRules.Relays"/>.</summary>
internal sealed class PortRelays(NetlinkConnection connection)
{
    private ImmutableDictionary<PortForward, PortRelay> _open = [];

    public bool Has(PublishedPort port) =>
        _open.Keys.Any(r => (r.Port.Protocol, r.Port.HostPort) == (port.Protocol, port.HostPort));

    public void Set(ImmutableArray<PortForward> desired)
    {
        foreach (var surplus in _open.Keys.Except(desired))
        {
            _open[surplus].Dispose();
            _open = _open.Remove(surplus);
        }

        foreach (var forward in desired.Except(_open.Keys))
        {
            try
            {
                _open = _open.Add(
                    forward,
                    PortRelay.Start(connection.RunInHost(() => PortRelay.Bind(forward.Port)), forward)
                );
            }
            catch (SocketException)
            {
                // The host lacks IPv6, or another program has the port. The next call retries.
            }
        }
    }
}
