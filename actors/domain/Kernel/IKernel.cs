namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// Reads and changes the local kernel's network state. Synchronous by design, because it is called by one actor on a
/// dedicated thread. Only <see cref="Watch"/> is thread-safe.
/// </summary>
/// <remarks>No method has a default implementation, so that a wrapper cannot omit one.</remarks>
public interface IKernel : IDisposable
{
    /// <summary>Applies operations in order, batching where possible. A failure does not stop the others.</summary>
    /// <returns>One entry per operation: null on success, or the fault.</returns>
    ImmutableArray<KernelFault?> Apply(IReadOnlyList<KernelOp> ops);

    /// <summary>
    /// Reads the host's links and addresses, the routes that ipvland installed, and the given container namespaces.
    /// </summary>
    ObservedKernel Observe(IReadOnlyCollection<Sandbox> sandboxes);

    /// <summary>
    /// Reads the host's state like <see cref="Observe"/>, but skips the potentially large route table.
    /// </summary>
    ObservedKernel ObserveLinks();

    /// <summary>Returns the host link with this name, or null if there is none.</summary>
    ObservedLink? Find(LinkName name);

    /// <summary>Reads one sandbox like <see cref="Observe"/>, but skips the host's potentially large tables.</summary>
    ObservedSandbox ObserveSandbox(Sandbox sandbox);

    /// <summary>
    /// Returns all other network namespaces that contain ipvland slaves of this host's links. Each namespace is scanned
    /// once, even if it has several paths.
    /// </summary>
    /// <param name="excludedInodes">Inodes of namespaces to skip.</param>
    ImmutableArray<ObservedSandbox> ScanNamespaces(IReadOnlySet<ulong> excludedInodes);

    /// <summary>
    /// Returns another program's ipvlan link on a host link, in any namespace, if it has a different mode or flag.
    /// <see cref="Apply"/> makes the same check before it creates a slave.
    /// </summary>
    ForeignLink? FindModeConflict(LinkName parent, LinkType.Ipvlan type);

    /// <summary>Searches all namespaces for links that keep these host links from being parents of a type.</summary>
    ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type);

    /// <summary>Finds addresses that the kernel would refuse for another ipvlan link on the same parent.</summary>
    ImmutableArray<LinkAddress> FindAddresses(AddressSearch search);

    /// <summary>Resolves a path to the namespace it currently refers to, or returns a fault.</summary>
    (Sandbox? Sandbox, KernelFault? Fault) ResolveSandbox(string path);

    /// <summary>
    /// Returns each hop's neighbour state, in order. Also triggers an immediate probe of cached entries, which the
    /// kernel would otherwise recheck only after seconds of packet loss. Hosts behind a router are pinged instead. A
    /// later call reports the results.
    /// </summary>
    ImmutableArray<NeighbourState> CheckNeighbours(IReadOnlyList<Hop> hops);

    /// <summary>Returns the addresses that packets are waiting for, or that have recently failed to resolve.</summary>
    ImmutableArray<Ip> FindUnresolvedNeighbours();

    /// <summary>
    /// Probes a host link for addresses of one family without claiming them. The task completes after a fraction of a
    /// second, and other methods may be called in the meantime.
    /// </summary>
    /// <param name="mode">The mode of the containers being probed, which determines the probes they respond to.</param>
    /// <remarks>Throws if the probe cannot be sent, so an empty result always means that it ran.</remarks>
    Task<ImmutableArray<ProbeReply>> ProbeAddresses(
        LinkName link,
        IpvlanMode mode,
        ImmutableArray<Ip> addresses,
        ProbeOptions options
    );

    /// <summary>Returns the given routes that are shadowed by third-party routes.</summary>
    ImmutableArray<ShadowedRoute> FindShadowedRoutes(ImmutableArray<Route> ownRoutes);

    /// <summary>Lists the host's nftables tables that have one of ipvland's names, whoever has created them.</summary>
    ImmutableArray<string> ListTables();

    /// <summary>Reports changes to those tables on another thread. Returns null if that is impossible.</summary>
    IDisposable? WatchTables(Action onChanged);

    /// <summary>Returns a feature's own interface to this kernel. The same threading rules apply to it.</summary>
    T For<T>()
        where T : class;

    /// <summary>Detects the supported link types by creating each in a temporary namespace.</summary>
    KernelFeatures Probe();

    /// <summary>
    /// Reports the changes listed in <see cref="KernelChanges"/>. Callbacks are coalesced and run on a dedicated
    /// thread. After a buffer overrun, everything is reported as changed. Call <see cref="IDisposable.Dispose"/> on the
    /// result to stop.
    /// </summary>
    IDisposable Watch(Action<KernelChanges> onChanged);
}

