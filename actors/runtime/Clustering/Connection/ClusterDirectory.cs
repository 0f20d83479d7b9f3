using Akka.Cluster;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Finds hosts among the reachable members and agents.</summary>
internal sealed class ClusterDirectory(ActorSystem system) : IHostDirectory
{
    /// <summary>This host's state and its host actor, if the registry's journal is on this host.</summary>
    public (HostViewStore View, IActorRef Actor)? LocalHost { get; init; }

    public IEnumerable<HostId> Members => Roster.Primaries.Keys;

    public bool HasVoters => Roster.Leadership is not null;

    private Roster Roster => ClusterRoster.Get(system).Current;

    public ICanTell? Find(HostId host)
    {
        var member = Roster.Primaries.GetValueOrDefault(host);
        return member is null ? null : system.ActorSelection(member.Address + "/user/" + ClusterNodeActor.Name);
    }

    public bool IsRunning(HostId host) => Roster.Primaries.GetValueOrDefault(host) is { IsStaying: true };

    public Peer? FindOutdated(HostId host) =>
        Roster.Primaries.GetValueOrDefault(host) is { IsOutdated: true } peer ? peer : null;

    /// <summary>
    /// Returns another member that uses the same host ID and takes precedence, or null. Normally only an older,
    /// reachable member does. If the registering host's journal was copied or restored, any member with the ID does,
    /// because even an unreachable one may still be allocating addresses.
    /// </summary>
    public Address? FindDuplicate(HostId host, Address claimant, bool mustConfirm)
    {
        var (roster, address) = (Roster, ToGlobal(claimant));
        if (mustConfirm)
            return roster.Peers.FirstOrDefault(p => p.Host == host && p.Address != address)?.Address;
        return roster.Peers.FirstOrDefault(p => p.Address == address) is { } peer
            ? roster.FindOlderDuplicate(peer)?.Address
            : null;
    }

    public Task<Result<Done>>? StoreMembers(HostId host, Address address, Func<Catalogue> getCatalogue)
    {
        // Two or more voters cannot elect a second leader, whatever a host remembers.
        if (
            LocalHost is not { View.Current.Host: { Voters.Length: < 2, Id: { } self } state } local
            || host == self
            || state.Cluster?.Members.Any(m => m.Host == host && m.Address.Length > 0) == true
        )
        {
            return null;
        }

        var addresses = ImmutableDictionary<HostId, string>
            .Empty.Add(host, KnownMembers.HostPort(ToGlobal(address).ToString()))
            .Add(self, KnownMembers.HostPort(Cluster.Get(system).SelfAddress.ToString()));
        return local.Actor.Request(
            new StoreMembers(getCatalogue()) { Addresses = addresses },
            ClusterNodeActor.RequestTimeout
        );
    }

    public PeerCertificate? GetCertificate(Address address) =>
        address.HasGlobalScope ? PeerTable.Of(system).FindHost(address) : null;

    public PeerCertificate? GetCertificate(HostId host) =>
        Roster.Primaries.GetValueOrDefault(host)?.Address is not { } address ? null
        : address == Cluster.Get(system).SelfAddress ? PeerTable.Of(system).Local
        : GetCertificate(address);

    public bool DownUnreachable(HostId host, Address? except = null)
    {
        var excluded = except is null ? null : ToGlobal(except);
        var lost = Roster
            .Peers.Where(m =>
                !m.IsReachable && m.Host == host && m.Address != excluded && m.Status != MemberStatus.Down
            )
            .ToList();
        foreach (var peer in lost)
        {
            if (peer.IsAgent)
                system.ActorSelection($"/user/{RelayActor.Name}").Tell(new DropAgent(peer.Address));
            else
                Cluster.Get(system).Down(peer.Address);
        }

        return lost.Count > 0;
    }

    private Address ToGlobal(Address address) => address.HasGlobalScope ? address : Cluster.Get(system).SelfAddress;
}
