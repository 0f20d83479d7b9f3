using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Looks up next hops in the neighbour table individually, because few need checking and the table may be large.
/// </summary>
internal sealed class NeighbourLook(KernelLane lane) : IDisposable
{
    private readonly EchoLook _echoes = new(lane);

    public NeighbourState At(Hop hop)
    {
        if (hop.IsBeyond)
            return _echoes.At(hop.Address);
        var index = lane.IndexOf(hop.Link);
        if (index == 0)
            return NeighbourState.Unproven;
        var failure = lane.Host.Ask<NeighbourReply>(
            (ref writer, sequence) => NeighbourMessages.Get(ref writer, sequence, index, hop.Address),
            NeighbourMessages.TryParse,
            out var found
        );
        if (failure is { IsLost: true })
            throw new NetlinkException(failure.Value.ToFault($"ip neigh get {hop}"));
        if (failure is not null)
            return NeighbourState.Unproven; // ENOENT: no recent traffic to this hop
        if (found.IsTakenForKnown)
        {
            lane.Host.Execute(
                (ref writer, sequence) => NeighbourMessages.Verify(ref writer, sequence, index, hop.Address)
            );
        }

        return found.State;
    }

    public void Dispose() => _echoes.Dispose();
}
