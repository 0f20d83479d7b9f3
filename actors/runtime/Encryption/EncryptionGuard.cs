using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Encryption;

/// <summary>Gives the reconciler the desired encryption, and keeps it from creating a link that lacks it.</summary>
internal sealed class EncryptionGuard(NodeContext node, NetlinkWorkerPool netlink, IActorRef reconciler)
{
    public static Slave WithRouteMtu(Slave slave, HostView view, ObservedKernel kernel) =>
        DesiredEncryption.GetRouteMtu(slave.Mtu, view.Networks.GetValueOrDefault(slave.Network), kernel)
            is > 0
                and var mtu
            ? slave with
            {
                RouteMtu = mtu,
            }
            : slave;

    public HostEncryption? GetDesired(
        HostView view,
        ObservedKernel observed,
        OrphanedLinks orphans,
        List<ServiceRoute> services
    )
    {
        var (models, hosts) = (node.ReadModels, node.ReadModels.Routes.Current.EncryptedHosts);
        var canRotate = hosts.IsCurrent && !models.IsFenced && !hosts.All.Any(h => models.IsHostStale(h.Host));
        var desired = new DesiredEncryption(node.Fabric.EncryptionPort, hosts, node.Clock.GetUtcNow(), canRotate)
        {
            ServiceHosts = services.DistinctBy(s => s.Address).ToImmutableDictionary(s => s.Address, s => s.Holder),
        }.Create(view, observed.Encryption, hasOrphans: orphans.ByNetwork.Count > 0);
        if (desired is not null)
            netlink.WatchTables(reconciler);
        return desired;
    }

    /// <summary>Returns the reason why a container on the network could send plaintext, or null.</summary>
    public KernelFault? Check(NetworkId id, ObservedKernel observed)
    {
        if (
            node.View.Current.Networks.GetValueOrDefault(id) is not { } network
            || DesiredEncryption.Protects(observed.Encryption, network)
        )
        {
            return null;
        }

        var failure = node.ReadModels.Kernel.Current.Failed.FirstOrDefault(f => f.Op is SetEncryption).Fault;
        var text = $"the encryption of network {network.Spec!.Name} is not set up on this host";
        return failure is null ? new(FaultClass.Transient, Errno.EAGAIN, $"{text} yet")
            : failure.Class == FaultClass.Unsupported ? failure with { Text = $"{text}: {failure.Text}" }
            : new(FaultClass.Transient, failure.Errno, $"{text}: {failure.Text}");
    }
}
