using System.Collections.Immutable;
using System.Runtime.InteropServices;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Changes;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Occupancy;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink;

/// <summary>
/// Accesses the kernel through rtnetlink. The host namespace is that of the constructing thread. Not thread-safe: use
/// several instances to overlap link deletions, which wait for RCU, with other work.
/// </summary>
public sealed class LinuxKernel : IKernel
{
    private readonly KernelLane _lane;
    private readonly HostLinks _links;
    private readonly SlaveCreator _creator;
    private readonly SlaveMaintainer _slaves;
    private readonly SlaveSurvey _survey;
    private readonly RouteOps _routes;
    private readonly NeighbourLook _neighbours;
    private readonly TunnelOps _tunnels;

    /// <param name="asMacvlan">Creates macvlan links instead, for benchmarks on kernels without ipvlan.</param>
    /// <exception cref="IOException">A netlink socket cannot be opened.</exception>
    public LinuxKernel(bool asMacvlan = false)
    {
        _lane = new();
        _links = new(_lane);
        _creator = new(_lane) { AsMacvlan = asMacvlan };
        _slaves = new(_lane);
        _survey = new(_lane, _slaves);
        _routes = new(_lane);
        _neighbours = new(_lane);
        _tunnels = new(_lane, _links);
    }

    /// <summary>The kinds of batch. Adjacent operations of the same kind are applied together.</summary>
    private enum Run
    {
        HostLink,
        DeleteLinks,
        Plug,
        Repair,
        Unplug,
        Routes,
        Tunnels,
    }

    /// <summary>The namespace that this instance treats as the host's.</summary>
    public Sandbox HostNamespace => _lane.HostIdentity;

