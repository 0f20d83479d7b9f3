using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>A request to make networks match a list of at most 1000 definitions.</summary>
/// <param name="Networks">The networks to create or update. An omitted setting is reset to its default.</param>
/// <param name="External">The names of networks that must exist, and that are neither changed nor removed.</param>
/// <param name="Project">
/// The value of the label <c>ipvland.project</c> on the networks that this request creates. Without it, or with
/// <c>default</c>, the request labels and prunes none.
/// </param>
/// <param name="DryRun">Whether to validate the request and return its changes without making them.</param>
/// <param name="Prune">Whether to remove the project's networks that the request does not list.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ApplyRequest(
    IReadOnlyList<CreateNetworkRequest> Networks,
    IReadOnlyList<string>? External = null,
    string? Project = null,
    bool DryRun = false,
    bool Prune = false
);

/// <summary>The changes that were made, or that a dry run would make.</summary>
/// <param name="Networks">The listed and the removed networks, in the order in which they are changed.</param>
/// <param name="Kept">The number of unlisted networks that pruning kept because the project does not own them.</param>
public sealed record ApplyReply(
    string Project,
    bool DryRun,
    IReadOnlyList<AppliedNetwork> Networks,
    int Kept,
    IReadOnlyList<string> Warnings
)
{
    /// <summary>The hosts that have not confirmed the definitions.</summary>
    public IReadOnlyList<PendingHost> PendingHosts { get; init; } = [];
}

/// <param name="Id">The network's ID, or null if a dry run would create it.</param>
/// <param name="Action"><c>create</c>, <c>update</c>, <c>remove</c> or <c>none</c>.</param>
/// <param name="Changes">The differences of an update, or the settings of a new network.</param>
public sealed record AppliedNetwork(string Name, string? Id, string Action, IReadOnlyList<NetworkChangeDetail> Changes);
