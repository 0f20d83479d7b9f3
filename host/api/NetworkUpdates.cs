using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>A change to a network. Omitted fields change nothing. Removals are applied first.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record UpdateNetworkRequest
{
    /// <summary>Subnets to add after the existing ones.</summary>
    public IReadOnlyList<string>? AddSubnets { get; init; }

    /// <summary>Subnets to remove. No endpoint may have an address in them.</summary>
    public IReadOnlyList<string>? RemoveSubnets { get; init; }

    /// <summary>Gateways. Each replaces that of the subnet that contains it.</summary>
    public IReadOnlyList<string>? Gateways { get; init; }

    /// <summary>Address ranges. Each replaces that of the subnet that contains it.</summary>
    public IReadOnlyList<string>? IpRanges { get; init; }

    public IReadOnlyList<string>? RemoveIpRanges { get; init; }

    /// <summary>Addresses to reserve, by name.</summary>
    public IReadOnlyDictionary<string, string>? AuxAddresses { get; init; }

    /// <summary>The names of reservations to remove.</summary>
    public IReadOnlyList<string>? RemoveAuxAddresses { get; init; }

    /// <summary>Driver options to set, as in 'ipvlanctl network create -o'.</summary>
    public IReadOnlyDictionary<string, string>? Options { get; init; }

    /// <summary>The names of options to reset to their defaults.</summary>
    public IReadOnlyList<string>? RemoveOptions { get; init; }

    public IReadOnlyDictionary<string, string>? Labels { get; init; }

    public IReadOnlyList<string>? RemoveLabels { get; init; }

    /// <summary>Whether to run every check without changing anything.</summary>
    public bool DryRun { get; init; }

    /// <summary>The revision that the network must have, to detect concurrent updates.</summary>
    public long? Revision { get; init; }
}

/// <param name="Revision">The number of updates that the network has had.</param>
/// <param name="Changes">The differences. Empty if the network already matched.</param>
public sealed record NetworkUpdateResult(
    string Id,
    string Name,
    long Revision,
    IReadOnlyList<NetworkChangeDetail> Changes,
    IReadOnlyList<string> Warnings
)
{
    /// <summary>The hosts that have not confirmed the definition.</summary>
    public IReadOnlyList<PendingHost> PendingHosts { get; init; } = [];
}

/// <param name="Before">The previous value, or null if it was not set.</param>
/// <param name="After">The new value, or null if it is removed.</param>
/// <param name="Effect"><c>immediate</c>, <c>new-endpoints</c> or <c>requires-no-endpoints</c>.</param>
public sealed record NetworkChangeDetail(string Subject, string? Before, string? After, string Effect);
