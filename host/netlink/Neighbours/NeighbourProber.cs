namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Looks up next hops in the neighbour table individually, because few need checking and the table may be large.
/// </summary>
internal sealed class NeighbourProber(NetlinkConnection connection) : IDisposable
{
    private readonly PingProber _pingProber = new(connection);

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

        return entry.State;
    }

    public void Dispose() => _pingProber.Dispose();
}
