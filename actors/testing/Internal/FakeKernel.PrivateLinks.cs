using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Testing.Internal;

/// <summary>The private links of NAT networks. A private end is a child of its gateway.</summary>
public sealed partial class FakeKernel
{
    private readonly Dictionary<int, PrivateLink> _privateLinks = [];
    private readonly List<(int Link, GatewayNeighbour Entry)> _gatewayNeighbours = [];

    private IEnumerable<PrivateLink> PrivateLinks =>
        _links.Where(l => l.Up).Select(l => _privateLinks.GetValueOrDefault(l.Index)).OfType<PrivateLink>();

    private IEnumerable<GatewayNeighbour> GatewayNeighbours =>
        _gatewayNeighbours.Where(n => _links.Exists(l => l.Index == n.Link)).Select(n => n.Entry);

    private KernelFault? Set(SetPrivateLink op)
    {
        var link = op.Link;
        if (Find(link.Gateway) is not { } gateway)
        {
            gateway = new(_nextIndex++, link.Gateway.Value) { Kind = "veth", Alias = link.GatewayAlias };
            _links.Add(gateway);
            _links.Add(
                new(_nextIndex++, link.End.Value)
                {
                    Kind = "veth",
                    Alias = PrivateLink.EndAlias,
                    ParentIndex = gateway.Index,
                }
            );
        }

        foreach (var end in new[] { gateway, Find(link.End)! })
            (end.Up, end.Mtu) = (true, link.Mtu);
        _privateLinks[gateway.Index] = link;
        Change(KernelChanges.Links, op.ToString());
        return null;
    }

    private KernelFault? Set(SetGatewayNeighbour op)
    {
        if (Find(op.Neighbour.Link) is not { } gateway)
            return Errno.Fault(Errno.ENODEV, op.ToString(), $"link {op.Neighbour.Link} not found");
        _gatewayNeighbours.RemoveAll(n => n.Link == gateway.Index && n.Entry.Address == op.Neighbour.Address);
        _gatewayNeighbours.Add((gateway.Index, op.Neighbour));
        _log.Add(op.ToString());
        return null;
    }

    private KernelFault? Delete(DeleteGatewayNeighbour op)
    {
        if (_gatewayNeighbours.RemoveAll(n => n.Entry == op.Neighbour) == 0)
            return Errno.Fault(Errno.ENOENT, op.ToString());
        _log.Add(op.ToString());
        return null;
    }
}
