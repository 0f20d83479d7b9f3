namespace IpvlanActors.Client;

/// <summary>The kinds of item that a host reports. Values are stable, and more may be added.</summary>
public enum ItemKind
{
    /// <summary>The responding host itself. There is exactly one such item.</summary>
    Node = 1,

    Host = 2,
    Network = 3,
    Block = 4,
    Endpoint = 5,
    Route = 6,
}

/// <summary>
/// An item reported by a host. Items use properties instead of constructor parameters so that later versions can add
/// fields. A field that the host does not know is empty.
/// </summary>
public abstract record ItemInfo : IIpvlanMessage
{
    private protected ItemInfo(ItemKind kind) => Kind = kind;

    public ItemKind Kind { get; }

    /// <summary>A key that is unique within the kind and stable for the item's lifetime.</summary>
    public string Key { get; init; } = "";
}

/// <summary>A host's own status.</summary>
public sealed record NodeInfo() : ItemInfo(ItemKind.Node)
{
    public string Name { get; init; } = "";

    public string Id { get; init; } = "";

    /// <summary>The number of times the daemon has started.</summary>
    public long Incarnation { get; init; }

    /// <summary><c>ready</c>, <c>degraded</c> or <c>fenced</c>. A fenced host allocates no new addresses.</summary>
    public string State { get; init; } = "";

    /// <summary>A description of each current problem and how to fix it.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];
}

/// <summary>A member of the cluster.</summary>
public sealed record HostInfo() : ItemInfo(ItemKind.Host)
{
    public string Name { get; init; } = "";

    public string Id { get; init; } = "";

    /// <summary>The host's cluster address, such as <c>10.0.0.1:4053</c>.</summary>
    public string Address { get; init; } = "";

    /// <summary>The Akka membership status, such as <c>Joining</c>, <c>WeaklyUp</c> or <c>Up</c>.</summary>
    public string Status { get; init; } = "";

    public bool Reachable { get; init; }

    /// <summary>Whether the host is eligible to run the registry, which assigns address blocks to hosts.</summary>
    public bool Registry { get; init; }

    public int Blocks { get; init; }

    public int Routes { get; init; }

    /// <summary>
    /// The address of the cluster member whose data directory was copied to this host, or empty if there is none. The
    /// original member takes precedence.
    /// </summary>
    public string CopyOf { get; init; } = "";

    /// <summary>
    /// The state of this host's routes on the responding host: <c>live</c>, <c>suspect</c>, <c>stale</c> or
    /// <c>withdrawn</c>. Empty for the responding host itself.
    /// </summary>
    public string State { get; init; } = "";

    /// <summary>The reason the host is not live, or empty if it is.</summary>
    public string Why { get; init; } = "";
}

public sealed record NetworkInfo() : ItemInfo(ItemKind.Network)
{
    /// <summary>Docker's name for a network that was created through Docker, otherwise <see cref="Name"/>.</summary>
    public string DisplayName { get; init; } = "";

    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    /// <summary><c>l2</c>, <c>l3</c> or <c>l3s</c>.</summary>
    public string Mode { get; init; } = "";

    /// <summary>The parent link on the responding host.</summary>
    public string Parent { get; init; } = "";

    /// <summary>The subnets in CIDR notation, such as <c>192.168.1.0/24</c>.</summary>
    public IReadOnlyList<string> Subnets { get; init; } = [];

    /// <summary>The number of endpoints on the responding host.</summary>
    public int Endpoints { get; init; }

    /// <summary>The state on the responding host: <c>ready</c>, <c>degraded</c> or <c>attaching</c>.</summary>
    public string State { get; init; } = "";

    /// <summary>The reason the network is degraded, or empty if it is not.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>
/// A part of a subnet from which one host allocates addresses, or a single address borrowed from another host.
/// </summary>
public sealed record BlockInfo() : ItemInfo(ItemKind.Block)
{
    public string NetworkId { get; init; } = "";

    public string Network { get; init; } = "";

    public string Block { get; init; } = "";

    public string HostId { get; init; } = "";

    public string Host { get; init; } = "";

    /// <summary>The sequence number of the block's assignment to its host. Never reused for this block.</summary>
    public long Epoch { get; init; }

    /// <summary>The number of addresses in use, or null unless the responding host owns the block.</summary>
    public int? Used { get; init; }
}

/// <summary>An endpoint on the responding host.</summary>
public sealed record EndpointInfo() : ItemInfo(ItemKind.Endpoint)
{
    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    public string NetworkId { get; init; } = "";

