using System.Globalization;
using Akka.Actor;
using Akka.Cluster;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Tells the supervisor that an older member does not respond.</summary>
/// <param name="IsThere">The member still accepts TCP connections.</param>
internal sealed record SilentMember(UniqueAddress Member, bool IsThere) : INoSerializationVerificationNeeded;

/// <summary>
/// Checks that older members respond after this host joins. After a restart, remoting on one side can keep addressing
/// the previous instance indefinitely, which disconnects just that pair. Only a new actor system fixes this. The checks
/// end soon after the join, so that a paused member cannot make all others reconnect. Runs inside
/// <see cref="MembershipActor"/>.
/// </summary>
internal sealed class SilentMembers(Cluster cluster, IActorContext context, IActorRef supervisor)
{
    private const string Question = "do you hear me, ";

    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(500);

    /// <summary>Must exceed Akka's retry-gate-closed-for.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Until = TimeSpan.FromMinutes(1);

    /// <summary>When each member last replied, or was first probed.</summary>
    private readonly Dictionary<UniqueAddress, TimeSpan> _heard = [];
    private TimeSpan _asked = -Every;

    /// <returns>Whether the reply belongs to one of this class's probes.</returns>
    public bool Hear(ActorIdentity answer, TimeSpan now)
    {
        if (answer.MessageId is not string id || !id.StartsWith(Question, StringComparison.Ordinal))
            return false;
        if (_heard.Keys.FirstOrDefault(m => QuestionTo(m) == id) is { } member)
            _heard[member] = now;
        return true;
    }

    /// <param name="now">Time since the connection opened.</param>
    public void Look(TimeSpan now)
    {
        if (now > Until || now - _asked < Every)
            return;
        _asked = now;
        var members = cluster.State.Members;
        var self = members.First(m => m.UniqueAddress == cluster.SelfUniqueAddress);
        var elders = members.Where(m =>
            m.Status is MemberStatus.Up or MemberStatus.WeaklyUp
            && MemberRoles.HostOf(m) is not null
            && m.IsOlderThan(self)
        );
        foreach (var member in elders.Select(m => m.UniqueAddress))
        {
            if (!_heard.TryAdd(member, now) && now - _heard[member] >= Patience)
            {
                _heard[member] = now; // keep probing, regardless of the result
                Knock(member);
            }

            context
                .ActorSelection($"{member.Address}/user/{MembershipActor.Name}")
                .Tell(new Identify(QuestionTo(member)), context.Self);
        }
    }

    private void Knock(UniqueAddress member) =>
        SeedProbe
            .At([member.Address])
            .PipeTo(supervisor, context.Self, success: open => new SilentMember(member, IsThere: open is not null));

    private static string QuestionTo(UniqueAddress member) =>
        string.Create(CultureInfo.InvariantCulture, $"{Question}{member.Address} {member.Uid}?");
}
