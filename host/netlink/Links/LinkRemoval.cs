namespace IpvlanActors.Netlink.Links;

/// <summary>Deletes links in one namespace, without waiting for the kernel to free them.</summary>
/// <remarks>
/// The kernel unregisters a link in under a millisecond, and then sends its RTM_DELLINK notification. By then the link
/// carries nothing, and its name, addresses and place on the parent are free. The system call blocks for another 20 to
/// 40 ms, until RCU lets the kernel free the memory. A deletion therefore ends with the notification.
/// </remarks>
/// <param name="socket">A short-lived socket in the links' namespace. It stays subscribed to their changes.</param>
internal sealed class LinkRemoval(NetlinkSocket socket)
{
    /// <summary>From this number of links on, it is faster to delete them as a group and wait for RCU once.</summary>
    private const int MinGroupSize = 32;

    private readonly List<(int Slot, int Index, string Words)> _links = [];

    public void Add(int slot, int index, string command) => _links.Add((slot, index, command));

    /// <summary>Deletes the queued links and stores each failure at that link's position in the results.</summary>
    public void Run(Span<KernelFault?> results)
    {
        if (_links.Count >= MinGroupSize && TryDeleteAsGroup())
            return;
        socket.JoinGroup(Rtnetlink.RTNLGRP_LINK);
        foreach (var (slot, index, command) in _links)
        {
            var failure = socket.ExecuteUntilNotified(
                (ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, index),
                message => IsDeletionOf(message, index)
            );
            results[slot] ??= failure?.ToFault(command);
        }
    }

    /// <summary>The kernel also sends RTM_DELLINK if a link leaves a bridge, or moves to another namespace.</summary>
    internal static bool IsDeletionOf(NetlinkMessage message, int index)
    {
        if (
            message.Type != Rtnetlink.RTM_DELLINK
            || !message.TryReadHeader(out ifinfomsg header, out var attributes)
            || header.ifi_index != index
            || header.ifi_family != Rtnetlink.AF_UNSPEC
        )
        {
            return false;
        }

        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == IfLink.IFLA_NEW_NETNSID)
                return false;
        }

        return true;
    }

    /// <returns>False on any failure. Deleting the links individually then yields each error.</returns>
    private bool TryDeleteAsGroup()
    {
        // Pick a random group above the range that administrators typically use.
        var group = (uint)Random.Shared.Next(1 << 24, int.MaxValue);
        var requests = new List<Request>(_links.Count + 1);
        foreach (var (_, index, _) in _links)
        {
            requests.Add(
                (ref writer, sequence) => LinkRequests.Change(ref writer, sequence, index, new LinkChange(Group: group))
            );
        }

        requests.Add((ref writer, sequence) => LinkRequests.DeleteGroup(ref writer, sequence, group));
        return Array.TrueForAll(socket.Batch([.. requests]), f => f is null);
    }
}