[Flags]
public enum KernelChanges : byte
{
    Links = 1,
    Addresses = 2,

    /// <summary>A route of ipvland, or a default route.</summary>
    Routes = 4,

    /// <summary>
    /// An ipvlan link in any namespace was added, removed or changed. The kernel signals this with a notification for
    /// the otherwise unchanged parent link (NETDEV_CHANGEUPPER).
    /// </summary>
    Slaves = 8,

    /// <summary>A rule or neighbour entry of ipvland, an ingress or clsact qdisc or filter, or forwarding.</summary>
    Forwarding = 16,

    /// <summary>Another program's IPv6 route in the main table.</summary>
    ForeignRoutes = 32,

    /// <summary>Messages were lost: anything may have changed.</summary>
    All = Links | Addresses | Routes | Slaves | Forwarding | ForeignRoutes,
}

/// <summary>
/// A search for addresses on a parent's ipvlan links. It always covers the namespaces into which a link was moved from
/// the host, such as those of Docker's containers.
/// </summary>
/// <param name="Parent">The host link, or null for parents that are in the same container as their links.</param>
/// <param name="IsWanted">Selects the addresses to report. Runs on a netlink worker.</param>
/// <param name="Sandboxes">Further namespaces for this and all later searches. Enumerated on a netlink worker.</param>
public sealed record AddressSearch(LinkName? Parent, Func<Ip, bool> IsWanted, IEnumerable<Sandbox> Sandboxes)
{
    /// <summary>Whether to search every visible namespace as well, which requires listing all processes.</summary>
    public bool IsExhaustive { get; init; }
}

/// <summary>An address and the ipvlan link that has it.</summary>
public sealed record LinkAddress(Ip Address, ObservedLink Link);

/// <param name="At">The monotonic timestamp of the search.</param>
public sealed record AddressSearchResult(ImmutableArray<LinkAddress> Addresses, long At);

/// <summary>
/// Another program's ipvlan link. The kernel keeps one mode and flag per parent, and each new link overwrites them for
/// all existing links, so a link with other values would cut this one off.
/// </summary>
/// <param name="Namespace">The path of the link's network namespace, or null if the link is on the host.</param>
public sealed record ForeignLink(LinkName Name, string? Namespace, LinkType.Ipvlan Type)
{
    /// <summary>Explains why a link with the requested mode and flag cannot be created on the parent.</summary>
    public string DescribeConflict(LinkName parent, LinkType.Ipvlan type)
    {
        var location = Namespace is null ? "on the host" : $"in {Namespace}";
        var (mode, flag) = (Format(Type.Mode), Format(Type.Flag));
        return $"parent {parent} is in use by another program's ipvlan link {Name} {location} in mode "
            + $"{mode}/{flag}, but the network requires {Format(type.Mode)}/{Format(type.Flag)}. The kernel "
            + "allows only one mode and flag per parent, so that link would be switched too. Use '-o "
            + $"ipvlan_mode={mode} -o ipvlan_flag={flag}', use a different parent, or remove that link.";
    }

    /// <summary>Returns the fault for a link that was not created. It has no errno: no request was sent.</summary>
    public KernelFault ToFault(LinkName parent, LinkType.Ipvlan type) =>
        new(FaultClass.Busy, 0, DescribeConflict(parent, type));

    private static string Format(Enum value) => value.ToString().ToLowerInvariant();
}
