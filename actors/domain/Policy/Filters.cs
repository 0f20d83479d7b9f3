namespace IpvlanActors.Domain.Policy;

/// <summary>What happens to a connection, from the least to the most restrictive.</summary>
public enum FilterVerdict : byte
{
    Allow,

    /// <summary>The connection is recorded, and passes.</summary>
    Audit,

    /// <summary>The connection is recorded, and its packets are dropped.</summary>
    Deny,
}

/// <summary>The filter for the connections in one direction.</summary>
/// <param name="Default">The verdict for other connections, unless their peer has a stricter one.</param>
public sealed record DirectionFilter(ValueList<Grant> Grants, FilterVerdict Default)
{
    public IEnumerable<GroupId> Groups => Grants.SelectMany(grant => grant.Peers.Groups);

    public bool Allows(Ip peer, PortRange ports, GroupMembers members) =>
        Grants.Any(grant => grant.Allows(peer, ports, members));
}

/// <summary>The filter for an address of an endpoint, or for a prefix from which the endpoint may send.</summary>
/// <param name="ClosedPeers">The peers for which a connection that is not allowed is denied.</param>
/// <param name="AuditedPeers">The peers for which such a connection is recorded.</param>
public sealed record AddressFilter(
    Prefix Local,
    DirectionFilter Inbound,
    DirectionFilter Outbound,
    PeerSet ClosedPeers,
    PeerSet AuditedPeers
)
{
    /// <summary>Whether a rule lets the endpoint use the prefix, which ipvland has not assigned to it.</summary>
    public bool IsDelegated { get; init; }

    /// <summary>Whether it is a service address that the endpoint may take, and that another can hold now.</summary>
    public bool IsStandby { get; init; }

    /// <summary>The addresses whose records are kept apart from those of other machines.</summary>
    public PeerSet ClusterAddresses { get; init; } = PeerSet.Empty;

    public IEnumerable<GroupId> Groups =>
        [
            .. Inbound.Groups,
            .. Outbound.Groups,
            .. ClosedPeers.Groups,
            .. AuditedPeers.Groups,
            .. ClusterAddresses.Groups,
        ];

    public FilterVerdict Evaluate(DirectionFilter direction, Ip peer, PortRange ports, GroupMembers members) =>
        direction.Allows(peer, ports, members) ? FilterVerdict.Allow
        : direction.Default == FilterVerdict.Deny || ClosedPeers.Contains(peer, members) ? FilterVerdict.Deny
        : AuditedPeers.Contains(peer, members) ? FilterVerdict.Audit
        : direction.Default;
}

/// <summary>The filters of one endpoint. It can send only from the prefixes that they name.</summary>
/// <param name="IsClosed">Whether traffic that belongs to none of the addresses is dropped.</param>
public sealed record EndpointFilter(EndpointId Endpoint, ValueList<AddressFilter> Addresses, bool IsClosed)
{
    /// <summary>Whether the host's table checks only the connections that it masquerades to the endpoint.</summary>
    public bool ChecksOnlyMasqueraded { get; init; }

    /// <summary>
    /// Whether the filter belongs to no endpoint, and denies masqueraded connections to those addresses in its prefixes
    /// that have no filter on the host.
    /// </summary>
    public bool IsFallback { get; init; }

    /// <summary>The host's addresses on a private link, which has no other router. Empty without NAT.</summary>
    public ValueList<Ip> Gateways { get; init; }

    /// <summary>The subnets that a container behind its host can reach without passing that host.</summary>
    public ValueList<Prefix> DirectSubnets { get; init; }

    /// <summary>Whether packets from other source addresses pass. They are recorded either way.</summary>
    public bool AuditsSources { get; init; }

    /// <summary>Whether router advertisements are dropped, because the resulting addresses could not send.</summary>
    public bool IgnoresRouters { get; init; }

    public IEnumerable<GroupId> Groups => Addresses.SelectMany(address => address.Groups);
}

/// <summary>The desired contents of an endpoint's nftables tables in its container.</summary>
/// <param name="Sandbox">The namespace. An inode of 0 matches any namespace at the path.</param>
/// <param name="Filter">The filters, or null to delete the tables.</param>
public sealed record ContainerFilter(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, EndpointFilter? Filter)
{
    /// <summary>The members of the groups that <see cref="Filter"/> names.</summary>
    public GroupMembers Members { get; init; } = GroupMembers.None;

    /// <summary>Whether the members that a previous process installed remain, because some peers are unknown.</summary>
    public bool KeepsPeers { get; init; }

    /// <summary>Whether it looks up shareable groups in <see cref="ISharedGroups"/>, and lists no members.</summary>
    public bool SharesGroups { get; init; }

    /// <summary>The name that the link will have, or null if a container runtime chooses it.</summary>
    public LinkName? Link { get; init; }

    /// <summary>False if the host filters outbound packets, after it has translated their destination.</summary>
    public bool FiltersOutbound { get; init; } = true;

    /// <summary>Whether the host masquerades the connections that leave the cluster.</summary>
    public bool HasNat { get; init; }

    /// <summary>The filter for the DNS relay, or null if the endpoint's queries need no rule.</summary>
    public DnsFilter? Dns { get; init; }

    /// <summary>Null unless the endpoint is a closed one of Docker.</summary>
    public ResolverBlock? Resolver { get; init; }

