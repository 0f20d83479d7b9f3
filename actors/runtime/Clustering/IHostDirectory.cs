using Akka.Actor;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Where to reach a host's node.</summary>
public interface IHostDirectory
{
    /// <returns>None: the host is not a member of the cluster now.</returns>
    ICanTell? Find(HostId host);

    /// <summary>The hosts that are reachable members, whether or not they have registered.</summary>
    IEnumerable<HostId> Members => [];

    /// <param name="asker">Where somebody says that it is the host.</param>
    /// <param name="mustConfirm">It says so on a journal that was copied, moved or restored.</param>
    /// <returns>Where another member says the same, and is to be believed more; null: nowhere.</returns>
    Address? OtherOf(HostId host, Address asker, bool mustConfirm);

    /// <returns>What whoever is there has shown; null: nothing, as in plain text, or nothing yet.</returns>
    PeerCertificate? CertificateOf(Address address) => null;

    /// <summary>
    /// The host is dead, or lives on at another address: members out of reach that say they are it will not come back
    /// as they were. Until the others know that, none of them can leave, and no newcomer is wholly one of them.
    /// </summary>
    /// <param name="but">Where the host is now.</param>
    /// <returns>Whether there was any.</returns>
    bool DownLost(HostId host, Address? but = null);
}
