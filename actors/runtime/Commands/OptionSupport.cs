using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Refuses network options that a host of an older version would ignore.</summary>
internal static class OptionSupport
{
    /// <param name="current">The definition that an update replaces, or null for a new network.</param>
    public static Refusal? Check(NetworkSpec? current, NetworkSpec next, ReadModels models)
    {
        if (PolicyOption.IsTightened(current, next) && models.Policy.FindOlderHosts() is { IsEmpty: false } open)
            return new(RefusalCodes.OptionInvalid, PolicyAdvice.Upgrade(open));
        if (next.IsEncrypted && current?.IsEncrypted != true && CheckEncryption(current, models) is { } refusal)
            return refusal;
        if (
            next.HasOwnMacs
            && current?.HasOwnMacs != true
            && KnownMembers.GetNamesLacking(Capability.Macvlan, models) is [_, ..] limited
        )
        {
            return new(RefusalCodes.OptionInvalid, UpgradeAdvice.Macvlan(limited));
        }

        if (
            next.HasOnlyNat
            && current?.HasOnlyNat != true
            && KnownMembers.GetNamesLacking(Capability.OnlyNat, models) is [_, ..] unaware
        )
        {
            return new(RefusalCodes.OptionInvalid, UpgradeAdvice.OnlyNat(unaware));
        }

        if (
            next.HasFullNat
            && current?.HasFullNat != true
            && KnownMembers.GetNamesLacking(Capability.FullNat, models) is [_, ..] lacking
        )
        {
            return new(RefusalCodes.OptionInvalid, UpgradeAdvice.FullNat(lacking));
        }

        var service =
            next.HasServiceAddresses && current?.HasServiceAddresses != true ? ServiceAddressOption.Key
            : next.HasDiscovery && current?.HasDiscovery != true ? "discovery=on"
            : null;
        if (service is not null && KnownMembers.GetNamesLacking(Capability.Services, models) is [_, ..] outdated)
            return new(RefusalCodes.OptionInvalid, UpgradeAdvice.Services(service, outdated));

        var option =
            next.AlwaysTunnels && current?.AlwaysTunnels != true ? "within_rack=tunnel"
            : next.HasHairpin && current?.HasHairpin != true ? "nat=on with ipvlan_mode=l3"
            : null;
        if (option is null)
            return null;
        var older = models
            .Cluster.Current.Members.Where(m => m.Lacks(Capability.PodNetworks))
            .Select(m => KnownMembers.GetName(m.Host!.Value, models))
            .ToList();
        return older.Count == 0 ? null : new(RefusalCodes.OptionInvalid, UpgradeAdvice.Option(option, older));
    }

    private static Refusal? CheckEncryption(NetworkSpec? current, ReadModels models)
    {
        if (models.Policy.FindOlderHosts() is { IsEmpty: false } older)
            return new(RefusalCodes.OptionInvalid, UpgradeAdvice.Option("encrypted=on", older));
        var catalogue = models.Catalogue.Current;
        var absent = (current is null ? [] : models.FindNetworksByName(current.Name))
            .SelectMany(id => catalogue.Networks.GetValueOrDefault(id)?.Blocks.Values ?? [])
            .Select(owner => owner.Host)
            .Distinct()
            .Where(models.IsHostStale)
            .Select(catalogue.HostName)
            .ToList();
        return absent.Count == 0
            ? null
            : new(
                RefusalCodes.HostUnreachable,
                $"cannot turn on encryption while {string.Join(", ", absent)} is unreachable, because its containers "
                    + "would keep sending plaintext. Start ipvland there, or run 'ipvlanctl cluster forget HOST'."
            );
    }
}
