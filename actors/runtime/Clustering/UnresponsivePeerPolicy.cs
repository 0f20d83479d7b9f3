using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Runtime.Membership;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Reopens the cluster connection, a limited number of times, when a peer accepts TCP connections but does not respond.
/// Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class UnresponsivePeerPolicy(ClusterConnection connection)
{
    /// <summary>Limits the reconnects caused by one unresponsive member, which may be frozen permanently.</summary>
    private const int MaxAttemptsPerMember = 3;

    private readonly Dictionary<UniqueAddress, int> _attempts = [];

    /// <summary>
    /// Peers that have already caused a reconnect while this host searches for its cluster. Keyed by address, because
    /// their instance IDs are unknown.
    /// </summary>
    private readonly HashSet<Address> _hosts = [];

    public void Handle(MemberUnresponsive peer)
    {
        var attempts = _attempts.GetValueOrDefault(peer.Member);
        if (!peer.IsListening || !connection.CanAbort || attempts >= MaxAttemptsPerMember)
            return;
        _attempts[peer.Member] = attempts + 1;
        Reconnect(peer.Member.Address);
    }

    public void Handle(HostUnresponsive peer, IActorRef membership)
    {
        if (_hosts.Add(peer.Host))
            Reconnect(peer.Host);
        else
            membership.Tell(peer); // a new connection did not help
    }

    public void EndSearch() => _hosts.Clear();

    private void Reconnect(Address peer) =>
        connection.Abort($"{peer.HostPort()} accepts TCP connections but does not respond. Rejoining the cluster.");
}
