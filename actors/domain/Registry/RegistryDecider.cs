using System.Diagnostics;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Registry;

/// <summary>
/// Tracks hosts, allocates default subnets, and enforces unique names, disjoint subnets and one mode per parent.
/// </summary>
public sealed class RegistryDecider : IDecider<RegistryCommand, RegistryEvent, RegistryState>
{
    private RegistryDecider() { }

    public static RegistryState Initial { get; } = new(SortedMap<HostId, KnownHost>.Empty, 0);

    public static Decision<RegistryEvent> Decide(RegistryCommand command, RegistryState state) =>
        command switch
        {
            RegisterHost c
                when state.Hosts.GetValueOrDefault(c.Stamp.Host) is { } known
                    && known.Name == c.Name
                    && known.Incarnation >= c.Incarnation
                    && (c.Machine.Length == 0 || state.Machines.GetValueOrDefault(c.Stamp.Host) == c.Machine) =>
                Accept(),
            RegisterHost c => Accept(CreateRegisteredEvent(c, state)),

            BeginRegistryRecovery when state.IsInRecovery => Accept(),
            BeginRegistryRecovery c => Accept(new RegistryDoubted(c.Stamp, c.Reason, c.Version)),
            ApplyRegistryMerge c when ReferenceEquals(c.Basis, state) => Accept([.. c.Events]),
            ApplyRegistryMerge => Refuse(RefusalCodes.NotReady, "the registry changed during recovery."),
            RecoverNetwork c when state.Networks.ContainsKey(state.Tombstones.Resolve(c.Removed)) => Accept(),
            RecoverNetwork c => Recover(c, state),

            InitializeCluster c when state.IsCurrentFor(c.StoredId, c.Term) => Accept(),
            InitializeCluster c => Accept(
                new ClusterFounded(c.Stamp, c.StoredId == default ? c.NewId : c.StoredId, c.Term + 1)
            ),

            ForgetHost c when state.Hosts.ContainsKey(c.Id) => Accept(new HostForgotten(c.Stamp, c.Id)),
            ForgetHost => Accept(),

            RevokeAccess c => AccessRules.Decide(c, state),
            AllowAccess c => AccessRules.Decide(c, state),
            RecordCredential c => CredentialRules.Decide(c, state),
            ChangePolicy c => PolicyRules.Decide(c, state),

            CreateJoinToken c => EnrolmentRules.Decide(c, state.Enrolment),
            RevokeJoinToken c => EnrolmentRules.Decide(c, state.Enrolment),
            EnrolHost c => EnrolmentRules.Decide(c, state),

            ReserveNetwork c when state.Networks.ContainsKey(c.Network) => Accept(),
            ReserveNetwork c when state.RemovedNetworks.Contains(c.Network) => Refuse(
                RefusalCodes.NetworkUnknown,
                $"network {c.Network} has been removed. Restore it with 'ipvlanctl network recover', or create "
                    + "it with a new ID."
            ),
            ReserveNetwork c => Reserve(c, state),

            ReserveUpdate c => RegistryUpdateRules.Reserve(c, state),
            RedefineNetwork c => RegistryUpdateRules.Redefine(c, state),

            FreeNetworkName c when state.Networks.ContainsKey(c.Network) => Accept(
                new NetworkNameFreed(c.Stamp, c.Network, c.Events)
            ),
            FreeNetworkName => Accept(),

            _ => throw new UnreachableException($"Unhandled command {command.GetType().Name}."),
        };

    public static RegistryState Evolve(RegistryState state, RegistryEvent @event) =>
        Apply(@event.Stamp.RequestId == 0 ? state : state with { Requests = state.Requests.With(@event) }, @event);

