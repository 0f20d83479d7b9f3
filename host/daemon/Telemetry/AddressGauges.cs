using System.Diagnostics.Metrics;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The gauges of subnet capacity.</summary>
internal sealed class AddressGauges(IClusterModels models)
{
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

    private IEnumerable<Measurement<double>> ObserveSizes() =>
        from network in models.Catalogue.Current.Networks
        from usage in NetworkListBuilder.GetUsage(network.Value.Spec, [])
        select new Measurement<double>(usage.Size, GetTags(network.Key, usage));

    private IEnumerable<Measurement<int>> ObserveUse()
    {
        var endpoints = NetworkListBuilder.ListAddresses(models);
        return from network in models.Catalogue.Current.Networks
            from usage in NetworkListBuilder.GetUsage(network.Value.Spec, endpoints[network.Key])
            select new Measurement<int>(usage.Used, GetTags(network.Key, usage));
    }

    private KeyValuePair<string, object?>[] GetTags(NetworkId network, SubnetUsage usage) =>
        Tags.Network(network, models, Tags.Subnet(Prefix.Parse(usage.Subnet)));
}
