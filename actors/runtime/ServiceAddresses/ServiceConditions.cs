using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>
/// Reports service addresses that do not have exactly one ready holder. These are warnings, because the host itself
/// works.
/// </summary>
public static class ServiceConditions
{
    /// <summary>Returns the service addresses of this host's networks.</summary>
    public static IEnumerable<(NetworkId Network, NetworkSpec Spec, ServiceAddress Service)> GetAll(
        ReadModels models
    ) =>
        from id in models.ServiceNetworks.Current.Order()
        let spec = models.View.Current.Networks.GetValueOrDefault(id)?.Spec
        from service in ServiceAddressOption.GetAll(spec)
        select (id, spec, service);

    public static IEnumerable<HealthCondition> Evaluate(ReadModels models) =>
        GetAll(models)
            .Select(s => Evaluate(s.Spec, s.Service, models))
            .OfType<HealthCondition>()
            .Concat(FindLeftovers(models));

    /// <summary>A host that has lost its journal changes nothing in the kernel, so it keeps a NAT address.</summary>
    private static IEnumerable<HealthCondition> FindLeftovers(ReadModels models)
    {
        var kernel = models.Kernel.Current;
        if (!kernel.Orphans.OutliveJournal(models.View.Current, models.Catalogue.Current))
            return [];
        return from address in kernel.Observed.Addresses
            where address.IsService
            join link in kernel.Observed.Links on address.LinkIndex equals link.Index
            select HealthCondition.Warning(
                HealthCodes.ServiceAddressContested,
                $"this host has kept the service address {address.Address.Address}, which its journal lacks, so no "
                    + "other host can take it",
                $"To let it move, run 'ip address del {address.Address} dev {link.Name}'."
            );
    }

    private static HealthCondition? Evaluate(NetworkSpec spec, ServiceAddress service, ReadModels models)
    {
        var members = models.Directory.Current.FindMembers(service.Address);
        var subject = $"service address {service.Address} of network {spec.Name}";
        return members.Where(m => m.Role.IsHolder).ToList() switch
        {
            [] when members.IsEmpty => Vacant(
                $"{subject} has no holder, because no container matches '{service.Member}'",
                "Start one with that name, alias, Compose service or label."
            ),
            [] => Vacant($"{subject} has no holder", AdviseStatus()),
            [var only] when !only.Role.IsReady => Vacant(
                $"{subject} is held by {Describe(only)}, which is not ready",
                AdviseStatus()
            ),
            [var only] when !IsCurrent(only) && models.IsHostDown(only.Endpoint.Host) => Vacant(
                $"{subject} is held by {Describe(only)}, whose host is down",
                "Start a member on another host."
            ),
            [var only] when models.IsHostStale(only.Endpoint.Host) => HealthCondition.Warning(
                HealthCodes.ServiceAddressUnchecked,
                $"{subject} is held by {Describe(only)}, whose ipvland is unreachable, so a failure of that container "
                    + "may not move it",
                "Start ipvland on that host, or repair the path to it."
            ),
            [var holder, var other, ..] => HealthCondition.Warning(
                HealthCodes.ServiceAddressContested,
                $"{subject} has moved to {Describe(holder)}, but {Describe(other)} has not confirmed its release",
                "If that host is cut off and not down, both have the address until the network is repaired."
            ),
            _ => null,
        };

        string Describe(ServiceMember member) => DirectoryListing.Describe(member.Endpoint, models);

        bool IsCurrent(ServiceMember member) => DirectoryListing.IsCurrent(member.Endpoint.Host, models);

        string AdviseStatus() =>
            "Run 'ipvlanctl status' on "
            + string.Join(" or ", members.Select(m => KnownMembers.GetName(m.Endpoint.Host, models)).Distinct().Take(3))
            + " for the reason.";
    }

    private static HealthCondition Vacant(string text, string advice) =>
        HealthCondition.Warning(HealthCodes.ServiceAddressVacant, text, advice);
}
