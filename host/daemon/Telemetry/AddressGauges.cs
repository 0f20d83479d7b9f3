using System.Diagnostics.Metrics;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The gauges of subnet capacity.</summary>
internal sealed class AddressGauges(IClusterModels models)
{
    /// <summary>The subnets from which ipvland allocates, with the range that it uses.</summary>
    private IEnumerable<(NetworkId Id, SubnetSpec Subnet, AddressRange Range)> Subnets =>
        from network in models.Catalogue.Current.Networks
        let spec = network.Value.Spec
        from subnet in spec.Subnets
        where !(spec.UsesDhcp && subnet.Prefix.Family == IpFamily.V4)
        select (network.Key, subnet, subnet.Range ?? subnet.Prefix);

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "ipvland.subnet.size",
            ObserveSizes,
            "{address}",
            "Addresses that ipvland can allocate in a subnet, or in its range if it has one."
        );
        meter.CreateObservableGauge(
            "ipvland.subnet.used",
            ObserveUse,
            "{address}",
            "Those of the subnet's allocatable addresses that endpoints on any host have."
        );
    }

    private static double GetSize(SubnetSpec subnet, AddressRange range)
    {
        var first = range.First > subnet.FirstUsable ? range.First : subnet.FirstUsable;
        var last = range.Last < subnet.LastUsable ? range.Last : subnet.LastUsable;
        return AddressRange.Create(first, last) is { } usable
            ? usable.CountPrefixes(first.BitWidth) - subnet.CountReserved(first, last)
            : 0;
    }

    private IEnumerable<Measurement<double>> ObserveSizes() =>
        from s in Subnets
        select new Measurement<double>(
            GetSize(s.Subnet, s.Range),
            Tags.Network(s.Id, models, Tags.Subnet(s.Subnet.Prefix))
        );

    private IEnumerable<Measurement<int>> ObserveUse()
    {
        var used = models
            .Directory.Current.All.SelectMany(e => e.Addresses, (e, a) => (e.Network, a.Address))
            .ToLookup(a => a.Network, a => a.Address);
        return from s in Subnets
            select new Measurement<int>(
                used[s.Id].Count(s.Range.Contains),
                Tags.Network(s.Id, models, Tags.Subnet(s.Subnet.Prefix))
            );
    }
}