    /// <summary>Returns the form that no change of a shareable group affects.</summary>
    public ContainerFilter ToShared() =>
        this with
        {
            SharesGroups = Members.Groups.Keys.Any(id => id.IsShareable),
            Members = Members.WithShared(GroupMembers.None),
            Dns = Dns is { } dns ? dns with { Members = dns.Members.WithShared(GroupMembers.None) } : null,
        };
}

/// <summary>The desired contents of the host's table.</summary>
/// <param name="KeepsOthers">Whether installed filters of endpoints that are not listed remain.</param>
public sealed record HostFilter(ValueList<EndpointFilter> Endpoints, bool KeepsOthers)
{
    /// <summary>The table's name. A container's tables have this name followed by the endpoint's ID.</summary>
    public const string Table = "ipvland_policy";

    public static HostFilter Empty { get; } = new([], KeepsOthers: false);

    /// <summary>The members of at least the groups that the endpoints' filters name.</summary>
    public GroupMembers Members { get; init; } = GroupMembers.None;

    /// <inheritdoc cref="ContainerFilter.KeepsPeers"/>
    public bool KeepsPeers { get; init; }
}

/// <summary>A closed container whose packets the host drops, because it may start before it has filters.</summary>
/// <param name="Parent">The parent of the container's link.</param>
public sealed record Quarantine(EndpointId Endpoint, LinkName Parent, ValueList<Prefix> Addresses)
{
    /// <summary>The name of an inet and a netdev table on the host.</summary>
    public const string Table = "ipvland_quarantine";

    /// <summary>Returns the quarantine for a container's filter, or null if that denies nothing by default.</summary>
    public static Quarantine? For(EndpointFilter? filter, LinkName? parent)
    {
        var closed = filter?.Addresses.Where(a =>
            a is { IsStandby: false, IsDelegated: false }
            && (a.Inbound.Default == FilterVerdict.Deny || a.Outbound.Default == FilterVerdict.Deny)
        );
        return parent is { } link && closed?.Any() == true
            ? new(filter!.Endpoint, link, [.. closed.Select(a => a.Local)])
            : null;
    }
}

public enum FilterMode : byte
{
    /// <summary>Writes the difference from the last write. A container without its link is left alone.</summary>
    Update,

    /// <summary>Like <see cref="Update"/>, but reads the installed tables first.</summary>
    Verify,

    /// <summary>Like <see cref="Update"/>, but the link is about to arrive.</summary>
    Prepare,
}

/// <param name="Fault">The error, or null. A namespace that does not exist is none.</param>
public sealed record FilterResult(KernelFault? Fault)
{
    /// <summary>Whether the container's namespace was found.</summary>
    public bool HasSandbox { get; init; }

    /// <summary>Whether the link was found, so that its source addresses are checked too.</summary>
    public bool HasLink { get; init; }

    /// <summary>Whether the table was missing although the link was up.</summary>
    public bool WasMissing { get; init; }

    public bool HasChanged { get; init; }

    /// <summary>Why connections that were open before the filters may stall, or null.</summary>
    public KernelFault? TrackingFault { get; init; }
}

/// <summary>One copy of the members of shareable groups, which the tables of all containers can read.</summary>
public interface ISharedGroups
{
    /// <summary>Writes the difference from the last members, and returns the error or null.</summary>
    /// <param name="keepsPeers">See <see cref="ContainerFilter.KeepsPeers"/>.</param>
    /// <param name="keepsOthers">Whether unlisted groups remain, because an outdated table may use them.</param>
    KernelFault? Update(GroupMembers members, bool keepsPeers, bool keepsOthers);
}

/// <summary>Writes and reads the nftables tables that enforce network policy. Not thread-safe.</summary>
public interface IFilterTables : IDisposable
{
    /// <summary>Updates each of the container's tables atomically.</summary>
    FilterResult Apply(ContainerFilter container, FilterMode mode);

    /// <summary>Updates the host's table atomically, and deletes it if it is empty.</summary>
    FilterResult Apply(HostFilter host, FilterMode mode);

    /// <summary>Replaces the quarantines, and returns the error or null.</summary>
    /// <param name="keepsOthers">Whether those that a previous process installed remain.</param>
    KernelFault? Apply(IReadOnlyCollection<Quarantine> quarantines, bool keepsOthers);

    /// <summary>Returns the shared groups, or null if there are none or the system does not allow them.</summary>
    /// <param name="creates">Whether to create them unless a previous process has.</param>
    ISharedGroups? OpenSharedGroups(HostId host, bool creates);

    /// <summary>Writes a sample of a closed container's tables in a temporary namespace.</summary>
    /// <returns>The error, or null if the kernel accepts them.</returns>
    KernelFault? Probe();

    /// <summary>
    /// Returns whether the host's conntrack table has been flushed since the last call. Verifying a container then
    /// restores its connections there.
    /// </summary>
    bool HasLostConnections();

    /// <summary>Reads the recent denials in a container, or on the host if it is null.</summary>
    ImmutableArray<Denial> ReadDenials(ContainerFilter? container);

    /// <summary>Reports the deletion of the host's table on another thread. Returns null if it cannot.</summary>
    IDisposable? Watch(Action onDeleted);
}
