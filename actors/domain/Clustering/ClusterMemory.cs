using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Clustering;

/// <summary>A host and its last known cluster address. The address is empty if the host was never seen.</summary>
public sealed record KnownMember(HostId Host, string Name, string Address);

/// <summary>
/// The cluster state that a host persists, so that it rejoins after a restart instead of founding a new cluster.
/// </summary>
/// <param name="Id">The permanent cluster ID, or default if the registry runs a release without IDs.</param>
/// <param name="Term">The leadership term, incremented when another host takes over the registry. 0 if unknown.</param>
/// <param name="Members">The hosts, sorted by ID.</param>
public sealed record ClusterMemory(Guid Id, long Term, ImmutableArray<KnownMember> Members)
{
    public static ClusterMemory Empty { get; } = new(default, 0, []);

    /// <summary>
    /// The name and machine ID of the host running the registry in this leadership term. Empty if unknown.
    /// </summary>
    public string RegistryMachine { get; init; } = "";

    /// <summary>
    /// Records the registry's leadership term and the machine that runs it. An older term is ignored. A newer term
    /// always overwrites the machine, even with an empty value.
    /// </summary>
    public ClusterMemory AdvanceToTerm(long term, string registryMachine = "") =>
        term > Term || (term == Term && registryMachine.Length > 0)
            ? this with
            {
                Term = term,
                RegistryMachine = registryMachine,
            }
            : this;

    /// <param name="hosts">The registered hosts.</param>
    /// <param name="currentAddresses">Current member addresses. Other hosts keep their previous address.</param>
    public ImmutableArray<KnownMember> MergeMembers(
        IEnumerable<KeyValuePair<HostId, KnownHost>> hosts,
        IReadOnlyDictionary<HostId, string> currentAddresses
    ) =>
        [
            .. hosts
                .OrderBy(h => h.Key)
                .Select(h => new KnownMember(
                    h.Key,
                    h.Value.Name,
                    currentAddresses.GetValueOrDefault(h.Key) ?? GetAddress(h.Key)
                )),
        ];

    public bool Equals(ClusterMemory? other) =>
        other is not null
        && (Id, Term, RegistryMachine) == (other.Id, other.Term, other.RegistryMachine)
        && Members.SequenceEqual(other.Members);

    public override int GetHashCode() => HashCode.Combine(Id, Term, Members.Length);

    private string GetAddress(HostId host) => Members.FirstOrDefault(m => m.Host == host)?.Address ?? "";
}
