using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Testing.Internal;

public sealed partial class FakeKernel
{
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

    private KernelFault? Delete(DeleteConnections op)
    {
        _log.Add(op.ToString());
        return null;
    }
}
