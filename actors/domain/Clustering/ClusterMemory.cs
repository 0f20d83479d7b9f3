using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Clustering;

/// <summary>
/// A host of the cluster, and where it was when it was last a member; an empty address: nobody has seen it.
/// </summary>
public sealed record KnownMember(HostId Host, string Name, string Address);

/// <summary>
/// What a host remembers of its cluster, so that after any restart it looks for that one and founds no other.
/// </summary>
/// <param name="Id">Of the cluster for ever; default: its registry is of a version that gave it none.</param>
/// <param name="Term">Of the registry: each host that takes it over counts on. 0: not told.</param>
/// <param name="Members">By their ids.</param>
public sealed record ClusterMemory(Guid Id, long Term, ImmutableArray<KnownMember> Members)
{
    public static ClusterMemory Empty { get; } = new(default, 0, []);

    /// <summary>The host name and machine ID of the registry's host in this term. Empty if unknown.</summary>
    public string RegistryMachine { get; init; } = "";

    /// <summary>Advances to a term. An earlier term's registry machine is never carried over.</summary>
    public ClusterMemory InTerm(long term, string registryMachine = "") =>
        term > Term || (term == Term && registryMachine.Length > 0)
            ? this with
            {
                Term = term,
                RegistryMachine = registryMachine,
            }
            : this;

    /// <param name="hosts">Those that the registry knows.</param>
    /// <param name="seen">Where they are members now; of others the address stays as it was.</param>
    public ImmutableArray<KnownMember> With(
        IEnumerable<KeyValuePair<HostId, KnownHost>> hosts,
        IReadOnlyDictionary<HostId, string> seen
    ) =>
        [
            .. hosts
                .OrderBy(h => h.Key)
                .Select(h => new KnownMember(h.Key, h.Value.Name, seen.GetValueOrDefault(h.Key) ?? AddressOf(h.Key))),
        ];

    public bool Equals(ClusterMemory? other) =>
        other is not null
        && (Id, Term, RegistryMachine) == (other.Id, other.Term, other.RegistryMachine)
        && Members.SequenceEqual(other.Members);

    public override int GetHashCode() => HashCode.Combine(Id, Term, Members.Length);

    private string AddressOf(HostId host) => Members.FirstOrDefault(m => m.Host == host)?.Address ?? "";
}
