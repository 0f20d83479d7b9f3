using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Dhcp;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Dhcp;

/// <summary>Addresses from the LAN's DHCP server, for networks with <c>addresses=dhcp</c>.</summary>
internal sealed class DhcpFeature : Feature
{
    private static readonly string[] LeaseStates = ["current", "unrenewed", "lost"];

    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Conditions = LeaseOverlapConditions.Evaluate };

    public override void StartJobs(DaemonContext daemon, JobRunner jobs) =>
        jobs.Start(new LeaseFile(daemon.Node.Context, daemon.Settings.Socket).Job);

    public override void AddMetrics(Meter meter, NodeContext node) =>
        meter.CreateObservableGauge(
            "ipvland.leases",
            () => ObserveLeases(node.ReadModels, node.Clock.GetUtcNow()),
            "{lease}",
            "DHCP leases of this host's endpoints that are current, past their time of renewal, or lost."
        );

    private static IEnumerable<Measurement<int>> ObserveLeases(ReadModels models, DateTimeOffset now) =>
        from network in models.View.Current.Networks.Values
        where network.Spec is { UsesDhcp: true }
        let states = network.Holders.Values.Select(h => h.Lease).OfType<Lease>().Select(l => GetState(l, now)).ToList()
        from state in LeaseStates
        select new Measurement<int>(
            states.Count(s => s == state),
            Tags.Network(network.Network, models, Tags.State(state))
        );

    private static string GetState(Lease lease, DateTimeOffset now) =>
        lease.Loss is not null ? "lost"
        : lease.Term.RenewAt < now ? "unrenewed"
        : "current";
}
