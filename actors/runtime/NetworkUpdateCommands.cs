namespace IpvlanActors.Runtime;

/// <summary>
/// Changes a network in place. Replies once the registry has journaled the change and this host has applied it. The
/// other hosts follow, including those that are down.
/// </summary>
/// <param name="Network">A name, an ID or a unique ID prefix.</param>
public sealed record UpdateNetworkCommand(string Network, NetworkChange Change) : INodeCommand<NetworkUpdatedReply>
{
    /// <summary>Whether to run every check, including those on other hosts, without changing anything.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>The revision that the network must have, or null for any.</summary>
    public long? ExpectedRevision { get; init; }
}

/// <param name="Changes">The differences. Empty if the network already matched.</param>
public sealed record NetworkUpdatedReply(NetworkId Network, string Name, ImmutableArray<SpecChange> Changes)
{
    /// <summary>The network's revision afterwards.</summary>
    public long Revision { get; init; }

    public ImmutableArray<string> Warnings { get; init; } = [];
}

/// <summary>Asks every host for its state of a network.</summary>
public sealed record ListNetworkHostsCommand(string Network) : INodeCommand<NetworkHostsReply>;

public sealed record NetworkHostsReply(ImmutableArray<NetworkOnHost> Hosts, ImmutableArray<string> Warnings);

/// <param name="State"><c>ready</c>, <c>degraded</c>, <c>attaching</c>, or <c>unknown</c> without a reply.</param>
/// <param name="Reason">Why the state is degraded or unknown, otherwise empty.</param>
public sealed record NetworkOnHost(
    string Host,
    string State,
    string Reason,
    string Parent,
    int? Endpoints,
    long? Revision
);