    private static RegistryState Apply(RegistryState state, RegistryEvent @event) =>
        @event switch
        {
            HostRegistered e => state with
            {
                Hosts = state.Hosts.SetItem(
                    e.Id,
                    new(e.Name, e.Incarnation)
                    {
                        Machine = e.Machine.Length > 0 ? e.Machine : state.Machines.GetValueOrDefault(e.Id, ""),
                    }
                ),
                Machines = e.Machine.Length > 0 ? state.Machines.SetItem(e.Id, e.Machine) : state.Machines,
                Instances = state.Instances.SetItem(
                    e.Id,
                    state.Instances.GetValueOrDefault(e.Id).OnRegistered(e.InstanceId)
                ),
                Forgotten = state.Forgotten.Remove(e.Id),
            },
            RegistryDoubted e => state with
            {
                Enrolment = EnrolmentState.Empty,
                Adopted = Math.Max(state.Adopted ?? 0, e.Version),
            },
            TestimonyAdopted e => state with { Adopted = Math.Max(state.Adopted ?? 0, e.Version) },
            RegistryTrusted e => state with { Adopted = null, RetiredEvents = state.RetiredEvents + e.Lost },
            ClusterFounded e => state with { Cluster = e.Id, Term = e.Term, Enrolment = EnrolmentState.Empty },
            HostForgotten e => state.With(
                new RemovedHost(e.Id, state.Tombstones.HostRemovals.GetValueOrDefault(e.Id) + 1)
                {
                    IsRetired = e.Id != e.Stamp.Host,
                }
            ) with
            {
                Hosts = state.Hosts.Remove(e.Id),
                Machines = state.Machines.Remove(e.Id),
                Instances = state.Instances.Remove(e.Id),
                Forgotten = state.Forgotten.Add(e.Id),
                Enrolment = state.Enrolment.With(e, state.Hosts),
            },
            AccessRevoked e => state with { Revoked = state.Revoked.SetItem(e.Holder, e.Stamp) },
            AccessAllowed e when state.Revoked.TryGetValue(e.Holder, out var since) => state.With(
                new LiftedRevocation(e.Holder, since.At)
            ) with
            {
                Revoked = state.Revoked.Remove(e.Holder),
            },
            CredentialIssued e => state with { Credentials = CredentialRules.Add(state.Credentials, e) },
            PolicyChanged e => state with { Policy = PolicyRules.Apply(state.Policy, e) },
            JoinTokenCreated e => state with { Enrolment = state.Enrolment.With(e) },
            JoinTokenRevoked e => state with { Enrolment = state.Enrolment.WithoutToken(e.TokenId) },
            HostEnrolled e => state with { Enrolment = state.Enrolment.With(e) },
            NetworkNameReserved e => state.With(e.Network, e.Spec),
            NetworkRedefined e => state.With(e.Network, e.Spec),
            NetworkNameFreed e => ApplyNameFreed(state, e),
            TombstoneRecorded e => state.With(e.Tombstone),
            VersionsSkipped e => state with { RetiredEvents = state.RetiredEvents + e.Count },
            ConflictsChanged e => state with { Conflicts = e.Conflicts },
            RegistryBaseline e => e.State,
            _ => state,
        };

    /// <summary>
    /// Frees a network's name and records its removal. If the network has no events, it was never created, so no
    /// removal is recorded.
    /// </summary>
    private static RegistryState ApplyNameFreed(RegistryState state, NetworkNameFreed e)
    {
        if (e.Events > 0 && state.Networks.TryGetValue(e.Network, out var spec))
            state = state.With(RemovedNetwork.Create(e.Network, spec, e.Stamp.At));
        return state.Without(e.Network) with { RetiredEvents = state.RetiredEvents + e.Events };
    }

    private static Decision<RegistryEvent> Recover(RecoverNetwork c, RegistryState state)
    {
        var removed = state.Tombstones.Resolve(c.Removed);
        if (state.Tombstones.Networks.GetValueOrDefault(removed)?.Spec is not { } spec)
        {
            return Refuse(
                RefusalCodes.NetworkUnknown,
                $"the registry's journal has no definition of a removed network {c.Removed.Short}. "
                    + "Create it again with 'ipvlanctl network create'."
            );
        }

        var reserved = Reserve(new(c.Stamp, c.Network, spec, []), state);
        return reserved is Decision<RegistryEvent>.Accepted accepted
            ? Accept([
                RegistryDoubted.ForNetwork(c.Stamp, spec.Name, c.Version),
                new TombstoneRecorded(c.Stamp, new ReplacedNetwork(removed, c.Network)),
                .. accepted.Events,
            ])
            : reserved;
    }

