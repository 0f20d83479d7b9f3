using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Locates the node actors of hosts.</summary>
public interface IHostDirectory
{
    /// <returns>The host's node actor, or null if the host is not currently a member.</returns>
    ICanTell? Find(HostId host);

    /// <summary>The hosts that are reachable members, whether or not they have registered.</summary>
    IEnumerable<HostId> Members => [];

    /// <summary>Whether voters replicate the registry's journal.</summary>
    bool HasVoters => false;

    /// <summary>Returns whether the host is reachable and has not announced that it is stopping.</summary>
    bool IsRunning(HostId host) => Find(host) is not null;

    /// <returns>The host's member or agent if it is reachable and its version is too old, or else null.</returns>
    Peer? FindOutdated(HostId host) => null;

    /// <summary>Finds another cluster member that has the same host ID and takes precedence.</summary>
    /// <param name="claimant">The address of the host being checked.</param>
    /// <param name="mustConfirm">Whether that host's journal was copied, moved or restored.</param>
    /// <returns>The other member's address, or null if there is none.</returns>
    Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm);

    /// <summary>
    /// Journals the registered hosts on this host, if it could otherwise take itself for the whole cluster after a
    /// power loss and run a second registry.
    /// </summary>
    /// <param name="host">The host that is registering.</param>
    /// <returns>The pending write, or null if none is needed.</returns>
    Task<Result<Done>>? StoreMembers(HostId host, Address address, Func<Catalogue> getCatalogue) => null;

    /// <returns>The peer's certificate, or null without TLS or before the handshake.</returns>
    PeerCertificate? GetCertificate(Address address) => null;

    /// <returns>The certificate of this host or a reachable one, or null without TLS or if it is unknown.</returns>
    PeerCertificate? GetCertificate(HostId host) => null;

    /// <summary>
    /// Marks a host's unreachable Akka cluster entries as down after it died or changed address. Such entries prevent
    /// all other hosts from joining or leaving the cluster.
    /// </summary>
    /// <param name="except">The host's current address, which is excluded.</param>
    /// <returns>Whether any entry was marked as down.</returns>
    bool DownUnreachable(HostId host, Address? except = null);
}
