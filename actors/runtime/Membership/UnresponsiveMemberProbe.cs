using System.Globalization;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Membership;

/// <summary>Tells the supervisor that an older member does not respond.</summary>
/// <param name="IsListening">The member still accepts TCP connections.</param>
internal sealed record MemberUnresponsive(UniqueAddress Member, bool IsListening) : INoSerializationVerificationNeeded;

/// <summary>
/// Checks that existing members respond after this host joins the cluster. After a restart, Akka.Remote can keep
/// sending to a peer's previous process, which disconnects the two hosts until the actor system is re-created. Probing
/// stops after a minute, so that a paused member cannot make all others reconnect. Runs inside
/// <see cref="MembershipActor"/>.
/// </summary>
internal sealed class UnresponsiveMemberProbe(Cluster cluster, IActorContext context, IActorRef supervisor)
{
    private const string ProbeIdPrefix = "do you hear me, ";

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Must exceed retry-gate-closed-for, the time for which Akka avoids a peer after a failure.</summary>
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbeWindow = TimeSpan.FromMinutes(1);

    /// <summary>When each member last replied, or was first probed.</summary>
    private readonly Dictionary<UniqueAddress, TimeSpan> _lastReplyAt = [];
    private TimeSpan _lastProbeAt = -ProbeInterval;

    /// <returns>True if the message is a reply to a probe, or false if it is unrelated.</returns>
    public bool TryHandleReply(ActorIdentity reply, TimeSpan now)
    {
        if (reply.MessageId is not string id || !id.StartsWith(ProbeIdPrefix, StringComparison.Ordinal))
            return false;
        if (_lastReplyAt.Keys.FirstOrDefault(m => GetProbeId(m) == id) is { } member)
            _lastReplyAt[member] = now;
        return true;
    }

    /// <param name="now">Time since the connection opened.</param>
    public void Probe(TimeSpan now)
    {
        if (now > ProbeWindow || now - _lastProbeAt < ProbeInterval)
            return;
        _lastProbeAt = now;
        var members = cluster.State.Members;
        var self = members.First(m => m.UniqueAddress == cluster.SelfUniqueAddress);
        var olderMembers = members.Where(m =>
            m.Status is MemberStatus.Up or MemberStatus.WeaklyUp
            && MemberRoles.GetHostId(m) is not null
            && m.IsOlderThan(self)
        );
        foreach (var member in olderMembers.Select(m => m.UniqueAddress))
        {
            if (!_lastReplyAt.TryAdd(member, now) && now - _lastReplyAt[member] >= ReplyTimeout)
            {
                _lastReplyAt[member] = now; // keep probing, regardless of the result
                ProbeTcp(member);
            }

            context
                .ActorSelection($"{member.Address}/user/{MembershipActor.Name}")
                .Tell(new Identify(GetProbeId(member)), context.Self);
        }
    }

    private void ProbeTcp(UniqueAddress member) =>
        SeedProbe
            .FindListening([member.Address])
            .PipeTo(supervisor, context.Self, success: open => new MemberUnresponsive(
                member,
                IsListening: open is not null
            ));

    private static string GetProbeId(UniqueAddress member) =>
        string.Create(CultureInfo.InvariantCulture, $"{ProbeIdPrefix}{member.Address} {member.Uid}?");
}
