namespace IpvlanActors.Runtime.Watching;

/// <summary>The kinds of listed items. The numeric values must never change.</summary>
public enum StateItemKind : byte
{
    /// <summary>The queried node. There is exactly one item of this kind.</summary>
    Node = 1,

    Host = 2,
    Network = 3,
    Block = 4,
    Endpoint = 5,
    Route = 6,
}

/// <summary>An item in a node's lists and watch replies. Users and services receive the same data.</summary>
public abstract record StateItem
{
    private protected StateItem(StateItemKind kind, string key) => (Kind, Key) = (kind, key);

    public StateItemKind Kind { get; }

    /// <summary>A key that is unique within the kind and stable for the item's lifetime.</summary>
    public string Key { get; }

    public virtual NetworkId? RelatedNetwork => null;

    public virtual EndpointId? RelatedEndpoint => null;
}

/// <param name="State"><c>ready</c>, <c>degraded</c>, or <c>fenced</c> (allocates no new addresses).</param>
/// <param name="Problems">One message per problem, including the fix.</param>
public sealed record NodeStateItem(
    string Name,
    HostId Id,
    long Incarnation,
    string State,
    ImmutableArray<string> Problems
) : StateItem(StateItemKind.Node, "")
{
    public ImmutableArray<HealthCondition> Conditions { get; init; } = [];

    public bool Equals(NodeStateItem? other) =>
        other is not null
        && (Name, Id, Incarnation, State) == (other.Name, other.Id, other.Incarnation, other.State)
        && Problems.SequenceEqual(other.Problems)
        && Conditions.SequenceEqual(other.Conditions);

    public override int GetHashCode() => State.GetHashCode(StringComparison.Ordinal);
}

/// <summary>A cluster member, or a registered host that is not currently a member.</summary>
/// <param name="Address">The member's address, or empty for a non-member.</param>
/// <param name="Status">
/// The Akka member status, such as <c>Joining</c> or <c>Up</c>, or <c>gone</c> for a non-member.
/// </param>
/// <param name="Registry">Whether the host may run the registry.</param>
/// <param name="Routes">The number of routes that it advertises.</param>
/// <param name="CopyOf">
/// If the host runs on a copied data directory, the address of the member that takes precedence; otherwise empty.
/// </param>
public sealed record HostStateItem(
    string Name,
    HostId? Id,
    string Address,
    string Status,
    bool Reachable,
    bool Registry,
    int Blocks,
    int Routes,
    string CopyOf
) : StateItem(StateItemKind.Host, Address.Length > 0 ? Address : $"{Id}")
{
    /// <summary>
    /// The state of the host's routes: <c>live</c>, <c>suspect</c>, <c>stale</c> or <c>withdrawn</c>. Empty for the
    /// local host.
    /// </summary>
    public string State { get; init; } = "";

    /// <summary>Why the host's state is not <c>live</c>; empty otherwise.</summary>
    public string Reason { get; init; } = "";
}

