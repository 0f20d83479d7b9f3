using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Protocol;
using IpvlanActors.Runtime.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Finds hosts among the reachable members.</summary>
internal sealed class ClusterDirectory(ActorSystem system) : IHostDirectory
{
    public IEnumerable<HostId> Members => MemberRoles.GetPrimaryMembers(Cluster.Get(system).State).Keys;

    public ICanTell? Find(HostId host)
    {
        var member = MemberRoles.GetPrimaryMembers(Cluster.Get(system).State).GetValueOrDefault(host);
        return member is null ? null : system.ActorSelection(member.Address + "/user/" + ClusterNodeActor.Name);
    }

    /// <summary>
    /// Returns another member that uses the same host ID and takes precedence, or null. Normally only an older,
    /// reachable member does. If the registering host's journal was copied or restored, any member with the ID does,
    /// because even an unreachable one may still be allocating addresses.
    /// </summary>
    public Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm)
    {
        var (state, address) = (Cluster.Get(system).State, ToGlobal(claimant));
        var self = state.Members.FirstOrDefault(m => m.Address == address);
        return mustConfirm
                ? state.Members.FirstOrDefault(m => MemberRoles.GetHostId(m) == host && m.Address != address)?.Address
            : self is null ? null
            : MemberRoles.FindOlderDuplicate(self, MemberRoles.GetPrimaryMembers(state))?.Address;
    }

    public PeerCertificate? GetCertificate(Address address) =>
        address.HasGlobalScope ? PeerCertificates.Find(system)?.FindHost(address) : null;

    public bool DownUnreachable(HostId host, Address? except = null)
    {
        var cluster = Cluster.Get(system);
        var excluded = except is null ? null : ToGlobal(except);
        var lost = cluster
            .State.Unreachable.Where(m =>
                MemberRoles.GetHostId(m) == host && m.Address != excluded && m.Status != MemberStatus.Down
            )
            .ToList();
        lost.ForEach(m => cluster.Down(m.Address));
        return lost.Count > 0;
    }

    private Address ToGlobal(Address address) => address.HasGlobalScope ? address : Cluster.Get(system).SelfAddress;
}
