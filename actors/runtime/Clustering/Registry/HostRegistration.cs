using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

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

    public void Register(RegisterHostRequest request, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        if (hosts.GetCertificate(replyTo.Path.Address) is { } certificate && !certificate.IsOfHost(request.Name))
        {
            recovery.Rejected.Add(host);
            replyTo.Tell(new RegistryRefused(NameMismatch(request, replyTo.Path.Address, certificate)));
            return;
        }

        if (hosts.FindDuplicate(host, replyTo.Path.Address, request.MustConfirm) is { } other)
        {
            replyTo.Tell(new RegistryRefused(DuplicateHostId(request, other)));
            return;
        }

        var recorded = registry.PendingState.GetIncarnation(host);
        var instance = (request.InstanceId, request.Incarnation);
        var isStale =
            recorded > request.Incarnation
            || (recorded == request.Incarnation && _instances.GetValueOrDefault(host) != instance);
        if (!isStale)
            _instances[host] = instance;
        var (laterIncarnation, isKnown) = (isStale ? recorded : 0, registry.PendingState.Hosts.ContainsKey(host));
        if (isKnown && !recovery.IsAwaiting(host)) // otherwise the host's version may be from another cluster
            recovery.CheckVersion(request);
        var hasHistory =
            (!isKnown && request.SeenVersion > 0)
            || (request.Cluster != default && request.Cluster != registry.PendingState.Cluster);
        registry.Decide(
            new RegisterHost(request.Stamp, request.Name, request.Incarnation)
            {
                Machine = request.Machine,
                FollowsUpdates = request.FollowsUpdates,
            },
            PersistCallback.OnSuccess(replyTo, () =>
                OnRegistered(request, laterIncarnation, request.NeedsMerge || hasHistory, replyTo)
            )
        );
    }

    /// <summary>
    /// Returns an error if the host is not registered. Such a host must not get address blocks, because an operator
    /// needs its registered name to free them later.
    /// </summary>
    public Refusal? CheckRegistered(HostId host)
    {
        if (registry.PendingState.Hosts.ContainsKey(host))
            return null;
        return registry.PendingState.Forgotten.Contains(host)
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

    /// <param name="laterIncarnation">
    /// How many times the host has started according to the registry. 0 unless the host's own journal is outdated.
    /// </param>
    private void OnRegistered(RegisterHostRequest request, long laterIncarnation, bool needsMerge, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        var isSuccessor =
            laterIncarnation == 0 && registry.State.GetEarlierIdentities(host).Any(h => hosts.Find(h) is null);
        if (!registry.PendingState.IsDoubted && (needsMerge || isSuccessor || recovery.IsAwaiting(host)))
            recovery.MergeHostReport(host, () => SendReply(request, laterIncarnation, replyTo));
        else
            SendReply(request, laterIncarnation, replyTo);
    }

    private void SendReply(RegisterHostRequest request, long laterIncarnation, IActorRef replyTo)
    {
        var host = request.Stamp.Host;
        if (registry.PendingState.IsDoubted)
        {
            replyTo.Tell(recovery.Refuse());
        }
        else
        {
            // A restarted registry has no instance IDs, so it reports the start count of every running host as taken.
            var mayBeSameProcess = laterIncarnation == request.Incarnation && !_instances.ContainsKey(host);
            if (laterIncarnation == 0 || mayBeSameProcess)
                hosts.DownUnreachable(host, replyTo.Path.Address);
            registry.Publish();
            replyTo.Tell(
                new HostKnown(host, registry.Version, laterIncarnation, node.Clock.GetUtcNow())
                {
                    Cluster = registry.State.Cluster,
                    Term = registry.State.Term,
                    RegistryMachine = RegistryRolePolicy.GetMachineId(node),
                }
            );
        }

        recovery.Poll(host);
    }

    private static Refusal NameMismatch(RegisterHostRequest request, Address address, PeerCertificate certificate) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on the host at {address.HostPort()}: its name is {request.Name}, but its "
                + $"certificate was issued to {certificate.Name}. Create a certificate for {request.Name} with "
                + $"'ipvland certs' and install it, or set ipvland.host.name = {certificate.Name} on that host."
        );

    private static Refusal DuplicateHostId(RegisterHostRequest request, Address other) =>
        new(
            RefusalCodes.Fenced,
            $"address allocation is disabled on {request.Name}: its data directory was copied from the host at "
                + $"{other.HostPort()}, so both have host ID {request.Stamp.Host}. Stop one of the two. To run the "
                + "copy as a separate host, give it a new directory with '--data'. If the other host is gone, run "
                + "'ipvlanctl cluster forget HOST'. If this host has only changed its address, this clears within "
                + "seconds."
        );
}
