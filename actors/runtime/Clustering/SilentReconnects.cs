using Akka.Actor;
using Akka.Cluster;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Reopens the cluster connection, a limited number of times, when a peer accepts TCP connections but does not respond.
/// Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class SilentReconnects(ClusterConnection connection)
{
    /// <summary>One attempt can hit the same race again, but a frozen member must not cause endless attempts.</summary>
    private const int MaxAttemptsPerMember = 3;

    private readonly Dictionary<UniqueAddress, int> _attempts = [];

    /// <summary>Peers that caused a reconnect during the current search, when their instance is unknown.</summary>
    private readonly HashSet<Address> _hosts = [];

    public void Handle(SilentMember silent)
    {
        var attempts = _attempts.GetValueOrDefault(silent.Member);
        if (!silent.IsThere || !connection.IsCalm || attempts >= MaxAttemptsPerMember)
            return;
        _attempts[silent.Member] = attempts + 1;
        Reconnect(silent.Member.Address);
    }

    public void Handle(SilentHost silent, IActorRef membership)
    {
        if (_hosts.Add(silent.Host))
            Reconnect(silent.Host);
        else
            membership.Tell(silent); // a new connection did not help
    }

    public void EndSearch() => _hosts.Clear();

    private void Reconnect(Address silent) =>
        connection.Abort($"{silent.HostPort()} accepts TCP connections but does not respond. Rejoining the cluster.");
}
