using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Testing.Internal;

/// <summary>
/// An in-memory kernel for tests that run without root. It returns the same fault classes, errnos and messages as
/// Linux, and has the same side effects: routes are dropped when a link goes down, and slaves when their parent is
/// deleted. <see cref="Log"/> lists each change as an iproute2 command, and <see cref="ToString"/> shows the current
/// state.
/// </summary>
/// <remarks>
/// See FakeKernel.Setup.cs for test setup, FakeKernel.Rules.cs for validation and FakeKernel.Text.cs for rendering.
/// </remarks>
public sealed partial class FakeKernel
    : IKernel,
        INatKernel,
        IEncryptionKernel,
        IServiceKernel,
        IDhcpKernel,
        IHostGuardKernel
{
    public const string BootId = "11111111-2222-3333-4444-555555555555";

    private readonly Lock _lock = new();
    private readonly List<FakeLink> _links = [];
    private readonly List<Route> _routes = [];
    private readonly List<PolicyRule> _rules = [];
    private HostTunnels? _tunnels;
    private HostEncryption? _encryption;
    private readonly FakeSandbox _host;
    private readonly Dictionary<string, FakeSandbox> _sandboxes = [];
    private readonly List<(Func<KernelOp, bool> Which, KernelFault Fault)> _failNext = [];
    private readonly Dictionary<int, KernelFault> _failAt = [];
    private readonly List<Action<KernelChanges>> _watchers = [];
    private readonly Dictionary<Hop, NeighbourState> _neighbours = [];
    private readonly List<string> _log = [];
    private readonly List<string> _refused = [];
    private KernelChanges _changed;
    private int _nextIndex = 1;
    private ulong _nextInode = 4_026_532_001;

    public FakeKernel()
    {
        _links.Add(
            new(_nextIndex++, "lo")
            {
                IsLoopback = true,
                Up = true,
                Running = true,
                Mtu = 65536,
            }
        );
        _host = new(new(Sandbox.HostPath, 4_026_531_840, BootId), _links, _routes);
    }

    /// <summary>The changes made by <see cref="IKernel.Apply"/>, as one iproute2 command per request.</summary>
    public IReadOnlyList<string> Log
    {
        get
        {
            lock (_lock)
                return [.. _log];
        }
    }

    /// <summary>The text of every returned fault, including injected ones.</summary>
    public IReadOnlyList<string> Refused
    {
        get
        {
            lock (_lock)
                return [.. _refused];
        }
    }

    /// <summary>The number of operations requested so far. <see cref="FailAt"/> indexes them from 0.</summary>
    public int Attempts { get; private set; }

    /// <summary>The number of successful operations.</summary>
    public int Writes { get; private set; }

    public int Observations { get; private set; }

    public bool IsDisposed { get; private set; }

    /// <summary>The result of <see cref="Probe"/>.</summary>
    public KernelFeatures Features { get; set; } = KernelFeatures.Complete;

    /// <summary>Fails the next matching operation without applying it. Several faults can be queued.</summary>
    public void FailNext(Func<KernelOp, bool> predicate, KernelFault fault)
    {
        lock (_lock)
            _failNext.Add((predicate, fault));
    }

    /// <summary>Fails the operation with the given zero-based index (see <see cref="Attempts"/>).</summary>
    public void FailAt(int n, KernelFault fault)
    {
        lock (_lock)
            _failAt[n] = fault;
    }

    public ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops)
    {
        var results = ImmutableArray.CreateBuilder<KernelFault?>(ops.Count);
        lock (_lock)
        {
            foreach (var op in ops)
                results.Add(ApplyOne(op));
        }

        Notify();
        return results.MoveToImmutable();
    }

    public ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes)
    {
        lock (_lock)
        {
            Observations++;
            return new(
                [.. _links.Select(l => l.Observed())],
                [
                    .. _links.SelectMany(l => l.Addresses.Select(a => new ObservedAddress(l.Index, a))),
                    .. ServiceAddresses,
                ],
                [.. _routes.Where(r => r.Protocol == Ownership.RouteProtocol)],
                [.. sandboxes.Select(Observe)]
            )
            {
                Tunnels = _tunnels,
                Encryption = _encryption,
                PrivateLinks = [.. PrivateLinks],
                GatewayNeighbours = [.. GatewayNeighbours],
                Rules = [.. _rules],
            };
        }
    }

    public ImmutableArray<ObservedSandbox> ScanNamespaces(IReadOnlySet<ulong> excludedInodes)
    {
        if (ScanFailure is { } failure)
            throw new IOException(failure);
        lock (_lock)
        {
            return
            [
                .. _sandboxes
                    .Select(s => s.Value.Identity with { Path = s.Key })
                    .DistinctBy(s => s.Inode)
                    .Where(s => !excludedInodes.Contains(s.Inode))
                    .Select(Observe)
                    .Where(s => !s.Slaves.IsEmpty),
            ];
        }
    }

    public (Sandbox? Sandbox, KernelFault? Fault) ResolveSandbox(string path)
    {
        lock (_lock)
        {
            return path == Sandbox.HostPath ? (_host.Identity, null)
                : _sandboxes.TryGetValue(path, out var found) ? (found.Identity with { Path = path }, null)
                : (null, Errno.Fault(Errno.ENOENT, $"open {path}"));
        }
    }

    public ImmutableArray<NeighbourState> CheckNeighbours(IReadOnlyList<Hop> hops)
    {
        lock (_lock)
            return [.. hops.Select(h => _neighbours.GetValueOrDefault(h, NeighbourState.Reachable))];
    }

    public ImmutableArray<Ip> FindUnresolvedNeighbours()
    {
        lock (_lock)
            return [.. _neighbours.Where(n => n.Value == NeighbourState.Failed).Select(n => n.Key.Address)];
    }

    /// <summary>If set, <see cref="ScanNamespaces"/> fails with this message.</summary>
    public string? ScanFailure { get; set; }

    public KernelFeatures Probe() => Features;

    /// <summary>
    /// Calls back on the thread that made the change, once per <see cref="IKernel.Apply"/> or set-up call.
    /// </summary>
    public IDisposable Watch(Action<KernelChanges> onChanged)
    {
        lock (_lock)
            _watchers.Add(onChanged);
        return new Watcher(this, onChanged);
    }

    public void Dispose() => IsDisposed = true;

    private ObservedSandbox Observe(Sandbox sandbox) =>
        FindAnywhere(sandbox) is { } found
            ? new(sandbox, Find(sandbox) is not null, [.. found.Links.Where(IsOurs).Select(l => Observe(found, l))])
            {
                Path = Find(sandbox) is null ? _sandboxes.First(s => s.Value == found).Key : sandbox.Path,
                UnmanagedLinks = [.. found.Links.Where(IsUnmanaged).Select(l => l.Observed())],
                UnmanagedRoutes =
                [
                    .. found.Routes.Where(r => found.Links.Exists(l => IsUnmanaged(l) && l.Name == r.Device)),
                ],
                DefaultLink = found
                    .Routes.FindAll(r =>
                        r.Destination.IsDefault && found.Links.Exists(l => IsUnmanaged(l) && l.Name == r.Device)
                    )
                    .OrderBy(r => r.Destination.Family)
                    .ThenBy(r => r.Metric)
                    .FirstOrDefault()
                    ?.Device,
            }
            : new(sandbox, false, []);

    private static ObservedSlave Observe(FakeSandbox sandbox, FakeLink link) =>
        new(link.Observed(), [.. link.Addresses], [.. sandbox.Routes.Where(r => r.Device == link.Name)], link.Ipv6)
        {
            Bandwidth = link.Bandwidth,
            RouteMtus = [link.RouteMtu],
        };

    private static bool IsOurs(FakeLink link) =>
        Ownership.IsOurAlias(link.Alias) || Ownership.IsTemporaryName(link.Name.Value);

    private static bool IsUnmanaged(FakeLink link) => !IsOurs(link) && !link.IsLoopback;

    private KernelFault? ApplyOne(KernelOp op)
    {
        var fault = TakeInjectedFault(op, Attempts++) ?? Execute(op);
        if (fault is null)
            Writes++;
        else
            _refused.Add(fault.Text);
        return fault;
    }

    private KernelFault? TakeInjectedFault(KernelOp op, int n)
    {
        if (_failAt.Remove(n, out var fault))
            return fault;
        var index = _failNext.FindIndex(f => f.Which(op));
        if (index < 0)
            return null;
        fault = _failNext[index].Fault;
        _failNext.RemoveAt(index);
        return fault;
    }

    private KernelFault? Execute(KernelOp op) =>
        op switch
        {
            CreateDummy o => Create(o),
            CreateVlan o => Create(o),
            CreateRuntimeLink o => Create(o),
            SetPrivateLink o => Set(o),
            SetGatewayNeighbour o => Set(o),
            DeleteGatewayNeighbour o => Delete(o),
            SetNat o => Set(o),
            SetHostGuard o => Set(o),
            DeleteConnections o => Delete(o),
            SetServiceBinding o => Set(o),
            SetServiceRedirect o => Set(o),
            SetLinkUp o => SetUp(o),
            SetLinkMtu o => SetMtu(o),
            SetTunnels o => Set(o),
            SetEncryption o => Set(o),
            DeleteLink o => Delete(o),
            PlugSlave o => Plug(o.Slave),
            RepairSlave o => Repair(o.Slave),
            UpdateSlave o => Update(o),
            LimitRoutes o => Limit(o),
            UnplugSlave o => Unplug(o),
            AddRoute o => Add(o),
            DeleteRoute o => Delete(o),
            AddRule o => SetRule(o, o.Rule),
            DeleteRule o => SetRule(o, o.Rule),
            _ => throw new ArgumentException($"The fake kernel does not support {op}.", nameof(op)),
        };

    public T For<T>()
        where T : class => (T)(object)this;

    public bool LacksWireGuard { get; set; }

    public bool HasWireGuard() => !LacksWireGuard;

    private KernelFault? Set(SetEncryption op)
    {
        var key =
            _encryption is { } old && old.KeyCreated == op.Encryption?.KeyCreated
                ? old.PublicKey
                : Domain.Feeds.Octets.Wrap(System.Security.Cryptography.RandomNumberGenerator.GetBytes(PeerKey.Length));
        _encryption = op.Encryption is null ? null : op.Encryption with { PublicKey = key };
        _log.Add(op.ToString());
        return null;
    }

    private KernelFault? SetRule(KernelOp op, PolicyRule rule)
    {
        if (_rules.Contains(rule) == (op is AddRule))
            return Errno.Fault(op is AddRule ? Errno.EEXIST : Errno.ENOENT, KernelText.Format(op));
        if (!_rules.Remove(rule))
            _rules.Add(rule);
        Change(KernelChanges.Forwarding, KernelText.Format(op));
        return null;
    }

    private void Change(KernelChanges changes, string? line = null)
    {
        _changed |= changes;
        if (line is not null)
            _log.Add(line);
    }

    private void Notify()
    {
        KernelChanges changed;
        Action<KernelChanges>[] watchers;
        lock (_lock)
        {
            (changed, _changed) = (_changed, 0);
            watchers = [.. _watchers];
        }

        if (changed == 0)
            return;
        foreach (var watcher in watchers)
            watcher(changed);
    }

    private sealed class Watcher(FakeKernel kernel, Action<KernelChanges> changed) : IDisposable
    {
        public void Dispose()
        {
            lock (kernel._lock)
                kernel._watchers.Remove(changed);
        }
    }
}
