using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Compatibility;

/// <summary>A host that <see cref="LegacyMemberProbe"/> has found, and that this host should join.</summary>
/// <param name="RunsRegistry">True if this host is a member without a registry, and false if it is no member.</param>
internal sealed record ProbedHost(string Address, bool RunsRegistry);

/// <summary>
/// Discovers hosts that run the first build of version 0.9 (463c514), which has no membership actor and responds only
/// to Akka's messages. If such a host has formed a separate cluster, the cluster that runs the registry is the one to
/// keep. Runs inside the membership actor.
/// </summary>
/// <param name="settleTime">How long a host must lack a membership actor. One that is starting also does.</param>
internal sealed class LegacyMemberProbe(IActorContext context, TimeSpan settleTime)
{
    /// <summary>How long to try joining such a host before searching again.</summary>
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    private const string RegistryProbePrefix = "registry ";
    private const string MemberProbePrefix = "cluster ";

    /// <summary>An Akka system actor that exists in every version.</summary>
    private const string AkkaClusterPath = "/system/cluster";

    /// <summary>When each address was first found to run that build.</summary>
    private readonly Dictionary<string, TimeSpan> _foundAt = [];

    /// <summary>Discards the results for a host that has a membership actor.</summary>
    public void Reset(string address) => _foundAt.Remove(address);

    /// <summary>Handles the reply to a probe, or to a lookup that did not find a host's membership actor.</summary>
    /// <returns>The host to join, or null.</returns>
    public ProbedHost? OnReply(ActorIdentity reply, bool isMember, TimeSpan now)
    {
        var (id, exists) = (reply.MessageId as string ?? "", reply.Subject is not null);
        if (id.StartsWith(RegistryProbePrefix, StringComparison.Ordinal))
            return exists ? new(id[RegistryProbePrefix.Length..], RunsRegistry: true) : null;
        if (id.StartsWith(MemberProbePrefix, StringComparison.Ordinal))
            return OnMemberProbed(id[MemberProbePrefix.Length..], exists, isMember, now);
        if (id.Length > 0) // the host is down or runs that build
            Probe(id, AkkaClusterPath, MemberProbePrefix);
        return null;
    }

    private ProbedHost? OnMemberProbed(string address, bool exists, bool isMember, TimeSpan now)
    {
        if (!exists)
        {
            Reset(address);
            return null;
        }

        if (_foundAt.TryAdd(address, now) || now - _foundAt[address] < settleTime)
            return null;
        if (!isMember)
            return new(address, RunsRegistry: false);
        if (ClusterRoster.Get(context.System).Current.Registry is null)
            Probe(address, ClusterPaths.Registry, RegistryProbePrefix);
        return null;
    }

    private void Probe(string address, string path, string prefix) =>
        context.ActorSelection(address + path).Tell(new Identify(prefix + address), context.Self);
}
