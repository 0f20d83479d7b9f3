using System.Text.Json.Serialization;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Ipam;

/// <summary>A network's local state: its parent link, owned blocks and address allocations.</summary>
/// <param name="Spec">The network's specification, or null if it is not attached.</param>
/// <param name="OwnsParent">Whether ipvland created the parent link and deletes it with its last network.</param>
public sealed record HostNetworkState(
    NetworkId Network,
    NetworkSpec? Spec,
    DateTimeOffset Created,
    ParentLink? Parent,
    bool OwnsParent,
    PrefixMap<OwnBlock> Blocks,
    ImmutableDictionary<EndpointId, AddressHolder> Holders
)
{
    public PrefixMap<OwnBlock> Blocks { get; private init; } = Blocks;

    /// <summary>
    /// An index of blocks with addresses available for automatic allocation. On a busy host nearly all blocks are full.
    /// </summary>
    private ImmutableSortedSet<Prefix> AvailableBlocks { get; init; } = [];

    /// <summary>An index of <see cref="Holders"/> by name.</summary>
    private ImmutableDictionary<string, EndpointId> Names { get; init; } = [];

    /// <summary>An index of <see cref="Holders"/> by the address of their lease, unless it is lost.</summary>
    private ImmutableDictionary<Ip, EndpointId> Leased { get; init; } = [];

    public bool IsAttached => Spec is not null;

    /// <summary>The binding to a local container runtime's network, or null if there is none.</summary>
    public RuntimeBinding? Binding { get; init; }

    /// <summary>
    /// The highest sequence number of any address block assignment that this host has received. An incoming assignment
    /// with the same or a lower number is stale.
    /// </summary>
    public long LastEpoch { get; init; }

    /// <summary>
    /// Address blocks taken from this host while its endpoints still use them. The value is the sequence number of the
    /// block's last assignment to this host.
    /// </summary>
    public ImmutableSortedDictionary<Prefix, long> Lost { get; init; } = ImmutableSortedDictionary<Prefix, long>.Empty;

    [JsonIgnore]
    public RememberedAddresses Remembered { get; init; } = RememberedAddresses.Empty;

    /// <summary>
    /// Returns a subnet's local blocks that have free addresses, in ascending order. Excludes borrowed addresses, which
    /// are returned instead of reused.
    /// </summary>
    public IEnumerable<KeyValuePair<Prefix, OwnBlock>> GetAvailableBlocks(SubnetSpec subnet)
    {
        var index = AvailableBlocks.IndexOf(subnet.Prefix);
        for (
            var next = index < 0 ? ~index : index;
            next < AvailableBlocks.Count && subnet.Prefix.Contains(AvailableBlocks[next]);
            next++
        )
        {
            yield return KeyValuePair.Create(AvailableBlocks[next], Blocks[AvailableBlocks[next]]);
        }
    }

    /// <summary>Whether this host owns a block in the subnet, not counting single borrowed addresses.</summary>
    public bool HasBlockIn(SubnetSpec subnet) =>
        Blocks.ContainsKey(subnet.Prefix)
        || Blocks.GetContained(subnet.Prefix).Any(b => !BlockPlan.IsLoan(b.Key, Spec!));

    /// <summary>Whether this host owns all the addresses. An endpoint has a link only if it does.</summary>
    public bool Owns(ImmutableArray<InterfaceAddress> addresses)
    {
        foreach (var address in addresses)
        {
            if (FindBlock(address.Address) is null && !Leased.ContainsKey(address.Address))
                return false;
        }

        return true;
    }

    /// <summary>Returns whether the endpoint may have a link. Losing a lease removes only the leased address.</summary>
    public bool Owns(EndpointState endpoint) =>
        endpoint.Lease is null
            ? Owns(endpoint.Addresses)
            : GetLease(endpoint.Endpoint) is not null && Owns(endpoint.Addresses.RemoveAll(a => a.Address.IsV4));

    /// <summary>Returns an endpoint's lease, even if it is lost, or null if it has none.</summary>
    public Lease? GetLease(EndpointId endpoint) => Holders.GetValueOrDefault(endpoint)?.Lease;

    /// <summary>Returns the valid lease of an address, or null if there is none.</summary>
    public Lease? FindLease(Ip address) => Leased.TryGetValue(address, out var holder) ? GetLease(holder) : null;

    /// <summary>Returns the valid leases.</summary>
    public IEnumerable<(EndpointId Endpoint, Lease Lease)> GetLeases() =>
        Leased.Values.Select(holder => (holder, Holders[holder].Lease!));

    /// <summary>Returns the names of the endpoints with an address in the block.</summary>
    public IEnumerable<string> GetHolderNames(Prefix block) =>
        Holders.Values.Where(h => h.Addresses.Any(block.Contains)).Select(h => h.Name).Order(StringComparer.Ordinal);

    /// <summary>Returns the endpoint or reservation that has an allocated or leased address, or null.</summary>
    public EndpointId? FindHolder(Ip address) =>
        FindBlock(address)?.Value.Used.TryGetValue(address, out var holder) == true
        || Leased.TryGetValue(address, out holder)
            ? holder
            : null;

    /// <summary>Returns the ID of the reservation for an address, or null if it is not reserved.</summary>
    public EndpointId? FindReservation(Ip address) =>
        FindHolder(address) is { } holder && Holders.GetValueOrDefault(holder)?.IsReservation == true ? holder : null;

    public EndpointId? FindHolderByName(string name) => Names.TryGetValue(name, out var endpoint) ? endpoint : null;

    /// <summary>Adds address blocks and the endpoints that use them when restoring from a snapshot.</summary>
    public HostNetworkState With(
        IEnumerable<KeyValuePair<Prefix, OwnBlock>> blocks,
        IEnumerable<KeyValuePair<EndpointId, AddressHolder>> holders
    ) =>
        holders.Aggregate(blocks.Aggregate(this, (state, b) => state.WithBlock(b.Key, b.Value)), (state, h) =>
            state.WithHolder(h.Key, h.Value)
        );

    internal HostNetworkState WithBlock(Prefix prefix, OwnBlock block)
    {
        if (
            Spec?.FindSubnet(prefix.First) is not { } subnet
            || BlockPlan.IsLoan(prefix, Spec)
            || block.CountFree(prefix, subnet) is not (> 0 and var free)
        )
        {
            return this with
            {
                Blocks = Blocks.SetItem(prefix, block with { FreeSince = 0 }),
                AvailableBlocks = AvailableBlocks.Remove(prefix),
            };
        }

        return this with
        {
            Blocks = Blocks.SetItem(prefix, block with { FreeSince = block.GetOldestReleaseTicks(subnet, free) }),
            AvailableBlocks = AvailableBlocks.Add(prefix),
        };
    }

    internal HostNetworkState Remember(
        Ip address,
        string? identity,
        EndpointId endpoint,
        DateTimeOffset now,
        string? mac = null
    ) =>
        identity is null
            ? this
            : this with
            {
                Remembered = Remembered.With(
                    new(address, identity, endpoint, now) { Mac = mac ?? Remembered.FindMac(identity) }
                ),
            };

    internal HostNetworkState WithoutBlock(Prefix prefix) =>
        this with
        {
            Blocks = Blocks.Remove(prefix),
            AvailableBlocks = AvailableBlocks.Remove(prefix),
        };

    internal HostNetworkState WithHolder(EndpointId endpoint, AddressHolder holder) =>
        this with
        {
            Holders = Holders.SetItem(endpoint, holder),
            Names = Names.SetItem(holder.Name, endpoint),
            Leased = holder.Lease is { Loss: null } lease
                ? GetLeasedExcept(endpoint).SetItem(lease.Address.Address, endpoint)
                : GetLeasedExcept(endpoint),
        };

    internal HostNetworkState WithoutHolder(EndpointId endpoint) =>
        !Holders.TryGetValue(endpoint, out var holder)
            ? this
            : this with
            {
                Holders = Holders.Remove(endpoint),
                Names = Names.Remove(holder.Name),
                Leased = GetLeasedExcept(endpoint),
            };

    private ImmutableDictionary<Ip, EndpointId> GetLeasedExcept(EndpointId endpoint) =>
        !Leased.IsEmpty && GetLease(endpoint) is { Loss: null } lease ? Leased.Remove(lease.Address.Address) : Leased;

    /// <summary>
    /// Returns the smallest block containing the address, so a borrowed /32 or /128 wins over its enclosing block.
    /// </summary>
    public KeyValuePair<Prefix, OwnBlock>? FindBlock(Ip address) => Blocks.FindLongestMatch(Prefix.Single(address));

    /// <summary>
    /// Returns an endpoint's addresses with their subnets' prefix lengths, IPv4 first and then in request order.
    /// </summary>
    public ImmutableArray<InterfaceAddress> GetAddresses(EndpointId endpoint) =>
        Holders.TryGetValue(endpoint, out var holder)
            ?
            [
                .. holder
                    .Addresses.OrderBy(a => a.Family)
                    .Select(a =>
                        a == holder.Lease?.Address.Address
                            ? holder.Lease.Address
                            : new InterfaceAddress(a, Spec!.FindSubnet(a)?.Prefix.Length ?? a.BitWidth)
                    ),
            ]
            : [];
}