    public ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops)
    {
        KernelOp[] all = [.. ops];
        var results = new KernelFault?[all.Length];
        _lane.ForgetIndexes();
        for (var start = 0; start < all.Length; )
        {
            var run = RunOf(all[start]);
            var end = start + 1;
            while (end < all.Length && RunOf(all[end]) == run)
                end++;
            Apply(run, all.AsSpan(start..end), results.AsSpan(start..end));
            start = end;
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(results);
    }

    public ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes)
    {
        // Read links last, so that a route or address with an unknown link must belong to one that was just deleted.
        var addresses = Tables.Addresses(_lane.Host);
        var routes = Tables.Routes(_lane.Host, Ownership.RouteProtocol, anyTable: true);
        var links = Tables.Links(_lane.Host).ConvertAll(l => l.Link);
        var names = links.ToDictionary(l => l.Index, l => l.Name);
        var tunnels = links.Exists(l => Ownership.IsTunnelAlias(l.Alias))
            ? _tunnels.Read().AsTunnels(index => names.TryGetValue(index, out var name) ? name : null)
            : null;
        var beyond = new Dictionary<(LinkName?, Ip?), Ip>();
        foreach (var hop in tunnels?.Hops ?? [])
            beyond[(hop.Link, hop.Gateway)] = hop.Host;
        return new(
            [.. links],
            [.. addresses.Where(a => names.ContainsKey(a.LinkIndex))],
            [
                .. routes
                    .Where(r => r.LinkIndex == 0 || names.ContainsKey(r.LinkIndex))
                    .Select(r => r.ToRoute(NameOf(names, r.LinkIndex)))
                    .Select(r =>
                        beyond.TryGetValue((r.Device, r.NextHop), out var host) ? r with { Tunnel = host } : r
                    ),
            ],
            [.. sandboxes.Select(_slaves.Observe)]
        )
        {
            Tunnels = tunnels,
        };
    }

    public ObservedKernel ObserveLinks()
    {
        var addresses = Tables.Addresses(_lane.Host); // links last, as above
        var links = Tables.Links(_lane.Host).ConvertAll(l => l.Link);
        var indexes = links.Select(l => l.Index).ToHashSet();
        return new([.. links], [.. addresses.Where(a => indexes.Contains(a.LinkIndex))], [], []);
    }

    public ObservedLink? Find(LinkName name) => Tables.Find(_lane.Host, name)?.Link;

    public ObservedSandbox Look(Sandbox sandbox) => _slaves.Observe(sandbox);

    public ImmutableArray<ObservedSandbox> Survey(IReadOnlySet<ulong> but) => _survey.Run(but);

    public (Sandbox? Sandbox, KernelFault? Fault) Identify(string path)
    {
        try
        {
            using var found = NetworkNamespace.Open(path);
            return (found.Identity, null);
        }
        catch (NetlinkException e)
        {
            return (null, e.Fault);
        }
    }

    public ImmutableArray<NeighbourState> Neighbours(IReadOnlyList<Hop> hops)
    {
        _lane.ForgetIndexes();
        return [.. hops.Select(_neighbours.At)];
    }

    public ImmutableDictionary<Ip, string> WhoHas(LinkName link, IpvlanMode mode, ImmutableArray<Ip> addresses) =>
        new OccupancyProbe(_lane).Ask(link, mode, addresses);

    public ImmutableArray<RouteOverruled> Overruled(ImmutableArray<Route> ours) =>
        new RouteLookup(_lane).Overruled(ours);

    public KernelAbilities Probe() => KernelProbe.Run();

    public IDisposable Watch(Action<KernelChanges> changed) => Watch(changed, MonitorBuffer);

    public void Dispose()
    {
        _neighbours.Dispose();
        _lane.Dispose();
    }

    /// <summary>The monitor's receive buffer size, enough for a burst of 100,000 route messages.</summary>
    private const int MonitorBuffer = 32 * 1024 * 1024;

    internal IDisposable Watch(Action<KernelChanges> changed, int receiveBuffer) =>
        new NetlinkMonitor(() => _lane.OpenInHost(receiveBuffer), changed);

    private static LinkName? NameOf(Dictionary<int, LinkName> names, int index) => index == 0 ? null : names[index];

    private static Run RunOf(KernelOp op) =>
        op switch
        {
            CreateDummy or CreateVlan or CreateRuntimeLink or SetLinkUp or SetLinkMtu => Run.HostLink,
            DeleteLink => Run.DeleteLinks,
            PlugSlave => Run.Plug,
            RepairSlave => Run.Repair,
            UnplugSlave => Run.Unplug,
            AddRoute or DeleteRoute => Run.Routes,
            SetTunnels => Run.Tunnels,
            _ => throw new ArgumentException($"Unsupported kernel operation: {op}.", nameof(op)),
        };

    private void Apply(Run run, ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        try
        {
            switch (run)
            {
                case Run.DeleteLinks:
                    _links.Delete(ops, results);
                    break;
                case Run.Plug:
                    _creator.Plug(ops, results);
                    break;
                case Run.Unplug:
                    _slaves.Unplug(ops, results);
                    break;
                case Run.Routes:
                    _routes.Run(ops, results);
                    break;
                default:
                    ApplyEach(ops, results);
                    break;
            }
        }
        catch (NetlinkException e)
        {
            // The socket failed, so the outcome of the remaining operations is unknown.
            foreach (ref var result in results)
                result ??= e.Fault;
        }

        if (run is Run.HostLink or Run.DeleteLinks)
            _lane.ForgetIndexes();
    }

    private void ApplyEach(ReadOnlySpan<KernelOp> ops, Span<KernelFault?> results)
    {
        for (var i = 0; i < ops.Length; i++)
        {
            try
            {
                results[i] = ApplyOne(ops[i]);
            }
            catch (NetlinkException e)
            {
                results[i] = e.Fault;
            }
        }
    }

    private KernelFault? ApplyOne(KernelOp op) =>
        op switch
        {
            CreateDummy o => _links.Create(o),
            CreateVlan o => _links.Create(o),
            CreateRuntimeLink o => _links.Create(o),
            SetLinkUp o => _links.SetUp(o),
            SetLinkMtu o => _links.SetMtu(o),
            RepairSlave o => _slaves.Repair(o.Slave),
            SetTunnels o => _tunnels.Set(o),
            _ => throw new ArgumentException($"Unsupported kernel operation: {op}.", nameof(op)),
        };
}
