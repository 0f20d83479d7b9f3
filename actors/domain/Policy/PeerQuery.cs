using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>An endpoint, with everything that a selector can test. It is compared by reference.</summary>
/// <param name="pod">The endpoint's Pod object, or null if it has none or it is unknown.</param>
internal sealed class IndexedPeer(
    DirectoryEntry endpoint,
    PodInfo? pod,
    ImmutableDictionary<string, string>? namespaceLabels
)
{
    public DirectoryEntry Endpoint => endpoint;

    public PodInfo? Pod => pod;

    public ImmutableDictionary<string, string>? NamespaceLabels => namespaceLabels;
}

/// <summary>A key under which <see cref="PeerIndex"/> finds endpoints, and the queries that they may match.</summary>
internal readonly record struct PeerTerm(PeerTermKind Kind, string Value, NetworkId Network = default)
{
    public static PeerTerm Of(NetworkId network, string? member = null) =>
        new(member is null ? PeerTermKind.Network : PeerTermKind.Member, member ?? "", network);

    public override string ToString() => $"{Kind} {Value} {Network}";
}

internal enum PeerTermKind : byte
{
    Network,

    /// <summary>A name or label within a network.</summary>
    Member,

    /// <summary>A Kubernetes namespace.</summary>
    Namespace,

    /// <summary>A pod as <c>NAMESPACE/NAME</c>.</summary>
    Pod,
}

/// <summary>Selects addresses of the endpoints that have a term.</summary>
/// <param name="Condition">Describes <paramref name="Matches"/>. Equal texts must mean equal conditions.</param>
internal sealed record PeerQuery(PeerTerm Term, string Condition, Func<IndexedPeer, Ip, bool> Matches)
{
    /// <summary>Whether a rule or a closed network asks for all endpoints of an L2 network.</summary>
    public bool IsShareable { get; init; }

    /// <summary>Selects the joined endpoints of a network, or those with a name or label.</summary>
    public static PeerQuery Joined(NetworkId network, string? member = null) =>
        new(PeerTerm.Of(network, member), "joined", static (peer, _) => peer.Endpoint.IsJoined)
        {
            IsShareable = member is null,
        };

    /// <summary>Adds a condition.</summary>
    public PeerQuery And(string condition, Func<IndexedPeer, Ip, bool> matches) =>
        new(Term, $"{Condition} & {condition}", (peer, address) => Matches(peer, address) && matches(peer, address));
}