/// <param name="Mode"><c>l2</c>, <c>l3</c> or <c>l3s</c>.</param>
/// <param name="Parent">The parent interface on this host.</param>
/// <param name="Endpoints">The number of the network's endpoints on this host.</param>
/// <param name="State"><c>ready</c>, <c>degraded</c> or <c>attaching</c> on this host.</param>
/// <param name="Reason">Why the network is degraded; empty otherwise.</param>
public sealed record NetworkStateItem(
    NetworkId Id,
    string Name,
    string Mode,
    string Parent,
    ImmutableArray<Prefix> Subnets,
    int Endpoints,
    string State,
    string Reason
) : StateItem(StateItemKind.Network, Id.Value)
{
    /// <summary>
    /// The kind of parent link: <c>given</c> (an existing host interface), <c>vlan</c>, <c>dummy</c> or
    /// <c>container</c> (an interface inside the container).
    /// </summary>
    public string ParentKind { get; init; } = "";

    /// <inheritdoc cref="NetworkNames.GetDisplayName"/>
    public string DisplayName { get; init; } = Name;

    public ImmutableSortedDictionary<string, string> Labels { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    public override NetworkId? RelatedNetwork => Id;

    public bool Equals(NetworkStateItem? other) =>
        other is not null
        && (Id, Name, Mode, Parent, ParentKind, Endpoints, State, Reason)
            == (
                other.Id,
                other.Name,
                other.Mode,
                other.Parent,
                other.ParentKind,
                other.Endpoints,
                other.State,
                other.Reason
            )
        && DisplayName == other.DisplayName
        && Labels.SequenceEqual(other.Labels)
        && Subnets.SequenceEqual(other.Subnets);

    public override int GetHashCode() => Id.GetHashCode();
}

/// <summary>A part of a subnet from which one host allocates addresses, or a single borrowed address.</summary>
/// <param name="Used">The number of addresses in use, if this host is the owner.</param>
public sealed record BlockStateItem(
    NetworkId Network,
    string NetworkName,
    Prefix Block,
    HostId Host,
    string HostName,
    long Epoch,
    int? Used
) : StateItem(StateItemKind.Block, $"{Network}/{Block}")
{
    public override NetworkId? RelatedNetwork => Network;
}

/// <summary>An endpoint on the queried host.</summary>
public sealed record EndpointStateItem(EndpointState State, string NetworkName)
    : StateItem(StateItemKind.Endpoint, State.Endpoint.Value)
{
    /// <summary>Why the link of a connected container is missing or unusable; otherwise empty.</summary>
    public string Problem { get; init; } = "";

    /// <summary>The changes that were made to the link inside its container; otherwise empty.</summary>
    public string Differences { get; init; } = "";

    /// <summary><c>created</c>, <c>joined</c>, <c>degraded</c>, <c>left</c> or <c>failed</c>.</summary>
    public string DisplayState => Problem.Length > 0 ? "degraded" : StateItems.FormatEnum(State.Stage);

    public string DisplayName => State.Names.GetDisplayName(State.Name);

    /// <summary>Docker's name for a network with a generated name, if known, and otherwise its own name.</summary>
    public string NetworkDisplayName =>
        NetworkNames.IsGenerated(NetworkName) && State.Names is { Runtime: EndpointNames.Docker, Network.Length: > 0 }
            ? State.Names.Network
            : NetworkName;

    public string Reason => Problem.Length > 0 ? Problem : State.Reason;

    public override NetworkId? RelatedNetwork => State.Network;

    public override EndpointId? RelatedEndpoint => State.Endpoint;
}

/// <param name="Host">The ID of the host that owns the prefix.</param>
/// <param name="NextHop">The next hop, or empty if unknown.</param>
/// <param name="State">
/// <c>own</c>, <c>accepted</c>, <c>suspect</c> (host unreachable), <c>stale</c> (host not a member or long
/// unreachable), <c>withdrawn</c> (next hop dead), <c>routed</c> (reached through a router) or <c>rejected</c>.
/// </param>
/// <param name="Kernel">
/// The route's state in the kernel: <c>installed</c>, <c>missing</c>, <c>conflict</c>, <c>overruled</c> (another route
/// takes precedence) or <c>-</c> (not applicable).
/// </param>
/// <param name="Reason">Why the route was rejected, or what it conflicts with; otherwise empty.</param>
public sealed record RouteStateItem(
    Prefix Prefix,
    NetworkId Network,
    string NetworkName,
    HostId Host,
    string HostName,
    string NextHop,
    string Device,
    string State,
    string Kernel,
    string Reason
) : StateItem(StateItemKind.Route, $"{Host}/{Network}/{Prefix}")
{
    /// <summary>
    /// The forwarding path: <c>native</c> (same segment), <c>tunnel</c>, <c>router</c> (for example, a route learned
    /// through BGP), or <c>-</c> for an unusable or local route.
    /// </summary>
    public string Path { get; init; } = "-";

    public override NetworkId? RelatedNetwork => Network;
}
