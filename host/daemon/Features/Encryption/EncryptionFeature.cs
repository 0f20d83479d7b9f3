using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Runtime.Encryption;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Encryption;

/// <summary>WireGuard between hosts, for networks with <c>encrypted=on</c>.</summary>
internal sealed class EncryptionFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new EncryptionStep(c.Node, c.Netlink) };

    public override void StartJobs(DaemonContext daemon, JobRunner jobs)
    {
        var (models, checks) = (daemon.Node.Context.ReadModels, new EncryptionChecks());
        jobs.Start(new("the encryption check", stop => Task.Run(Check, stop)) { Interval = HealthMonitor.Interval });

        void Check() =>
            HealthChecks.Record(models, HealthCodes.Encryption, () =>
                checks.SelectLasting(EncryptionChecks.Run(models), DateTimeOffset.UtcNow)
            );
    }

    public override IEnumerable<HealthCondition> Diagnose(IContainerModels models, ObservedKernel kernel) =>
        EncryptionChecks.Run(models);

    public override void AddMetrics(Meter meter, NodeContext node) =>
        meter.CreateObservableGauge(
            "ipvland.wireguard.handshake_age",
            () => ObserveHandshakes(node),
            "s",
            "Time since the last WireGuard handshake with a reachable host. Infinite if there was none."
        );

    private static IEnumerable<Measurement<double>> ObserveHandshakes(NodeContext node)
    {
        if (EncryptionChecks.ReadPeers(node.ReadModels) is not var (hosts, link))
            return [];
        var handshakes = link.Peers.ToLookup(p => p.Key.PublicKey, p => p.LastHandshake);
        return from peer in hosts
            let last = peer.Host.Key is { } key ? handshakes[key.PublicKey].Max() : null
            select new Measurement<double>(
                (node.Clock.GetUtcNow() - last)?.TotalSeconds ?? double.PositiveInfinity,
                Tags.Host(peer.Name)
            );
    }
}
