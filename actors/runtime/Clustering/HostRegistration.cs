using Akka.Actor;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Handles the registrations that hosts send on connecting and every few seconds afterwards. Runs inside
/// <see cref="RegistryActor"/>.
/// </summary>
internal sealed class HostRegistration(
    IRegistry registry,
    NodeContext node,
    IHostDirectory hosts,
    RegistryRecovery recovery
)
{
    private readonly Dictionary<HostId, (Guid InstanceId, long Incarnation)> _instances = [];

    public void Register(RegisterHostRequest request, IActorRef asker)
    {
        var host = request.Stamp.Host;
        if (hosts.CertificateOf(asker.Path.Address) is { } certificate && !certificate.IsOfHost(request.Name))
        {
            recovery.Rejected.Add(host);
            asker.Tell(new RegistryRefused(Misnamed(request, asker.Path.Address, certificate)));
            return;
        }

        if (hosts.OtherOf(host, asker.Path.Address, request.MustConfirm) is { } other)
        {
            asker.Tell(new RegistryRefused(Copied(request, other)));
            return;
        }

        var recorded = registry.Decided.IncarnationOf(host);
        var instance = (request.InstanceId, request.Incarnation);
        var isBehind =
            recorded > request.Incarnation
            || (recorded == request.Incarnation && _instances.GetValueOrDefault(host) != instance);
        if (!isBehind)
            _instances[host] = instance;
        var (later, isKnown) = (isBehind ? recorded : 0, registry.Decided.Hosts.ContainsKey(host));
        if (isKnown && !recovery.IsAwaiting(host)) // otherwise only its report shows which cluster its version is from
            recovery.CheckVersion(request);
        var hasHistory =
            (!isKnown && request.Seen > 0)
            || (request.Cluster != default && request.Cluster != registry.Decided.Cluster);
        registry.Decide(
            new RegisterHost(request.Stamp, request.Name, request.Incarnation) { Machine = request.Machine },
            Written.Then(asker, () => Registered(host, later, request.NeedsMerge || hasHistory, asker))
        );
    }

    /// <summary>Refuses unregistered hosts, because their grants could never be reclaimed by host name.</summary>
    public Refusal? RefuseStranger(HostId host)
    {
        if (registry.Decided.Hosts.ContainsKey(host))
            return null;
        return registry.Decided.Forgotten.Contains(host)
            ? new(
                RefusalCodes.Fenced,
                $"host {host} was removed from the cluster and has not registered again. It registers automatically "
                    + "after rejoining. Retry in a few seconds."
            )
            : new(
                RefusalCodes.NotReady,
                $"host {host} has not registered yet. Registration is automatic, so retry in a few seconds."
            );
    }

    /// <param name="later">A recorded incarnation that the host's journal has not reached, or 0.</param>
    private void Registered(HostId host, long later, bool needsMerge, IActorRef asker)
    {
        var isHeir = later == 0 && registry.State.EarlierIdentities(host).Any(h => hosts.Find(h) is null);
        if (!registry.Decided.IsDoubted && (needsMerge || isHeir || recovery.IsAwaiting(host)))
            recovery.MergeReportOf(host, () => Answer(host, later, asker));
        else
            Answer(host, later, asker);
    }

    private void Answer(HostId host, long later, IActorRef asker)
    {
        if (registry.Decided.IsDoubted)
        {
            asker.Tell(recovery.Refuse());
        }
        else
        {
            if (later == 0)
                hosts.DownLost(host, asker.Path.Address);
            registry.Publish();
            asker.Tell(
                new HostKnown(host, registry.Version, later, node.Clock.GetUtcNow())
                {
                    Cluster = registry.State.Cluster,
                    Term = registry.State.Term,
                    RegistryMachine = RegistryClaim.MachineOf(node),
                }
            );
        }

        recovery.Poll(host);
    }

    private static Refusal Misnamed(RegisterHostRequest request, Address at, PeerCertificate certificate) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on the host at {at.HostPort()}: its name is {request.Name}, but its "
                + $"certificate was issued to {certificate.Name}. Create a certificate for {request.Name} with "
                + $"'ipvland certs' and install it, or set ipvland.host.name = {certificate.Name} on that host."
        );

    private static Refusal Copied(RegisterHostRequest request, Address other) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on {request.Name}: its data directory was copied from the host at "
                + $"{other.HostPort()}, so both have host ID {request.Stamp.Host}. Stop one of the two. To run the "
                + "copy as a separate host, give it a new directory with '--data'. If the other host is gone, run "
                + "'ipvlanctl cluster forget HOST'."
        );
}
