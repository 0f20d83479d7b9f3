using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>
/// Reports a static range that contains leased addresses. This is a warning, because joins avoid the addresses that
/// are in use.
/// </summary>
public static class LeaseOverlapConditions
{
    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models)
    {
        foreach (var (leased, other, subnet, addresses) in LeaseOverlapRules.FindOverlaps(models.View.Current))
        {
            var (first, last) = BlockPlan.GetDynamicRange(subnet);
            var more = addresses.Length > 1 ? $" and {addresses.Length - 1} more" : "";
            yield return HealthCondition.Warning(
                HealthCodes.LeaseOverlap,
                $"network {NetworkNames.GetDisplayName(other.Network, other.Spec!.Name, models)} allocates from "
                    + $"{first}-{last}, which overlaps the DHCP pool on {leased.Parent!.Name}: network "
                    + $"{NetworkNames.GetDisplayName(leased.Network, leased.Spec!.Name, models)} has leased "
                    + $"{addresses[0]}{more}",
                $"Move the range out of the pool with 'ipvlanctl network update --ip-range RANGE {other.Spec.Name}', "
                    + "or change the server's pool."
            );
        }
    }
}