    public string Network { get; init; } = "";

    /// <summary>The name of the endpoint's host.</summary>
    public string Host { get; init; } = "";

    public string HostId { get; init; } = "";

    /// <summary>Docker's name for a network that was created through Docker, otherwise the network's name.</summary>
    public string NetworkDisplayName { get; init; } = "";

    /// <summary>The addresses with their prefix lengths, IPv4 first.</summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary>The interface name inside the container.</summary>
    public string Interface { get; init; } = "";

    /// <summary>The current or most recent network namespace.</summary>
    public string Netns { get; init; } = "";

    /// <summary>
    /// <c>created</c>, <c>joined</c>, <c>left</c>, <c>failed</c>, <c>removed</c> or <c>degraded</c>. A degraded
    /// endpoint is joined, but its link is missing or unusable.
    /// </summary>
    public string State { get; init; } = "";

    /// <summary>The reason the endpoint failed or is waiting. Otherwise empty.</summary>
    public string Reason { get; init; } = "";

    public DateTimeOffset Created { get; init; }

    /// <summary>
    /// The changes that were made to the interface inside its container, separated by semicolons, or empty. Updated
    /// every minute.
    /// </summary>
    public string Differences { get; init; } = "";

    /// <summary>The MAC address on a network with <c>link=macvlan</c>, otherwise empty.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The DHCP lease, or null unless the network has <c>addresses=dhcp</c>.</summary>
    public LeaseInfo? Lease { get; init; }

    /// <summary>The container's routes in iproute2 syntax, excluding connected routes.</summary>
    public IReadOnlyList<string> Routes { get; init; } = [];

    /// <summary>The names by which users know the container.</summary>
    public ContainerNames Names { get; init; } = new();
}

/// <summary>A route that the responding host advertises or has received.</summary>
public sealed record RouteInfo() : ItemInfo(ItemKind.Route)
{
    public string Prefix { get; init; } = "";

    public string NetworkId { get; init; } = "";

    public string Network { get; init; } = "";

    /// <summary>The ID of the host that owns the route.</summary>
    public string HostId { get; init; } = "";

    public string Host { get; init; } = "";

    /// <summary>The next hop, or empty if unknown.</summary>
    public string NextHop { get; init; } = "";

    public string Device { get; init; } = "";

    /// <summary>
    /// <c>own</c>, <c>accepted</c>, <c>suspect</c> (the owner is unreachable), <c>stale</c> (the owner is not a member
    /// or has long been unreachable), <c>withdrawn</c> (the next hop is down) or <c>rejected</c>.
    /// </summary>
    public string State { get; init; } = "";

    /// <summary>
    /// The route's state in the kernel: <c>installed</c>, <c>missing</c>, <c>conflict</c>, <c>overruled</c> (another
    /// program's route takes precedence) or <c>-</c> (no route should be installed).
    /// </summary>
    public string Kernel { get; init; } = "";

    /// <summary>The cause of a rejection or conflict. Otherwise empty.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>The DHCP lease of an endpoint's IPv4 address. A renewal does not cause a change notification.</summary>
public sealed record LeaseInfo : IIpvlanMessage
{
    /// <summary><c>bound</c>, <c>renewing</c>, <c>rebinding</c>, <c>expired</c> or <c>lost</c>.</summary>
    public string State { get; init; } = "";

    /// <summary>Why the lease was lost, or empty.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The address of the server that granted or last renewed the lease.</summary>
    public string Server { get; init; } = "";

    /// <summary>The client identifier (option 61), as hexadecimal bytes separated by colons.</summary>
    public string ClientId { get; init; } = "";

    /// <summary>The host name that is sent to the server, or empty.</summary>
    public string HostName { get; init; } = "";

    /// <summary>When the next renewal begins.</summary>
    public DateTimeOffset Renews { get; init; }

    /// <summary>When the lease ends unless it is renewed.</summary>
    public DateTimeOffset Expires { get; init; }

    /// <summary>The DNS servers that the caller should configure in the container.</summary>
    public IReadOnlyList<string> DnsServers { get; init; } = [];

    /// <summary>The DNS search domains that the caller should configure in the container.</summary>
    public IReadOnlyList<string> SearchDomains { get; init; } = [];
}