/// <summary>A block owned by this host, or a single address borrowed from another.</summary>
/// <param name="Used">The endpoint that holds each allocated address.</param>
/// <param name="CoolingDown">
/// Released addresses and their release times. During cooldown they are allocated only as a last resort.
/// </param>
public sealed record OwnBlock(
    long Epoch,
    ImmutableSortedDictionary<Ip, EndpointId> Used,
    [property: JsonPropertyName("resting")] ImmutableSortedDictionary<Ip, DateTimeOffset> CoolingDown
)
{
    /// <summary>Addresses lent to other hosts.</summary>
    public ImmutableSortedDictionary<Ip, LentAddress> Lent { get; init; } =
        ImmutableSortedDictionary<Ip, LentAddress>.Empty;

    /// <summary>
    /// When the longest-free address in the block was released, in UTC ticks, or 0 if some address was never used. Lets
    /// allocation skip blocks whose free addresses are all in cooldown; a busy host has thousands of such addresses.
    /// </summary>
    public long FreeSince { get; init; }

    public static OwnBlock Create(long epoch) =>
        new(
            epoch,
            ImmutableSortedDictionary<Ip, EndpointId>.Empty,
            ImmutableSortedDictionary<Ip, DateTimeOffset>.Empty
        );

    /// <summary>
    /// Counts the addresses available for automatic allocation, up to 2^64. Recently released ones count, because they
    /// are reused before another block is requested. Returns a double so that sums cannot overflow.
    /// </summary>
    public double CountFree(Prefix prefix, SubnetSpec subnet)
    {
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        var (first, last) = (prefix.First > from ? prefix.First : from, prefix.Last < to ? prefix.Last : to);
        if (first > last)
            return 0;
        var total = Math.Min(first.DistanceTo(last), ulong.MaxValue - 1) + 1;
        var isWhole = first == prefix.First && last == prefix.Last;
        var taken =
            (isWhole ? Used.Count + Lent.Count : Used.Keys.Concat(Lent.Keys).Count(a => a >= first && a <= last))
            + subnet.CountReserved(first, last);
        return total > (ulong)taken ? total - (ulong)taken : 0;
    }

    /// <param name="free">The result of <see cref="CountFree"/>.</param>
    internal long GetOldestReleaseTicks(SubnetSpec subnet, double free)
    {
        if (free > CoolingDown.Count)
            return 0;
        var (from, to) = BlockPlan.GetDynamicRange(subnet);
        var (count, since) = (0, long.MaxValue);
        foreach (var (ip, released) in CoolingDown)
        {
            if (ip < from || ip > to || Lent.ContainsKey(ip) || subnet.DescribeReservation(ip) is not null)
                continue;
            count++;
            since = Math.Min(since, released.UtcTicks);
        }

        return free > count ? 0 : since;
    }
}

