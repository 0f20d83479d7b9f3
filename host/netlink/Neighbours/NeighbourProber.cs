using System.Collections.Immutable;
using System.Diagnostics;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Looks up next hops in the neighbour table individually, because few need checking and the table may be large.
/// </summary>
internal sealed class NeighbourProber(NetlinkConnection connection) : IDisposable
{
    /// <summary>Longer than the kernel's default interval between neighbour solicitations.</summary>
    private static readonly TimeSpan SolicitationDelay = TimeSpan.FromSeconds(1.5);

    private readonly PingProber _pingProber = new(connection);

    /// <summary>When each link, by index, was last seen waiting for its link-local address.</summary>
    private readonly Dictionary<int, long> _tentativeAt = [];

    public NeighbourState Check(Hop hop)
    {
        if (hop.IsTunnelled)
            return _pingProber.Check(hop.Address);
        var index = connection.IndexOf(hop.Link);
        if (index == 0)
            return NeighbourState.Unconfirmed;
        var failure = connection.Host.Query<NeighbourReply>(
            (ref writer, sequence) => NeighbourMessages.Get(ref writer, sequence, index, hop.Address),
            NeighbourMessages.TryParse,
            out var entry
        );
        if (failure is { IsReplyLost: true })
            throw new NetlinkException(failure.Value.ToFault($"ip neigh get {hop}"));
        if (failure is not null)
            return NeighbourState.Unconfirmed; // ENOENT: no recent traffic to this hop
        if (entry.IsValid)
        {
            connection.Host.Execute(
                (ref writer, sequence) => NeighbourMessages.Verify(ref writer, sequence, index, hop.Address)
            );
        }

        var isUnresolved = entry.State is NeighbourState.Probing or NeighbourState.Failed;
        return isUnresolved && hop.Address.IsV6 && !HasSolicited(index) ? NeighbourState.Unconfirmed : entry.State;
    }

    public ImmutableArray<Ip> FindUnresolved() =>
        [
            .. connection
                .Host.Dump<NeighbourReply>("ip neigh show", NeighbourMessages.Dump, NeighbourMessages.TryParse)
                .Where(entry => entry.Nud is Neigh.NUD_INCOMPLETE or Neigh.NUD_FAILED)
                .Select(entry => entry.Address),
        ];

    public void Dispose() => _pingProber.Dispose();

    /// <summary>
    /// Returns whether the link has had time to send a neighbour solicitation. A new link sends none until its
    /// link-local address has passed duplicate address detection, so the peer's silence means nothing.
    /// </summary>
    private bool HasSolicited(int index)
    {
        var linkLocal = KernelTables
            .Addresses(connection.Host, index)
            .Where(a => a is { Address.Address: { IsV6: true, IsLinkLocal: true }, IsDuplicate: false })
            .ToList();
        if (linkLocal.Count > 0 && linkLocal.TrueForAll(a => a.Tentative))
            _tentativeAt[index] = Stopwatch.GetTimestamp();
        else if (_tentativeAt.TryGetValue(index, out var at) && Stopwatch.GetElapsedTime(at) > SolicitationDelay)
            _tentativeAt.Remove(index);
        return !_tentativeAt.ContainsKey(index);
    }
}