    private static HostRegistered CreateRegisteredEvent(RegisterHost c, RegistryState state)
    {
        var (host, recorded) = (c.Stamp.Host, state.GetIncarnation(c.Stamp.Host));
        return new(c.Stamp, host, c.Name, Math.Max(c.Incarnation, recorded))
        {
            InstanceId = c.Incarnation > recorded ? c.InstanceId : state.Instances.GetValueOrDefault(host).Current,
            Machine = c.Machine,
            FollowsUpdates = true,
            CanVote = true,
        };
    }

    private static Decision<RegistryEvent> Reserve(ReserveNetwork command, RegistryState state)
    {
        var spec = command.Spec;
        if (state.FindByName(spec.Name) is { } existing)
        {
            return Refuse(
                RefusalCodes.NetworkExists,
                $"network with name {spec.Name} already exists (id {existing.Short}). Use a different name, or remove "
                    + "that network first."
            );
        }

        if (
            !command.Compared.IsEmpty
            && state.Networks.Any(n =>
                NetworkEquivalence.IsIdentifiedByParent(n.Value) && !command.Compared.Contains(n.Key)
            )
        )
        {
            return Refuse(RefusalCodes.NetworkDiffers, "another DHCP network has just been created. Retry.");
        }

        if (FindSubnetOverlap(spec, state) is { } overlap)
            return Refuse(RefusalCodes.SubnetTaken, overlap);
        if (
            state.Conflicts.FirstOrDefault(c =>
                c.Kind == ConflictKind.Network && spec.Subnets.Any(s => c.Prefixes.Any(s.Prefix.Overlaps))
            ) is
            { } conflict
        )
        {
            return Refuse(RefusalCodes.SubnetTaken, conflict.ToRefusal().Text);
        }

        if (state.FindParentConflict(command.Network, spec) is { } other)
            return Refuse(RefusalCodes.ParentInUse, ParentUsageIndex.FormatConflict(spec, spec.Parents.Name, other));
        if (ServiceAddressOption.CheckUnique(spec, null, state.Networks.Values.Concat(command.Updating)) is { } shared)
            return Refuse(shared.Code, shared.Text);
        if (!spec.WantsDefaultSubnet)
            return Accept(new NetworkNameReserved(command.Stamp, command.Network, spec));

        ImmutableArray<Prefix> taken =
        [
            .. spec.Subnets.Select(s => s.Prefix),
            .. command.ExcludedPrefixes,
            .. state.Conflicts.SelectMany(c => c.Prefixes),
        ];
        return
            command.Pools.FindFirstFree(IpFamily.V4, taken, pool => state.FindOverlappingSubnet(pool) is not null)
                is { } pool
            ? Accept(new NetworkNameReserved(command.Stamp, command.Network, spec.WithDefaultSubnet(pool)))
            : Refuse(RefusalCodes.PoolsExhausted, command.Pools.FormatExhaustedError(IpFamily.V4));
    }

    private static string? FindSubnetOverlap(NetworkSpec spec, RegistryState state)
    {
        foreach (var subnet in spec.Subnets)
        {
            if (state.FindOverlappingSubnet(subnet.Prefix) is { } taken)
            {
                return $"subnet {subnet.Prefix} overlaps {taken.Subnet} of network {taken.Network.Name}. Addresses "
                    + "must be unique in the cluster. Use a different subnet, or remove that network first. To use the "
                    + $"existing network from Docker or Podman, add '-o network={taken.Network.Name}'.";
            }
        }

        return null;
    }

    private static Decision<RegistryEvent> Accept(params ReadOnlySpan<RegistryEvent> events) => Outcome.Accept(events);

    private static Decision<RegistryEvent> Refuse(string code, string text) =>
        Outcome.Refuse<RegistryEvent>(code, text);
}
