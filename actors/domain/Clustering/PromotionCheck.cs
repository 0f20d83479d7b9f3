namespace IpvlanActors.Domain.Clustering;

/// <summary>Decides whether the registry can be moved to this host.</summary>
public sealed record PromotionCheck
{
    /// <summary>Whether this host knows the cluster's hosts. A new registry must collect state from each.</summary>
    public bool KnowsCluster { get; init; }

    /// <summary>The registry's journal is in PostgreSQL.</summary>
    public bool IsShared { get; init; }

    /// <summary>This host is configured to run the registry and has reached its database.</summary>
    public bool HasDatabase { get; init; }

    /// <summary>The registry is running on a reachable host.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>Names of hosts that are unreachable or not currently joined to the cluster.</summary>
    public ImmutableArray<string> Missing { get; init; } = [];

    /// <summary>Returns the reason to refuse the promotion, or null if it may proceed.</summary>
    public Refusal? Evaluate() =>
        this switch
        {
            { KnowsCluster: false } => Refuse(
                RefusalCodes.NotReady,
                "this host has not received the cluster's host list yet. Promote a host that has been a member."
            ),
            { IsShared: true, HasDatabase: false } => Refuse(
                RefusalCodes.ConfigurationInvalid,
                "its journal is in PostgreSQL, and this host has no connection to that database. Promote a host "
                    + "that has ipvland.cluster.registry = true and a working ipvland.registry.connection-string."
            ),
            { IsShared: true, IsPlanned: false } => Refuse(
                RefusalCodes.RegistryUnreachable,
                "it is not running, and with PostgreSQL it fails over automatically. Retry once it runs. If most "
                    + "hosts are permanently lost, run 'ipvlanctl cluster form' first."
            ),
            { IsShared: false, IsPlanned: true, Missing.IsEmpty: false } => Refuse(
                RefusalCodes.HostUnreachable,
                "the registry could not allocate addresses after the move, because these hosts are unreachable: "
                    + $"{string.Join(", ", Missing)}. Start each one, or run 'ipvlanctl cluster forget HOST' if it is "
                    + "permanently lost, then retry."
            ),
            _ => null,
        };

    private static Refusal Refuse(string code, string cause) => new(code, $"cannot move the registry here: {cause}");
}

/// <summary>An operator's decision to run the registry on a host, overriding the configuration files.</summary>
/// <param name="Term">The registry's new generation number. It exceeds every generation known to the host.</param>
public sealed record Promotion(HostId Host, long Term)
{
    /// <summary>
    /// Returns whether this registry move overrides another. The host ID breaks ties, so that all hosts agree.
    /// </summary>
    /// <param name="other">Null for a registry that was placed by configuration.</param>
    public bool Supersedes(Promotion? other) =>
        other is null || Term > other.Term || (Term == other.Term && Host.CompareTo(other.Host) < 0);
}
