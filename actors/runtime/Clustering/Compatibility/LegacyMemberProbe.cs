using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Compatibility;

/// <summary>
/// Discovers hosts of older versions, which have no <see cref="MembershipActor"/> and respond only to Akka's messages.
/// If such a host has formed a separate cluster, the cluster that runs the registry is the one to keep. Runs inside the
/// membership actor.
/// </summary>
internal sealed class LegacyMemberProbe(Cluster cluster, IActorContext context)
{
    private const string RegistryProbePrefix = "registry ";
    private const string MemberProbePrefix = "cluster ";

    /// <summary>An Akka system actor that exists in every version.</summary>
    private const string AkkaClusterPath = "/system/cluster";

    /// <summary>When each address was first found to run an older version.</summary>
    private readonly Dictionary<string, TimeSpan> _legacySince = [];

    /// <summary>Checks whether a host that ignores membership queries is down or just runs an older version.</summary>
    public void Probe(string address) =>
        context.ActorSelection(address + AkkaClusterPath).Tell(new Identify(MemberProbePrefix + address), context.Self);

    public void MarkUpgraded(string address) => _legacySince.Remove(address);

    /// <returns>Whether the reply belongs to one of this class's probes, and the address to join, if any.</returns>
    public (bool IsOurs, string? Join, string? JoinInstead) OnReply(ActorIdentity reply, bool isMember, TimeSpan now)
    {
        if (reply.MessageId is not string id)
            return default;
        var exists = reply.Subject is not null;
        if (id.StartsWith(RegistryProbePrefix, StringComparison.Ordinal))
            return (true, null, exists ? id[RegistryProbePrefix.Length..] : null);
        if (!id.StartsWith(MemberProbePrefix, StringComparison.Ordinal))
            return default;
        return (true, GetJoinAddress(id[MemberProbePrefix.Length..], exists, isMember, now), null);
    }

    private string? GetJoinAddress(string address, bool exists, bool isMember, TimeSpan now)
    {
        if (!exists)
        {
            _legacySince.Remove(address);
            return null;
        }

        if (_legacySince.TryAdd(address, now) || now - _legacySince[address] < PartitionResolver.SettleTime)
            return null;
        if (!isMember)
            return address;
        if (ClusterRoster.Get(cluster.System).Current.Registry is null)
        {
            context
                .ActorSelection(address + ClusterPaths.Registry)
                .Tell(new Identify(RegistryProbePrefix + address), context.Self);
        }
        return null;
    }
}
