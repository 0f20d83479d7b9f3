using System.Text.Json.Serialization;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Clustering;

/// <summary>A host and its last known cluster address. The address is empty if the host was never seen.</summary>
public sealed record KnownMember(HostId Host, string Name, string Address)
{
    /// <summary>The major version of ipvland with which this host last saw it, or 0 if that is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int MajorVersion { get; init; }
}

/// <summary>
/// The cluster state that a host persists, so that it rejoins after a restart instead of founding a new cluster.
/// </summary>
/// <param name="Id">The permanent cluster ID, or default if the registry runs a release without IDs.</param>
/// <param name="Term">The leadership term, incremented when another host takes over the registry. 0 if unknown.</param>
/// <param name="Members">The hosts, sorted by ID.</param>
public sealed record ClusterMemory(Guid Id, long Term, ValueList<KnownMember> Members)
{
    public static ClusterMemory Empty { get; } = new(default, 0, []);

    /// <summary>The hosts that replicate the registry in this term, sorted. Empty if it is not replicated.</summary>
    public ValueList<HostId> Voters { get; init; }

    /// <summary>
    /// Records the registry's term and its voters. An older term is ignored. A newer term always replaces the voters,
    /// even with none.
    /// </summary>
    public ClusterMemory AdvanceToTerm(long term, ImmutableArray<HostId> voters) =>
        term > Term || (term == Term && !voters.IsEmpty) ? this with { Term = term, Voters = voters } : this;

    /// <param name="hosts">The registered hosts.</param>
    /// <param name="currentAddresses">Current member addresses. Other hosts keep their previous address.</param>
    /// <param name="currentVersions">Current members' major versions. Other hosts keep their previous one.</param>
    public ImmutableArray<KnownMember> MergeMembers(
        IEnumerable<KeyValuePair<HostId, KnownHost>> hosts,
        IReadOnlyDictionary<HostId, string> currentAddresses,
        IReadOnlyDictionary<HostId, int> currentVersions
    ) =>
        [
            .. hosts
                .OrderBy(h => h.Key)
                .Select(h => new KnownMember(
                    h.Key,
                    h.Value.Name,
                    currentAddresses.GetValueOrDefault(h.Key) ?? Find(h.Key)?.Address ?? ""
                )
                {
                    MajorVersion = currentVersions.TryGetValue(h.Key, out var major)
                        ? major
                        : Find(h.Key)?.MajorVersion ?? 0,
                }),
        ];

    private KnownMember? Find(HostId host) => Members.FirstOrDefault(m => m.Host == host);
}
