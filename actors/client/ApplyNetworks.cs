using IpvlanActors.Client.Actors;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>
/// A request to make networks match their definitions, like <c>ipvlanctl apply</c>. The reply is an
/// <see cref="ApplyResult"/>.
/// </summary>
/// <param name="Networks">
/// The networks to create or update. An omitted setting is reset to its default. They take no idempotency key, because
/// repeating the request is always safe. Their <c>Host</c> is not used.
/// </param>
public sealed record ApplyNetworks(IReadOnlyList<CreateNetwork> Networks) : IpvlanRequest, IRequest<ApplyResult>
{
    /// <summary>The names of networks that must exist, and that are neither changed nor removed.</summary>
    public IReadOnlyList<string> External { get; init; } = [];

    /// <summary>
    /// The value of the label <c>ipvland.project</c> on the networks that this request creates. The project
    /// <c>default</c> labels and prunes none.
    /// </summary>
    public string Project { get; init; } = "default";

    /// <summary>Whether to validate the request and return its changes without making them.</summary>
    public bool DryRun { get; init; }

    /// <summary>Whether to remove the project's networks that the request does not list.</summary>
    public bool Prune { get; init; }

    /// <summary>The name or ID of the host that handles the request, or empty for any host.</summary>
    public string Host { get; init; } = "";

    Func<Requester, Task<ApplyResult>> IRequest<ApplyResult>.Prepare()
    {
        var request = ToWire.Convert(this);
        return async r =>
            FromWire.Applied(r.Require((await r.SendWithoutRetry(new() { ApplyNetworks = request })).Applied));
    }
}

/// <summary>The changes that were made, or that a dry run would make.</summary>
/// <param name="Networks">The listed and the removed networks, in the order in which they are changed.</param>
public sealed record ApplyResult(IReadOnlyList<AppliedNetwork> Networks) : IIpvlanMessage
{
    /// <summary>The number of unlisted networks that pruning kept because the project does not own them.</summary>
    public int Kept { get; init; }

    /// <summary>Problems that did not prevent the changes, such as a parent for an unknown host.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Whether <see cref="AppliedNetwork.Changes"/> are empty because they did not fit in the reply.</summary>
    public bool ChangesOmitted { get; init; }

    /// <summary>The hosts on which the definitions may not be in force.</summary>
    public IReadOnlyList<PendingHostInfo> PendingHosts { get; init; } = [];
}

/// <param name="Id">The network's ID, or empty if a dry run would create it.</param>
/// <param name="Action"><c>create</c>, <c>update</c>, <c>remove</c> or <c>none</c>.</param>
/// <param name="Changes">The differences of an update, or the settings of a new network.</param>
public sealed record AppliedNetwork(string Name, string Id, string Action, IReadOnlyList<NetworkChangeInfo> Changes)
    : IIpvlanMessage;
