namespace IpvlanActors.Domain.Registry;

/// <summary>A command for the cluster's registry.</summary>
public abstract record RegistryCommand
{
    private protected RegistryCommand(Stamp stamp) => Stamp = stamp;

    public Stamp Stamp { get; }
}

/// <summary>Registers the calling host. Sent each time it connects to the registry.</summary>
/// <param name="Incarnation">The host's start count. A value below the recorded one is ignored.</param>
public sealed record RegisterHost(Stamp Stamp, string Name, long Incarnation = 0) : RegistryCommand(Stamp)
{
    /// <inheritdoc cref="HostRegistered.Machine"/>
    public string Machine { get; init; } = "";

    /// <summary>Identifies the host's process.</summary>
    public Guid InstanceId { get; init; }
}

/// <summary>Starts rebuilding the registry's state from the data that the hosts hold.</summary>
/// <param name="Version">The latest cluster state version recorded in the registry's journal.</param>
public sealed record BeginRegistryRecovery(Stamp Stamp, string Reason, long Version) : RegistryCommand(Stamp);

/// <summary>Persists the events computed by recovery, unless the registry's state has changed since.</summary>
/// <param name="Basis">The state that the events were computed from.</param>
public sealed record ApplyRegistryMerge(Stamp Stamp, RegistryState Basis, ImmutableArray<RegistryEvent> Events)
    : RegistryCommand(Stamp);

/// <summary>
/// Restores a removed network under a new ID, with the old ID as an alias. The registry then asks the hosts which of
/// the network's addresses are still in use.
/// </summary>
/// <param name="Version">The current version of the registry's published state.</param>
public sealed record RecoverNetwork(Stamp Stamp, NetworkId Removed, NetworkId Network, long Version)
    : RegistryCommand(Stamp);

/// <summary>
/// Sets the cluster ID and the registry's generation number (term) when the registry starts, based on the values saved
/// in the local host's journal.
/// </summary>
/// <param name="NewId">The ID to use if the cluster has none yet.</param>
public sealed record InitializeCluster(Stamp Stamp, Guid StoredId, long Term, Guid NewId) : RegistryCommand(Stamp);

public sealed record ForgetHost(Stamp Stamp, HostId Id) : RegistryCommand(Stamp);

/// <param name="Holder">See <see cref="AccessRevoked.Holder"/>.</param>
public sealed record RevokeAccess(Stamp Stamp, string Holder) : RegistryCommand(Stamp);

/// <param name="Holder">See <see cref="AccessRevoked.Holder"/>.</param>
public sealed record AllowAccess(Stamp Stamp, string Holder) : RegistryCommand(Stamp);

/// <param name="Network">A new ID, chosen by the caller.</param>
/// <param name="ExcludedPrefixes">
/// The calling host's routes, addresses and name servers, which a default subnet must not overlap.
/// </param>
public sealed record ReserveNetwork(
    Stamp Stamp,
    NetworkId Network,
    NetworkSpec Spec,
    ImmutableArray<Prefix> ExcludedPrefixes
) : RegistryCommand(Stamp)
{
    /// <summary>The calling host's pools for default subnets.</summary>
    public DefaultPools Pools { get; init; } = DefaultPools.Standard;

    /// <summary>
    /// This network and the DHCP networks that the caller has found it cannot share. The request is refused if there is
    /// another. Empty if the caller does not want to share one.
    /// </summary>
    public ImmutableArray<NetworkId> Compared { get; init; } = [];

    /// <inheritdoc cref="ReserveUpdate.Updating"/>
    public IEnumerable<NetworkSpec> Updating { get; init; } = [];
}

/// <summary>Checks a network's next revision against the cluster, and reserves the subnets that it adds.</summary>
public sealed record ReserveUpdate(Stamp Stamp, NetworkId Network, NetworkSpec Spec, bool IsDryRun)
    : RegistryCommand(Stamp)
{
    /// <summary>The definitions that other networks' updates are about to journal.</summary>
    public IEnumerable<NetworkSpec> Updating { get; init; } = [];
}

/// <summary>Records the definition in a network's own journal, once an update has ended or was interrupted.</summary>
public sealed record RedefineNetwork(Stamp Stamp, NetworkId Network, NetworkSpec Spec) : RegistryCommand(Stamp);

/// <summary>Releases a removed network's name and subnets for reuse.</summary>
public sealed record FreeNetworkName(Stamp Stamp, NetworkId Network, long Events) : RegistryCommand(Stamp);

/// <inheritdoc cref="JoinTokenCreated"/>
public sealed record CreateJoinToken(Stamp Stamp, string Hash, TimeSpan Lifetime, string Replaces)
    : RegistryCommand(Stamp);

public sealed record RevokeJoinToken(Stamp Stamp, string TokenId) : RegistryCommand(Stamp);

/// <summary>Checks a join token and reserves a host name for a key.</summary>
public sealed record EnrolHost(Stamp Stamp, string Name, string KeyHash, string TokenHash) : RegistryCommand(Stamp)
{
    /// <inheritdoc cref="HostEnrolled.NewHost"/>
    public HostId? NewHost { get; init; }

    /// <summary>The names of the hosts that are reachable now.</summary>
    public ImmutableArray<string> Reachable { get; init; } = [];

    /// <summary>The last published state, with the hosts and revocations that a recovering registry may lack.</summary>
    public Catalogue Published { get; init; } = Catalogue.Empty;
}

/// <param name="IsRenewal">Whether the name may already have a valid certificate for another key.</param>
public sealed record RecordCredential(CredentialIssued Credential, bool IsRenewal) : RegistryCommand(Credential.Stamp);

/// <summary>Adds and removes policy rules, given in their stored form.</summary>
/// <param name="Prunes">Whether to remove every rule that is not added.</param>
public sealed record ChangePolicy(Stamp Stamp, ValueList<string> Add, ValueList<string> Remove, bool Prunes)
    : RegistryCommand(Stamp)
{
    /// <summary>The claims to add. See <see cref="Policy.RuleClaim"/>.</summary>
    public ValueList<string> Claim { get; init; }

    public ValueList<string> Release { get; init; }
}
