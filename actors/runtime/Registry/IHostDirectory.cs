using Akka.Actor;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Registry;

/// <summary>Locates the node actors of hosts.</summary>
public interface IHostDirectory
{
    /// <returns>The host's node actor, or null if the host is not currently a member.</returns>
    ICanTell? Find(HostId host);

    /// <summary>The hosts that are reachable members, whether or not they have registered.</summary>
    IEnumerable<HostId> Members => [];

    /// <param name="claimant">The address that claims the host ID.</param>
    /// <param name="mustConfirm">The claimant's journal was copied, moved or restored.</param>
    /// <returns>The address of a member with a stronger claim to the ID, or null.</returns>
    Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm);

    /// <returns>The peer's certificate, or null without TLS or before the handshake.</returns>
    PeerCertificate? GetCertificate(Address address) => null;

    /// <summary>
    /// Marks the unreachable members of a dead or moved host as down. Until then, no member can leave or finish
    /// joining.
    /// </summary>
    /// <param name="except">The host's current address, which is excluded.</param>
    /// <returns>Whether there was such a member.</returns>
    bool DownUnreachable(HostId host, Address? except = null);
}
