using System.Collections.ObjectModel;

namespace IpvlanActors.Runtime.Watching;

/// <summary>The kinds of listed items. The numeric values must never change.</summary>
public enum StateItemKind : byte
{
    /// <summary>The queried node. There is exactly one item of this kind.</summary>
    Node = 1,

    Host = 2,
    Network = 3,
    Block = 4,
    Endpoint = 5,
    Route = 6,

    /// <summary>An endpoint on any host, from the directory.</summary>
    ClusterEndpoint = 7,

    Rule = 8,

    /// <summary>Whether the directory is current for a host.</summary>
    DirectoryHost = 9,
}

/// <summary>A row of a listing, with the key and the references by which it is paged, watched and filtered.</summary>
/// <param name="Key">A key that is unique within the kind and stable for the item's lifetime.</param>
/// <param name="Row">The record from <c>Domain.Listings</c> that belongs to the kind.</param>
/// <param name="NetworkId">The network that the item is or belongs to, or null.</param>
/// <param name="Endpoint">
/// The state behind an endpoint's row, or null for other kinds. The .NET client receives more of it than the row has.
/// </param>
public sealed record StateItem(
    StateItemKind Kind,
    string Key,
    object Row,
    string? NetworkId = null,
    EndpointState? Endpoint = null
)
{
    /// <summary>Returns whether a watcher gets a kind only if it names it.</summary>
    public static bool IsOnRequest(StateItemKind kind) => kind >= StateItemKind.ClusterEndpoint;

    public static StateItem FromDirectory(EndpointSummary row) =>
        new(StateItemKind.ClusterEndpoint, Directory.DirectoryListing.GetKey(row), row, row.NetworkId);

    public static StateItem From(RuleDetail row) =>
        new(StateItemKind.Rule, row.Rule, row with { Notes = new ValueList<string>(row.Notes) });

    public static StateItem From(DirectoryHost row) => new(StateItemKind.DirectoryHost, row.Id, row);

    public static StateItem From(NodeState row) => new(StateItemKind.Node, "", row);

    public static StateItem From(MemberDetail row) =>
        new(StateItemKind.Host, row.Address.Length > 0 ? row.Address : row.HostId, row);

    public static StateItem From(NetworkSummary row) => new(StateItemKind.Network, row.Id, row, row.Id);

    public static StateItem From(BlockDetail row) =>
        new(StateItemKind.Block, $"{row.NetworkId}/{row.Block}", row, row.NetworkId);

    public static StateItem From(EndpointSummary row, EndpointState endpoint) =>
        new(StateItemKind.Endpoint, row.Id, row, row.NetworkId, endpoint);

    public static StateItem From(RouteDetail row) =>
        new(StateItemKind.Route, $"{row.HostId}/{row.NetworkId}/{row.Prefix}", row, row.NetworkId);
}

/// <summary>
/// A dictionary that compares by content. A row with any other dictionary would differ after every refresh, and would
/// be sent to watchers again.
/// </summary>
internal sealed class ValueDictionary(ImmutableSortedDictionary<string, string> pairs)
    : ReadOnlyDictionary<string, string>(pairs)
{
    public override bool Equals(object? obj) => obj is ValueDictionary other && this.SequenceEqual(other);

    public override int GetHashCode() => Count;
}
