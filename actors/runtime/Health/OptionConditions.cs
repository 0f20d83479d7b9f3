using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Runtime.Health;

/// <summary>Reports hosts of an older version that joined after an option was set, and do not apply it.</summary>
internal static class OptionConditions
{
    private static readonly (string Option, Capability Needed, Func<NetworkSpec, bool> IsSet)[] Options =
    [
        (ServiceAddressOption.Key, Capability.Services, spec => spec.HasServiceAddresses),
        ("discovery=on", Capability.Services, spec => spec.HasDiscovery),
        ("nat=full", Capability.FullNat, spec => spec is { HasFullNat: true, HasOnlyNat: false }),
        ("nat=only", Capability.OnlyNat, spec => spec.HasOnlyNat),
        ("link=macvlan", Capability.Macvlan, spec => spec.HasOwnMacs),
    ];

    public static IEnumerable<HealthCondition> Evaluate(IClusterModels models) =>
        from option in Options
        let older = KnownMembers.GetNamesLacking(option.Needed, models)
        where !older.IsEmpty
        from network in models.Catalogue.Current.Networks.Values
        where option.IsSet(network.Spec)
        select HealthCondition.Warning(
            HealthCodes.OptionIgnored,
            $"the version of ipvland on {string.Join(", ", older)} ignores {option.Option} of network "
                + network.Spec.Name,
            "Upgrade ipvland there."
        );
}
