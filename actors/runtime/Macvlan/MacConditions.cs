using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Macvlan;

/// <summary>Reports MAC addresses that two hosts gave out while they could not reach each other.</summary>
public static class MacConditions
{
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models) =>
        from network in models.View.Current.Networks.Values
        where network.Spec is { HasOwnMacs: true }
        from own in models.View.Current.GetEndpoints(network.Network)
        where own is { IsJoined: true, Spec.Mac: not null }
        from other in models.Directory.Current.FindByMac(own.Spec.Mac!)
        where other.IsJoined && other.Host != models.View.Current.Host.Id && !models.IsHostStale(other.Host)
        where MacChooser.ShareSegment(own.Network, other.Network, models)
        select HealthCondition.Error(
            HealthCodes.MacDuplicated,
            $"{own.Names.GetDisplayName(own.Name)} has the same MAC address, {other.Mac}, as {other.DisplayName} on "
                + $"host {KnownMembers.GetName(other.Host, models)}",
            "Restart one of them, or give it another address if that is fixed."
        );
}
