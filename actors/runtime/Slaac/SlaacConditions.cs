using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Slaac;

/// <summary>Reports containers that have IPv6 enabled, but no address from a router advertisement.</summary>
public static class SlaacConditions
{
    private const int MaxListed = 5;

    /// <summary>The kernel solicits a router at once, and again after 4 and 12 s.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    public static IEnumerable<HealthCondition> Evaluate(HostView view, DateTimeOffset now)
    {
        foreach (var (id, network) in view.Networks)
        {
            if (network.Spec is not { UsesSlaac: true } spec)
                continue;
            var names = view.GetEndpoints(id)
                .Where(e => e is { IsJoined: true, Slaac: not null })
                .Where(e => now - (e.IsHandedOver ? e.Created : e.Joined) > Grace)
                .Where(e => e.Slaac!.All.All(a => a.Address.IsLinkLocal))
                .Select(e => e.Names.GetDisplayName(e.Name))
                .Order(StringComparer.Ordinal)
                .ToList();
            if (names.Count == 0)
                continue;
            var more = names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "";
            yield return HealthCondition.Warning(
                HealthCodes.PrefixMissing,
                $"containers of network {spec.Name} have only a link-local IPv6 address, because they have received "
                    + $"no router advertisement with a prefix: {string.Join(", ", names.Take(MaxListed))}{more}",
                $"Check that a router on {network.Parent?.Name} advertises a /64 prefix for autoconfiguration, and "
                    + "that the switch's RA guard allows it."
            );
        }
    }
}
