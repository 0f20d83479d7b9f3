using IpvlanActors.Netlink.Changes;
using IpvlanActors.Netlink.Links;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>
/// Remembers the addresses of each namespace until the kernel reports a change there. The kernel queues that report
/// before the change returns, so the contents are current after <see cref="Refresh"/>.
/// </summary>
internal sealed class NamespaceAddressCache : IDisposable
{
    private readonly AllNamespacesSocket _socket = new(
        Rtnetlink.RTNLGRP_IPV4_IFADDR,
        Rtnetlink.RTNLGRP_IPV6_IFADDR,
        Rtnetlink.RTNLGRP_NSID
    );

    /// <summary>The addresses, by the namespace's ID.</summary>
    public Dictionary<int, List<ObservedAddress>> Addresses { get; } = [];

    /// <summary>Drops what has changed, or everything if notifications were lost or are unavailable.</summary>
    public void Refresh()
    {
        var (hasLost, hasMore) = _socket.Read(
            (message, nsid) =>
            {
                if (message.Type == NetNs.RTM_DELNSID && NsidMessages.TryParse(message, out var id))
                    Addresses.Remove(id);
                else if (nsid is { } changed)
                    Addresses.Remove(changed);
            }
        );
        if (hasLost || hasMore || !_socket.IsListening)
            Addresses.Clear();
    }

    public void Dispose() => _socket.Dispose();
}
