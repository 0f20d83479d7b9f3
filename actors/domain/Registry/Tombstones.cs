using System.Text.Json.Serialization;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Registry;

/// <summary>A recorded removal. Recovery deletes an item only if it finds a tombstone for it.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(RemovedNetwork), "removed-network")]
[JsonDerivedType(typeof(ReplacedNetwork), "replaced-network")]
[JsonDerivedType(typeof(RemovedHost), "removed-host")]
[JsonDerivedType(typeof(LiftedRevocation), "lifted-revocation")]
[JsonDerivedType(typeof(MergedCluster), "merged-cluster")]
public abstract record Tombstone;

public sealed record RemovedNetwork(NetworkId Network, string Name, DateTimeOffset At) : Tombstone
{
    /// <summary>The removed network's definition, kept so that it can be restored, or null if unknown.</summary>
    public NetworkSpec? Spec { get; init; }

    /// <summary>Returns the name by which users knew the network.</summary>
    public string GetDisplayName() =>
        Spec is not null && DockerOrigin.IsGenerated(Name) ? DockerOrigin.GetLastName(Spec) ?? Name : Name;

    public bool IsNamed(string text) => text == Name || text == GetDisplayName();

    public static RemovedNetwork Create(NetworkId network, NetworkSpec spec, DateTimeOffset at) =>
        new(network, spec.Name, at) { Spec = spec };
}

/// <summary>Records that a network has a new ID after a merge or a restore. Its old ID becomes an alias.</summary>
public sealed record ReplacedNetwork(NetworkId Network, NetworkId By) : Tombstone;

/// <param name="Count">How many times the host has been removed. A host that has left can register again.</param>
public sealed record RemovedHost(HostId Host, long Count) : Tombstone
{
    /// <summary>The host did not leave, but was forgotten or replaced. Its ID is never admitted again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRetired { get; init; }
}

/// <param name="RevokedAt">
/// When the certificate or token was revoked. Only that revocation is lifted, not a later one.
/// </param>
public sealed record LiftedRevocation(string Holder, DateTimeOffset RevokedAt) : Tombstone;

/// <summary>Records another cluster that was merged into this one. Its remaining hosts join automatically.</summary>
public sealed record MergedCluster(Guid Cluster) : Tombstone;

/// <summary>An indexed set of tombstones.</summary>
public sealed record Tombstones
{
    public static Tombstones Empty { get; } = new();

    public ImmutableHashSet<Tombstone> All { get; private init; } = [];

    public ImmutableDictionary<NetworkId, RemovedNetwork> Networks { get; private init; } = [];

    public ImmutableDictionary<NetworkId, NetworkId> Aliases { get; private init; } = [];

    public ImmutableDictionary<HostId, long> HostRemovals { get; private init; } = [];

    /// <summary>Removed networks that do not continue under another ID.</summary>
    public IEnumerable<RemovedNetwork> Recoverable => Networks.Values.Where(n => !Aliases.ContainsKey(n.Network));

    public static Tombstones Create(IEnumerable<Tombstone> all) =>
        all.Aggregate(Empty, (set, tombstone) => set.With(tombstone));

    /// <summary>Follows aliases to the ID under which the registry stores the network.</summary>
    public NetworkId Resolve(NetworkId network)
    {
        while (Aliases.TryGetValue(network, out var replacement))
            network = replacement;
        return network;
    }

    public bool IsRemoved(NetworkId network) => Networks.ContainsKey(Resolve(network));

    public bool IsRetired(HostId host) =>
        HostRemovals.TryGetValue(host, out var count)
        && All.Contains(new RemovedHost(host, count) { IsRetired = true });

    /// <summary>Adds a tombstone, unless it is redundant or would create an alias cycle.</summary>
    public Tombstones With(Tombstone tombstone) =>
        tombstone switch
        {
            RemovedNetwork t when Networks.ContainsKey(t.Network) => this,
            RemovedNetwork t => this with { All = All.Add(t), Networks = Networks.Add(t.Network, t) },
            ReplacedNetwork t when Aliases.ContainsKey(t.Network) || Resolve(t.By) == t.Network => this,
            ReplacedNetwork t => this with { All = All.Add(t), Aliases = Aliases.Add(t.Network, t.By) },
            RemovedHost t when t.Count < HostRemovals.GetValueOrDefault(t.Host) => this,
            RemovedHost t
                when t.Count == HostRemovals.GetValueOrDefault(t.Host) && (!t.IsRetired || IsRetired(t.Host)) => this,
            RemovedHost t => this with
            {
                All = All.Remove(
                        t with
                        {
                            Count = HostRemovals.GetValueOrDefault(t.Host),
                            IsRetired = IsRetired(t.Host),
                        }
                    )
                    .Add(t),
                HostRemovals = HostRemovals.SetItem(t.Host, t.Count),
            },
            _ => All.Contains(tombstone) ? this : this with { All = All.Add(tombstone) },
        };

    public Tombstones Without(Tombstone tombstone) =>
        tombstone switch
        {
            _ when !All.Contains(tombstone) => this,
            RemovedNetwork t => this with { All = All.Remove(t), Networks = Networks.Remove(t.Network) },
            ReplacedNetwork t => this with { All = All.Remove(t), Aliases = Aliases.Remove(t.Network) },
            RemovedHost t => this with { All = All.Remove(t), HostRemovals = HostRemovals.Remove(t.Host) },
            _ => this with { All = All.Remove(tombstone) },
        };

    public bool Equals(Tombstones? other) => other is not null && All.SetEquals(other.All);

    public override int GetHashCode() => All.Count;
}
