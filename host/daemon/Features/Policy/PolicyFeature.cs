using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Policy;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>Network policy, for networks with the option <c>policy</c> and for Kubernetes NetworkPolicies.</summary>
internal sealed class PolicyFeature : Feature
{
    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts)
    {
        if (settings.Kubernetes is { EnforcesPolicies: var isEnforced })
            node.Writers.Workloads.Current = isEnforced ? WorkloadWatcher.Loading : Workloads.Ignored;
        return new() { Step = c => FilterStep.Start(c, () => parts.Filters(new FilterTables())) };
    }

    public override void AddMetrics(Meter meter, NodeContext node) =>
        meter.CreateObservableGauge(
            "ipvland.policy.denials",
            new DenialGauge(node).Observe,
            "{connection}",
            "Distinct connections that this host's filters denied or audited in the 5 minutes before the last scrape."
        );
}
