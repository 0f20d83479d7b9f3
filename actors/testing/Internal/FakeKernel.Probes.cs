using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

/// <summary>Simulates the other devices on the parent's segment.</summary>
public sealed partial class FakeKernel
{
    private readonly Dictionary<Ip, string> _probeResponders = [];
    private readonly List<ImmutableArray<Ip>> _addressProbes = [];

    /// <summary>The addresses of each probe that was started.</summary>
    public IReadOnlyList<ImmutableArray<Ip>> AddressProbes
    {
        get
        {
            lock (_lock)
                return [.. _addressProbes];
        }
    }

    /// <summary>The MAC address of a router that replies first for every address, or null if there is none.</summary>
    public string? ProxyMac { get; set; }

    /// <summary>The addresses of another program's ipvlan link, which only a scan finds.</summary>
    public ImmutableHashSet<Ip> ForeignLinkAddresses { get; set; } = [];

    /// <summary>The scans that probes have run.</summary>
    public ImmutableList<LocalScan> LocalScans { get; private set; } = [];

    /// <summary>Probes end when this task does, and fail if it fails.</summary>
    public Task ProbeCompletion { get; set; } = Task.CompletedTask;

    /// <summary>Makes a device respond to probes for an address, or stop if the MAC is null.</summary>
    public void SetProbeResponse(string address, string? mac)
    {
        lock (_lock)
        {
            if (mac is null)
                _probeResponders.Remove(Ip.Parse(address));
            else
                _probeResponders[Ip.Parse(address)] = mac;
        }
    }

    /// <summary>The number of calls to <see cref="FindAddresses"/>.</summary>
    public int AddressSearches { get; private set; }

    /// <summary>Simulates a process in the container changing the addresses of its only ipvlan link.</summary>
    public void ChangeSandboxAddresses(string path, Action<List<InterfaceAddress>> change) =>
        ApplyExternalChange(() =>
            change(_sandboxes[path].Links.Single(l => l.Kind is "ipvlan" or "macvlan").Addresses)
        );

    /// <summary>The number of times that the node has read all links and routes of the host.</summary>
    public int HostReads { get; private set; }

    ObservedKernel IKernel.Observe(IReadOnlyCollection<Sandbox> sandboxes)
    {
        lock (_lock)
            HostReads++;
        return Observe(sandboxes);
    }

    public ObservedKernel ObserveLinks() => Observe([]) with { Routes = [] };

    ObservedLink? IKernel.Find(LinkName name) => Observe([]).Link(name);

    public ObservedSandbox ObserveSandbox(Sandbox sandbox) => Observe([sandbox]).Sandboxes[0];

    public ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type) => [];

    public ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes) => [];

    public IDhcpChannel OpenDhcp(LinkName link) => throw new NotSupportedException("this kernel has no packet sockets");

    public ImmutableArray<LinkAddress> FindAddresses(AddressSearch search)
    {
        lock (_lock)
        {
            AddressSearches++;
            var parent = search.Parent is { } name ? Find(name) : null;
            return
            [
                .. from link in parent is null ? [] : GetSlaves(parent.Index)
                from address in link.Addresses
                where search.IsWanted(address.Address)
                select new LinkAddress(address.Address, link.Observed()),
            ];
        }
    }

    public async Task<ImmutableArray<ProbeReply>> ProbeAddresses(
        LinkName link,
        IpvlanMode mode,
        ImmutableArray<Ip> addresses,
        ProbeOptions options
    )
    {
        ImmutableArray<ProbeReply> replies;
        lock (_lock)
        {
            _addressProbes.Add(addresses);
            replies =
            [
                .. from address in addresses
                from mac in new[] { ProxyMac, _probeResponders.GetValueOrDefault(address) }.OfType<string>()
                select new ProbeReply(address, mac),
            ];
            if (options.Scan is { } scan)
            {
                LocalScans = LocalScans.Add(scan);
                replies = replies.AddRange(
                    scan.Addresses.Where(ForeignLinkAddresses.Contains)
                        .Select(a => new ProbeReply(a, "02:00:00:00:00:ff") { LocalLink = "foreign0 on this host" })
                );
            }
        }

        await ProbeCompletion;
        return replies;
    }
}
