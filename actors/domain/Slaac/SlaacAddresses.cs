using System.Text.Json.Serialization;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Slaac;

/// <summary>The IPv6 addresses that the kernel has configured in a container. ipvland only records them.</summary>
/// <param name="Primary">The global addresses that clients should use. DNS serves them.</param>
/// <param name="Secondary">The link-local address, privacy addresses and addresses that are being replaced.</param>
public sealed record SlaacAddresses(ValueList<InterfaceAddress> Primary, ValueList<InterfaceAddress> Secondary)
{
    /// <summary>The maximum number of global addresses. Any device on the LAN can advertise more prefixes.</summary>
    public const int MaxGlobal = 8;

    /// <summary>The only prefix length for which the kernel configures an address.</summary>
    private const int PrefixLength = 64;

    [JsonIgnore]
    public IEnumerable<InterfaceAddress> All => Primary.Concat(Secondary);

    /// <summary>
    /// Selects the addresses to record, or returns null if there are none. Addresses that are already recorded take
    /// precedence over new ones of the same kind, so that a flood of prefixes does not displace them.
    /// </summary>
    public static SlaacAddresses? Select(IEnumerable<ObservedIpv6> observed, SlaacAddresses? recorded)
    {
        var usable = observed
            .Where(a => !a.IsTentative && a.Address.PrefixLength == PrefixLength)
            .OrderBy(a => (a.IsTemporary, a.IsDeprecated, recorded?.All.Contains(a.Address) != true, a.Address.Address))
            .ToList();
        var linkLocal = usable.Where(a => a.Address.Address.IsLinkLocal).Take(1);
        var global = usable.Where(a => !a.Address.Address.IsLinkLocal && !a.IsPermanent).Take(MaxGlobal).ToList();

        // A deprecated address still works, so it stays primary until the container has a preferred one.
        var hasPreferred = global.Exists(a => !a.IsTemporary && !a.IsDeprecated);
        var primary = global.FindAll(a => !a.IsTemporary && !(a.IsDeprecated && hasPreferred));
        var selected = new SlaacAddresses(Sort(primary), Sort(global.Except(primary).Concat(linkLocal)));
        return selected.All.Any() ? selected : null;
    }

    public override string ToString() => string.Join(", ", All);

    private static ImmutableArray<InterfaceAddress> Sort(IEnumerable<ObservedIpv6> addresses) =>
        [.. addresses.Select(a => a.Address).OrderBy(a => a.Address)];
}

/// <summary>Derives the link settings of an endpoint in a network with <c>addresses6=slaac</c>.</summary>
public static class SlaacRules
{
    /// <summary>
    /// Returns the settings, or null if the endpoint does not use SLAAC. The host's own endpoint never does, because
    /// its parent link already handles router advertisements.
    /// </summary>
    public static SlaacSettings? GetSettings(EndpointState endpoint, NetworkSpec network) =>
        network.UsesSlaac && endpoint is { IsJoined: true, Sandbox.IsHost: false }
            ? new(
                SlaacSettings.DeriveSecret(ContainerIdentity.Of(endpoint) ?? endpoint.Endpoint.Value),
                endpoint.Spec.BringsDefault ?? network.WantsDefaultRoute
            )
            {
                UsesMac = network.HasOwnMacs,
            }
            : null;

    /// <summary>Replaces the container's secret with one that no other endpoint has.</summary>
    public static SlaacSettings WithUniqueSecret(SlaacSettings settings, EndpointState endpoint) =>
        settings with
        {
            Secret = SlaacSettings.DeriveSecret(endpoint.Endpoint.Value),
        };
}
