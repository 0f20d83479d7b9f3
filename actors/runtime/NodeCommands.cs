namespace IpvlanActors.Runtime;

/// <summary>A request to a node from any API or service.</summary>
public interface INodeCommand;

/// <summary>A command whose reply is a <typeparamref name="TReply"/> or <see cref="Refused"/>.</summary>
public interface INodeCommand<TReply> : INodeCommand, IRequest<TReply>
    where TReply : notnull;

/// <summary>Creates a network. Replies once it is journaled and its parent link exists on this node.</summary>
public sealed record CreateNetworkCommand(NetworkRequest Request) : INodeCommand<NetworkReply>
{
    /// <summary>The network ID, or null to generate one. Repeating an existing ID and name changes nothing.</summary>
    public NetworkId? Id { get; init; }

    /// <summary>
    /// The idempotency key, valid while the network exists. An identical request with the same key returns the original
    /// result, and a different request is refused.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// The name under which the caller shares an equivalent network if one exists, or null to refuse any overlap. The
    /// reply then names the existing network.
    /// </summary>
    public string? SharedAs { get; init; }
}

/// <summary>Removes a network unless it has endpoints on any host.</summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
public sealed record RemoveNetworkCommand(string Network) : INodeCommand<NetworkReply>;

/// <summary>Restores a removed network.</summary>
/// <param name="Network">Its name, its ID, or a unique prefix of the ID.</param>
public sealed record RecoverNetworkCommand(string Network) : INodeCommand<NetworkReply>;

/// <summary>
/// Creates an endpoint, allocates its addresses and joins it. Replies once the container has its link. Idempotent for
/// the same name and namespace.
/// </summary>
/// <param name="Netns">A path, a name under /run/netns, or <c>pid:N</c>, resolved on the receiving node.</param>
/// <param name="Name">The endpoint name, or null for the first 12 digits of the new ID.</param>
public sealed record JoinEndpointCommand(
    string Network,
    string Netns,
    string? Name,
    string? Ip,
    string? Ip6,
    string Interface
) : INodeCommand<EndpointReply>
{
    /// <summary>
    /// The expected network configuration, and whether to create a missing network. If null, the network must exist and
    /// any configuration is accepted.
    /// </summary>
    public ExpectedNetwork? Expected { get; init; }

    /// <summary>Whether the command fails if an endpoint with this name already exists.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>
    /// All requested addresses, replacing <see cref="Ip"/> and <see cref="Ip6"/>. Each entry is an address, a subnet to
    /// allocate from, or 0.0.0.0/0 or ::/0 for any address of that family.
    /// </summary>
    public ImmutableArray<string>? Addresses { get; init; }

    /// <summary>
    /// Routes in iproute2 syntax (<c>10.0.0.0/8 via 10.1.0.1</c>) that replace the network's routes, or null to keep
    /// them.
    /// </summary>
    public ImmutableArray<string>? Routes { get; init; }

    /// <summary>The ports to publish, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>.</summary>
    public ImmutableArray<string> Publish { get; init; } = [];

    /// <summary>The endpoint's options. The parsed <see cref="Routes"/> are added to them.</summary>
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    /// <summary>The aliases and other names of the container.</summary>
    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>The idempotency key, valid while the endpoint exists. See <see cref="CreateNetworkCommand"/>.</summary>
    public string? Key { get; init; }
}

/// <summary>Deletes an endpoint's link but keeps its addresses.</summary>
public sealed record LeaveEndpointCommand(string Endpoint) : INodeCommand<EndpointReply>;

/// <summary>Removes an endpoint and releases its addresses.</summary>
public sealed record RemoveEndpointCommand(string Endpoint) : INodeCommand<EndpointReply>
{
    /// <summary>The network to search for the endpoint, or null for all networks.</summary>
    public string? Network { get; init; }
}

/// <summary>
/// Checks that an endpoint is joined and fully configured in the kernel, without repairing it. The reply is
/// <see cref="EndpointReply"/>, or a refusal if anything is missing.
/// </summary>
/// <param name="Network">The network to search for the endpoint.</param>
public sealed record CheckEndpointCommand(string Endpoint, string Network) : INodeCommand<EndpointReply>
{
    /// <summary>The expected network configuration, or null to accept any.</summary>
    public ExpectedNetwork? Expected { get; init; }
}

/// <summary>
/// Checks that a container could connect to the network now. The network must be healthy on this host and have free
/// addresses. A missing network passes if it could be created.
/// </summary>
public sealed record CheckNetworkCommand(string Network, ExpectedNetwork? Expected) : INodeCommand<NetworkReply>
{
    /// <summary>
    /// The addresses to check, as in <see cref="JoinEndpointCommand.Addresses"/>, or empty for one per family.
    /// </summary>
    public ImmutableArray<string> Addresses { get; init; } = [];
}

/// <summary>
/// Removes a dead host. Other hosts may claim its blocks after a cooldown. Refused while the host is reachable.
/// </summary>
/// <param name="Host">A name or an ID.</param>
public sealed record ForgetHostCommand(string Host) : INodeCommand<HostReply>;

/// <summary>
/// Releases this node's resources and leaves the cluster until the next start. Refused while the node has endpoints.
/// </summary>
public sealed record LeaveClusterCommand : INodeCommand<HostReply>;

/// <summary>Re-forms the cluster on this node without waiting for the other hosts to be found.</summary>
public sealed record FormClusterCommand : INodeCommand<HostReply>;

/// <summary>Merges this host's cluster into another one.</summary>
/// <param name="Address">A host of the cluster to join, or null to join the cluster already discovered.</param>
public sealed record MergeClusterCommand(string? Address = null, bool IsDryRun = false) : INodeCommand<MergedReply>;

/// <param name="Hosts">Names of the joining hosts. Empty if the clusters were already merged.</param>
public sealed record MergedReply(
    ImmutableArray<string> Imported,
    ImmutableArray<string> Unified,
    ImmutableArray<string> Hosts
);

/// <summary>Moves the registry to this host.</summary>
public sealed record PromoteHostCommand : INodeCommand<PromotedReply>;

/// <param name="WaitingFor">Absent hosts that must return or be removed before the registry accepts changes.</param>
public sealed record PromotedReply(string Host, ImmutableArray<string> WaitingFor);

/// <summary>
/// Revokes or restores a credential holder's access on all hosts. Replies once this node enforces the change. The other
/// hosts follow immediately.
/// </summary>
/// <param name="Holder">A name, or the hexadecimal SHA-256 hash of one certificate or token.</param>
public sealed record ChangeAccessCommand(string Holder, bool IsRevoked) : INodeCommand<AccessReply>;

public sealed record AccessReply(string Holder);

public sealed record HostReply(HostId Host, string Name);

public sealed record NetworkReply(NetworkId Network, string Name)
{
    /// <summary>Likely mistakes in the definition of a new network.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];
}

/// <summary>The current state of an endpoint, or its last state if it was removed.</summary>
public sealed record EndpointReply(EndpointState Endpoint)
{
    /// <summary>The link's MAC address, inherited from its parent, or empty if not known yet.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The link's MTU, or 0 if not known yet.</summary>
    public int Mtu { get; init; }
}
