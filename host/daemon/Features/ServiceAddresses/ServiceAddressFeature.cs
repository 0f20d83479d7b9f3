using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Netlink.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.ServiceAddresses;

namespace IpvlanActors.Daemon.Features.ServiceAddresses;

/// <summary>Addresses that move between containers, for networks with <c>service_address</c>.</summary>
internal sealed class ServiceAddressFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new()
        {
            Step = c => new ServiceAddressStep(c.Node, c.Netlink),
            Conditions = ServiceConditions.Evaluate,
            Actor = ServiceAddressActor.Describe((parent, family) => new ServiceProbe(parent, family)),
        };

    public override void AddMetrics(Meter meter, NodeContext node)
    {
        var models = node.ReadModels;
        meter.CreateObservableGauge(
            "ipvland.service_address.held",
            () => Count(models, m => m.Role.IsHolder && m.Endpoint.Host == models.View.Current.Host.Id),
            "{container}",
            "1 if a container on this host holds the service address, otherwise 0."
        );
        meter.CreateObservableGauge(
            "ipvland.service_address.ready",
            () => Count(models, m => m.Role.IsReady && DirectoryListing.IsCurrent(m.Endpoint.Host, models)),
            "{container}",
            "Ready members of the service address on all reachable hosts, including the holder."
        );
    }

    private static IEnumerable<Measurement<int>> Count(ReadModels models, Func<ServiceMember, bool> predicate) =>
        from service in ServiceConditions.GetAll(models)
        select new Measurement<int>(
            models.Directory.Current.FindMembers(service.Service.Address).Count(predicate),
            Tags.Network(
                service.Network,
                models,
                new KeyValuePair<string, object?>("ipvland.address", service.Service.Address.ToString())
            )
        );
}
