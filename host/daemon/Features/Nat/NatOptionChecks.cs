using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Warns of NAT options that have no effect on a host with containers in the network.</summary>
internal static class NatOptionChecks
{
    public static IEnumerable<HealthCondition> Check(HostView view, ReadModels models, Func<ObservedKernel> observe)
    {
        var used = view
            .Networks.Values.Where(n => n is { Spec.HasNat: true, Holders.IsEmpty: false })
            .Select(n => n.Spec!)
            .OrderBy(spec => spec.Name, StringComparer.Ordinal);
        var unusable =
            from spec in used
            from text in NatAllowOption.FindIneffectiveNames(spec, models.Policy.GetInput())
            select CheckResult.Warning(
                text,
                $"Correct the list with 'ipvlanctl network update -o nat_allow=LIST {spec.Name}'."
            );
        var missing =
            from spec in used
            where HostIpv4Option.GetAll(spec).Any() && HostIpv4Option.Select(spec, observe()) is null
            select CheckResult.Warning(
                $"this host has no address of {HostIpv4Option.Option.Format(spec.Options)}, so the containers of "
                    + $"network {spec.Name} send from that of the outgoing interface",
                "Add one of this host's addresses to the option, separated by a comma."
            );
        return unusable.Concat(missing);
    }
}
