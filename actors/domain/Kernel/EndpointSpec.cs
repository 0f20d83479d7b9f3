using System.Text.Json.Serialization;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// The options for attaching a container to a network. This one value passes from the API through the journal to the
/// kernel, so the code in between needs no change for a new option.
/// </summary>
public sealed record EndpointSpec
{
    public static EndpointSpec Default { get; } = new();

    /// <summary>Custom routes, or null to use the network's routes.</summary>
    public GivenRoutes? Routes { get; init; }

    /// <summary>
    /// Whether to provide the default route. True overrides an existing one, and false never adds one. If null, the
    /// network's setting applies unless the container already has a default route.
    /// </summary>
    public bool? BringsDefault { get; init; }

    /// <summary>
    /// The bandwidth limits, or null to leave the link's qdiscs and filters unmanaged. In a request, a burst of 0
    /// selects the default.
    /// </summary>
    public Bandwidth? Bandwidth { get; init; }

    /// <summary>The link's MTU from a CNI configuration, or null to use the network's setting.</summary>
    public int? Mtu { get; init; }

    /// <summary>Whether an IPv4 route is put before an existing one with the same key, instead of failing.</summary>
    public bool PrependsRoutes { get; init; }

    /// <summary>Whether <see cref="Routes"/> replace the network's routes in L3 too, as they always do in L2.</summary>
    public bool HasOnlyGivenRoutes { get; init; }

    /// <summary>The host ports that are forwarded to the endpoint, or null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PortList? Published { get; init; }

    /// <summary>
    /// The MAC address of a macvlan link, or null for an ipvlan link. In a request, null lets the host choose.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mac { get; init; }

    /// <summary>Describes each option that is set, for messages and the journal listing.</summary>
    public IEnumerable<string> Describe()
    {
        if (Routes is not null)
            yield return $"routes {Routes}";
        if (BringsDefault is { } bringsDefault)
            yield return bringsDefault ? "with the default route" : "without a default route";
        if (Bandwidth is not null)
            yield return $"limited to {Bandwidth}";
        if (Published is not null)
            yield return $"publishing {Published}";
        if (Mtu is not null)
            yield return $"mtu {Mtu}";
        if (PrependsRoutes)
            yield return "routes before existing ones";
        if (HasOnlyGivenRoutes)
            yield return "without the network's routes";
        if (Mac is not null)
            yield return $"MAC address {Mac}";
    }

    /// <summary>
    /// Serializes each option that is set, to compare requests with the same idempotency key. Never change these texts:
    /// the IDs of existing endpoints contain their hash.
    /// </summary>
    public IEnumerable<string> Fingerprint()
    {
        if (Routes is not null)
            yield return $"routes {Routes}";
        if (BringsDefault is not null)
            yield return $"default route {BringsDefault}";
        if (Bandwidth is var (ingress, egress))
            yield return $"bandwidth {ingress?.Rate} {ingress?.Burst} {egress?.Rate} {egress?.Burst}";
        if (Published is not null)
            yield return $"publish {Published}";
        if (Mtu is not null)
            yield return $"mtu {Mtu}";
        if (PrependsRoutes)
            yield return "routes before existing ones";
        if (HasOnlyGivenRoutes)
            yield return "without the network's routes";
        if (Mac is not null)
            yield return $"MAC address {Mac}";
    }

    public override string ToString() => string.Join(", ", Describe().DefaultIfEmpty("none"));
}
