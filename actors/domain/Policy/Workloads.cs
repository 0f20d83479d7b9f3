using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>The Kubernetes objects on which NetworkPolicies depend.</summary>
/// <param name="Network">The name of the pod network, or empty if NetworkPolicies are not enforced.</param>
public sealed record Workloads(string Network)
{
    public static Workloads None { get; } = new("");

    /// <summary>A Kubernetes node that does not enforce NetworkPolicies, but may have done so earlier.</summary>
    public static Workloads Ignored { get; } = new("") { IsIgnored = true };

    public bool IsIgnored { get; private init; }

    /// <summary>Whether some objects have not been read yet. Without policies, any pod may then be isolated.</summary>
    public bool IsLoading { get; init; }

    public ImmutableArray<PodPolicy> Policies { get; init; } = [];

    /// <summary>The pods by <c>NAMESPACE/NAME</c>.</summary>
    public SortedMap<ObjectKey, PodInfo> Pods { get; init; } = SortedMap<ObjectKey, PodInfo>.Empty;

    /// <summary>The labels of each namespace.</summary>
    public SortedMap<ObjectKey, ImmutableDictionary<string, string>> Namespaces { get; init; } =
        SortedMap<ObjectKey, ImmutableDictionary<string, string>>.Empty;

    public bool IsActive => IsLoading || !Policies.IsEmpty;

    /// <summary>
    /// Returns the pod of an endpoint, or null if it is unknown. A name alone may belong to an earlier or later pod, so
    /// the UID must match. An endpoint without a recorded UID must have an address that the pod's status lists.
    /// </summary>
    public PodInfo? FindPod(DirectoryEntry endpoint) =>
        Pods.GetValueOrDefault(endpoint.Names.QualifiedPod) is { } pod
        && (
            endpoint.Names.PodUid is { } uid
                ? uid == pod.Uid
                : endpoint.AllAddresses.Any(a => pod.Addresses.Contains(a.Address))
        )
            ? pod
            : null;
}

/// <summary>The <c>NAMESPACE/NAME</c> of a Kubernetes object, or its name if it has no namespace.</summary>
public readonly record struct ObjectKey(string Text) : IComparable<ObjectKey>
{
    public static implicit operator ObjectKey(string text) => new(text);

    public int CompareTo(ObjectKey other) => string.CompareOrdinal(Text, other.Text);
}

/// <param name="Ports">The named ports of the pod's containers.</param>
public sealed record PodInfo(
    ImmutableDictionary<string, string> Labels,
    ImmutableArray<(string Name, PortRange Port)> Ports
)
{
    /// <summary>The UID by which the kubelet knows the pod.</summary>
    public string Uid { get; init; } = "";

    /// <summary>The addresses in the pod's status.</summary>
    public ImmutableArray<Ip> Addresses { get; init; } = [];

    public bool Equals(PodInfo? other) =>
        other is not null
        && Uid == other.Uid
        && Addresses.SequenceEqual(other.Addresses)
        && Labels.Count == other.Labels.Count
        && Labels.All(other.Labels.Contains)
        && Ports.SequenceEqual(other.Ports);

    public override int GetHashCode() => Labels.Count;
}

/// <summary>A NetworkPolicy.</summary>
/// <param name="Ingress">The rules, or null if the policy does not isolate this direction.</param>
public sealed record PodPolicy(
    string Namespace,
    string Name,
    LabelSelector Pods,
    ImmutableArray<PodRule>? Ingress,
    ImmutableArray<PodRule>? Egress
);

/// <param name="Peers">The peers, or empty for all.</param>
/// <param name="Ports">The ports, or empty for all.</param>
public sealed record PodRule(ImmutableArray<PodPeer> Peers, ImmutableArray<PodPort> Ports);

/// <summary>Either an <c>ipBlock</c>, or pods. A peer with no property set matches nothing.</summary>
public sealed record PodPeer
{
    /// <summary>The pods, or null for all pods of the namespaces.</summary>
    public LabelSelector? Pods { get; init; }

    /// <summary>The namespaces, or null for the policy's own.</summary>
    public LabelSelector? Namespaces { get; init; }

    public Prefix? Block { get; init; }

    public ImmutableArray<Prefix> Except { get; init; } = [];
}

/// <param name="Name">
/// The name of a port of the destination pod, or null. Only the range's protocol then applies.
/// </param>
public sealed record PodPort(PortRange Range, string? Name = null);

/// <summary>Matches the labels that meet all requirements.</summary>
public sealed record LabelSelector(ImmutableArray<LabelRequirement> Requirements)
{
    public bool Matches(ImmutableDictionary<string, string> labels) =>
        Requirements.All(r => r.Matches(labels.GetValueOrDefault(r.Key)));

    /// <summary>Returns a text that is equal for equal requirements. No label contains its punctuation.</summary>
    public override string ToString() =>
        string.Join(
            ';',
            Requirements
                .Select(r => $"{(r.IsNegated ? "!" : "")}{r.Key}({string.Join(',', r.Values.Select(v => $"={v}"))})")
                .Order(StringComparer.Ordinal)
        );
}

/// <param name="Values">The values, or empty for any.</param>
/// <param name="IsNegated">Whether the label must not have one of the values, which a missing label does not.</param>
public sealed record LabelRequirement(string Key, ImmutableArray<string> Values, bool IsNegated)
{
    public bool Matches(string? value) =>
        (value is not null && (Values.IsEmpty || Values.Contains(value))) != IsNegated;
}
