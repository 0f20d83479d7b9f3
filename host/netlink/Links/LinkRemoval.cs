namespace IpvlanActors.Netlink.Links;

/// <summary>
/// Deletes links in one namespace. Each deletion waits about 18 ms for RCU, but a link group shares one wait, so
/// multiple links are moved into a temporary group and deleted together.
/// </summary>
internal sealed class LinkRemoval(NetlinkSocket socket)
{
    private readonly List<(int Slot, int Index, string Words)> _links = [];

    public void Add(int slot, int index, string command) => _links.Add((slot, index, command));

    /// <summary>Deletes the queued links and stores each failure at that link's position in the results.</summary>
    public void Run(Span<KernelFault?> results)
    {
        if (_links.Count > 1 && TryDeleteAsGroup())
            return;
        foreach (var (slot, index, command) in _links)
        {
            var fault = socket
                .Execute((ref writer, sequence) => LinkRequests.Delete(ref writer, sequence, index))
                ?.ToFault(command);
            results[slot] ??= fault;
        }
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
