using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Testing.Internal;

public sealed partial class FakeKernel
{
    private readonly List<Hairpin> _hairpins = [];
    private volatile NatRules? _nat;
    private Action? _natWatcher;

    public NatRules? Nat => _nat;

    public int NatReads { get; private set; }

    /// <summary>The ports that processes on the host have bound.</summary>
    public HashSet<ushort> BoundPorts { get; } = [];

    public ImmutableArray<string> ListTables() => [];

    public NatRules? ReadNat()
    {
        NatReads++;
        return _nat;
    }

    public IDisposable? WatchTables(Action onChanged)
    {
        _natWatcher = onChanged;
        return null;
    }

    public PublishedPort? FindBoundPort(PortList ports) =>
        ports
            .All.SelectMany(p => BoundPorts.Concat(GetReserved(p)).Order().Where(p.Contains).Select(p.At))
            .Cast<PublishedPort?>()
            .FirstOrDefault();

    /// <summary>Simulates <c>nft flush ruleset</c>.</summary>
    public void FlushRuleset()
    {
        _nat = null;
        _natWatcher?.Invoke();
    }

    private IEnumerable<ushort> GetReserved(PublishedPort port) =>
        (_nat?.Reserved ?? []).Where(port.Overlaps).Select(p => p.HostPort);

    private KernelFault? Set(SetNat op)
    {
        _nat = op.Rules;
        _log.Add(op.ToString());
        return null;
    }

    private KernelFault? Set(SetHairpin op)
    {
        _hairpins.RemoveAll(h => h.Parent == op.Hairpin.Parent);
        if (!op.Hairpin.Subnets.IsEmpty)
            _hairpins.Add(op.Hairpin);
        _log.Add(op.ToString());
        return null;
    }

    private KernelFault? Delete(DeleteConnections op)
    {
        _log.Add(op.ToString());
        return null;
    }

    private KernelFault? Create(CreateNatLink op)
    {
        if (Find(op.Parent) is not { } parent)
            return Errno.Fault(Errno.ENODEV, op.ToString());
        _links.RemoveAll(l => l.Name == op.Name);
        _links.Add(
            new(_nextIndex++, op.Name.Value)
            {
                Kind = "ipvlan",
                Alias = CreateNatLink.Alias,
                ParentIndex = parent.Index,
                Mtu = parent.Mtu,
                SharedMode = op.Type,
                Up = true,
            }
        );
        Change(KernelChanges.Links, op.ToString());
        return null;
    }
}