/// <param name="Epoch">The sequence number that the registry assigned when the address was lent.</param>
public sealed record LentAddress(HostId To, long Epoch)
{
    /// <summary>
    /// A sentinel that excludes an address from allocation because it responds to probes. A container on the host that
    /// last owned its block probably still uses it. Cleared when the responses stop, never by a registry update.
    /// </summary>
    public const long InUseEpoch = long.MaxValue;

    public bool IsInUse => Epoch == InUseEpoch;
}

/// <summary>An endpoint that holds addresses of a network on this host.</summary>
public sealed record AddressHolder(string Name, ImmutableArray<Ip> Addresses)
{
    /// <summary>The name of the host's own endpoint, which goes automatically with the last other one.</summary>
    public const string HostName = "@host";

    /// <summary>Whether this entry only reserves an address for an endpoint that does not exist yet.</summary>
    public bool IsReservation { get; init; }

    /// <summary>The DHCP lease of the IPv4 address, or null if that address is not leased.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Lease? Lease { get; init; }

    internal AddressHolder With(Ip address, Lease? lease) =>
        this with
        {
            Addresses = Addresses.Add(address),
            Lease = lease ?? Lease,
        };

    internal AddressHolder With(Lease lease) =>
        this with
        {
            Addresses = Addresses.Insert(0, lease.Address.Address),
            Lease = lease,
        };

    internal AddressHolder Without(Ip address) =>
        this with
        {
            Addresses = Addresses.Remove(address),
            Lease = Lease?.Address.Address == address ? null : Lease,
        };
}

/// <param name="IsMaker">
/// Whether the network was created through the container runtime, such as Docker. If so, removing it from the runtime
/// removes it cluster-wide.
/// </param>
public sealed record RuntimeBinding(string Key, bool IsMaker)
{
    /// <inheritdoc cref="NetworkBound.IsRemoved"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRemoved { get; init; }

    /// <summary>
    /// The keys of removed runtime networks whose place this one has taken, until the registry has recorded that.
    /// </summary>
    [JsonIgnore]
    public ValueList<string> Replaced { get; init; }

    /// <inheritdoc cref="NetworkBound.Protection"/>
    [JsonIgnore]
    public ValueList<string> Protection { get; init; }

    /// <inheritdoc cref="NetworkBound.Pools"/>
    [JsonIgnore]
    public ValueList<Prefix> Pools { get; init; }

    /// <summary>Whether the registry has yet to record a removal or a replacement.</summary>
    [JsonIgnore]
    public bool IsPending => IsRemoved || !Replaced.IsEmpty;

    internal static RuntimeBinding After(NetworkBound bound, RuntimeBinding? previous) =>
        new(bound.Key, bound.IsMaker)
        {
            IsRemoved = bound.IsRemoved,
            Pools = bound.Pools,
            Protection = bound.Protection,
            Replaced =
                previous is not null && (previous.IsRemoved || bound.IsRemoved)
                    ? [.. previous.Replaced.Append(previous.Key).Where(key => key != bound.Key)]
                    : [],
        };
}
