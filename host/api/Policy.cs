using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>A request to add and remove policy rules in one step.</summary>
/// <param name="Allow">The rules to add. One that exists is no error.</param>
/// <param name="Remove">The rules to remove. One without ports stands for all rules between its selectors.</param>
/// <param name="Prune">Whether to remove the project's rules, or else all rules, that are not in <c>allow</c>.</param>
/// <param name="DryRun">Whether to report the changes without making them.</param>
/// <param name="Project">The project that lists the rules in <c>allow</c>.</param>
/// <param name="Complete">Whether <c>allow</c> lists the rules of all projects, so that none is recorded.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record PolicyRequest(
    IReadOnlyList<RequestedRule>? Allow = null,
    IReadOnlyList<RequestedRule>? Remove = null,
    bool Prune = false,
    bool DryRun = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] string? Project = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Complete = false
);

/// <summary>A policy rule.</summary>
/// <param name="From">
/// <c>NETWORK</c>, <c>NETWORK/NAME</c>, <c>NETWORK/LABEL=VALUE</c>, an address, a CIDR prefix, <c>any@internet</c>,
/// <c>any@outside</c> or <c>any</c>.
/// </param>
/// <param name="To">The same for the destination.</param>
/// <param name="Ports">Such as <c>443</c>, <c>53/udp</c>, <c>8000-8080</c> or <c>icmp</c>. Defaults to all.</param>
/// <param name="As">
/// An address, a prefix or <c>any</c> from which the containers may send. It replaces the destination and the ports.
/// </param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RequestedRule(
    string? From = null,
    string? To = null,
    IReadOnlyList<string>? Ports = null,
    string? As = null
);
