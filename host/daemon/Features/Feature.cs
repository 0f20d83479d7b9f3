using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Features.Dhcp;
using IpvlanActors.Daemon.Features.Discovery;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Daemon.Features.Encryption;
using IpvlanActors.Daemon.Features.Flows;
using IpvlanActors.Daemon.Features.HostGuard;
using IpvlanActors.Daemon.Features.Macvlan;
using IpvlanActors.Daemon.Features.Nat;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Daemon.Features.ServiceAddresses;
using IpvlanActors.Daemon.Features.Slaac;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features;

/// <summary>A feature's entry point: everything that it adds to the daemon.</summary>
internal abstract class Feature
{
    /// <summary>
    /// The features, in the order of their reconciler steps. Encryption needs the holders of service addresses, and
    /// policy comes last so that a leaving container's filters go first.
    /// </summary>
    public static ImmutableArray<Feature> All { get; } =
    [
        new NatFeature(),
        new HostGuardFeature(),
        new ServiceAddressFeature(),
        new EncryptionFeature(),
        new PolicyFeature(),
        new DnsFeature(),
        new DhcpFeature(),
        new SlaacFeature(),
        new DiscoveryFeature(),
        new MacvlanFeature(),
        new FlowsFeature(),
    ];

    /// <summary>The feature's rows in <see cref="HealthChecks.All"/>.</summary>
    public virtual IEnumerable<HealthCheck> Checks => [];

    /// <summary>Returns its reconciler step, conditions and actor. Runs before the actors start.</summary>
    public virtual NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) => new();

    /// <summary>Starts the jobs that serve containers, which run until the node has stopped.</summary>
    public virtual void StartContainerJobs(DaemonContext daemon, JobRunner jobs) { }

    /// <summary>Starts the jobs that stop before the node does.</summary>
    public virtual void StartJobs(DaemonContext daemon, JobRunner jobs) { }

    public virtual void AddMetrics(Meter meter, NodeContext node) { }
}
