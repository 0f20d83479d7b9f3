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
    public override IEnumerable<HealthCheck> Checks =>
        [new(HealthCodes.Encryption, Runs.InDoctor, c => EncryptionChecks.Run(c.Models))];

    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Step = c => new EncryptionStep(c.Node, c.Netlink) };

    public override void StartJobs(DaemonContext daemon, JobRunner jobs)
    {
        // Unlike doctor, the monitor reports only errors that have lasted, so it needs state for each daemon.
        var errors = new EncryptionChecks();
        var check = new HealthCheck(HealthCodes.Encryption, Runs.None, SelectLasting, HealthCodes.Encryption);
        jobs.Start(new("the encryption check", Refresh) { Interval = HealthMonitor.Interval });

        Task Refresh(CancellationToken stop) => Task.Run(() => CheckRunner.Run([check], new(daemon)), stop);

        IEnumerable<HealthCondition> SelectLasting(CheckContext c) =>
            errors.SelectLasting(EncryptionChecks.Run(c.Models), DateTimeOffset.UtcNow);
    }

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
