using IpvlanActors.Domain.Encryption;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Encryption;

/// <summary>Gives the reconciler the desired encryption, and keeps it from creating a link that lacks it.</summary>
public sealed class EncryptionStep(NodeContext node, NetlinkWorkerPool netlink) : ReconcilerStep
{
    public override Task Plan(ReconcilePlan plan)
    {
        var (models, hosts) = (node.ReadModels, node.ReadModels.Routes.Current.EncryptedHosts);
        var canRotate = hosts.IsCurrent && !models.IsFenced && !hosts.All.Any(h => models.IsHostStale(h.Host));
        var desired = new DesiredEncryption(node.Fabric.EncryptionPort, hosts, node.Clock.GetUtcNow(), canRotate)
        {
            ServiceHosts = plan.MovedAddresses,
        }.Create(plan.View, plan.Observed.Encryption, hasOrphans: plan.Desired.Orphans.ByNetwork.Count > 0);
        if (desired is not null)
            netlink.WatchTables();
        plan.Add(new DesiredWireGuard(desired), []);
        return Task.CompletedTask;
    }

    /// <summary>The setup may have created a key, which the host must advertise.</summary>
    public override ObservedKernel Refresh(ObservedKernel observed, ObservedKernel after) =>
        observed with
        {
            Encryption = after.Encryption,
        };

    public override bool NeedsRun(NetworkSpec spec) => spec.IsEncrypted;

    public override int GetRouteMtu(HostNetworkState? network, ObservedKernel observed) =>
        DesiredEncryption.GetRouteMtu(network, observed);

    /// <summary>Returns the reason why a container on the network could send plaintext, or null.</summary>
    public override KernelFault? Check(NetworkId network, ObservedKernel observed)
    {
        if (
            node.View.Current.Networks.GetValueOrDefault(network) is not { } state
            || DesiredEncryption.Protects(observed.Encryption, state)
        )
        {
            return null;
        }

        var failure = node.ReadModels.Kernel.Current.Failed.FirstOrDefault(f => f.Op is SetEncryption).Fault;
        var text = $"the encryption of network {state.Spec!.Name} is not set up on this host";
        return failure is null ? new(FaultClass.Transient, Errno.EAGAIN, $"{text} yet")
            : failure.Class == FaultClass.Unsupported ? failure with { Text = $"{text}: {failure.Text}" }
            : new(FaultClass.Transient, failure.Errno, $"{text}: {failure.Text}");
    }
}
