using Akka.Actor;
using Akka.Cluster;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Discovers hosts of older versions, which have no <see cref="MembershipActor"/> and respond only to Akka's messages.
/// Such a host may have founded its own cluster, in which case the cluster with the registry wins. Runs inside the
/// membership actor.
/// </summary>
internal sealed class OlderMembers(Cluster cluster, IActorContext context)
{
    private const string Registry = "registry ";
    private const string Member = "cluster ";

    /// <summary>An Akka system actor that exists in every version.</summary>
    private const string AkkaCluster = "/system/cluster";

    /// <summary>When each address was first found to run an older version.</summary>
    private readonly Dictionary<string, TimeSpan> _mute = [];

    /// <summary>
    /// Probes an address that has no membership actor, since Akka reports the same for a host that is down.
    /// </summary>
    public void Ask(string address) =>
        context.ActorSelection(address + AkkaCluster).Tell(new Identify(Member + address), context.Self);

    public bool IsOlder(string address) => _mute.ContainsKey(address);

    public void IsNewer(string address) => _mute.Remove(address);

    /// <returns>Whether the reply belongs to one of this class's probes, and the address to join, if any.</returns>
    public (bool IsOurs, string? Join, string? JoinInstead) Hear(ActorIdentity answer, bool isMember, TimeSpan now)
    {
        if (answer.MessageId is not string id)
            return default;
        var isThere = answer.Subject is not null;
        if (id.StartsWith(Registry, StringComparison.Ordinal))
            return (true, null, isThere ? id[Registry.Length..] : null);
        if (!id.StartsWith(Member, StringComparison.Ordinal))
            return default;
        return (true, MayJoin(id[Member.Length..], isThere, isMember, now), null);
    }

    private string? MayJoin(string address, bool isThere, bool isMember, TimeSpan now)
    {
        if (!isThere)
        {
            _mute.Remove(address);
            return null;
        }

        if (_mute.TryAdd(address, now) || now - _mute[address] < OtherMemberships.Settle)
            return null;
        if (!isMember)
            return address;
        if (MemberRoles.RegistryOf(cluster.State) is null)
        {
            context
                .ActorSelection(address + ClusterSystem.RegistryPath)
                .Tell(new Identify(Registry + address), context.Self);
        }
        return null;
    }
}
