using System.Runtime.CompilerServices;
using Akka.Cluster;
using Akka.Cluster.Tools.Client;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Gives the receptionist its contacts while this host is not an Akka member: as an agent, or while it waits to rejoin
/// its cluster. The receptionist knows only the members that Akka reports, and without any it accepts no client.
/// </summary>
internal sealed class ClientReferralActor(NodeContext node) : UntypedActor, IWithTimers
{
    public const string Name = "client-referrals";

    /// <summary>The receptionist gives a client three contacts, and this host must be among them.</summary>
    private const int MaxOtherContacts = 2;

    /// <summary>An ordinary restart rejoins sooner, and until then clients are better served by other hosts.</summary>
    private static readonly TimeSpan RejoinGracePeriod = TimeSpan.FromSeconds(10);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly IActorRef _receptionist = ClusterClientReceptionist.Get(Context.System).Underlying;
    private ImmutableArray<UniqueAddress> _others = [];
    private bool _hasReferred;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.MemberUp));
        if (node.View.Current.Host.Cluster is { } known)
            Timers.StartSingleTimer(nameof(ReferClients), new ReferClients(SelectOthers(known)), RejoinGracePeriod);
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReferClients refer:
                Timers.CancelAll();
                _others = refer.Others;
                _cluster.SendCurrentClusterState(Self);
                break;
            case ClusterEvent.CurrentClusterState state when state.Members.All(m => m.Status == MemberStatus.Joining):
                var contacts = _others
                    .Add(_cluster.SelfUniqueAddress)
                    .Select(m => CreateMember(null, m, 0, MemberStatus.Up, [], _cluster.Settings.AppVersion));
                _receptionist.Tell(state.Copy(members: [.. contacts]));
                _hasReferred = true;
                break;
            // A client that asked while this host was the only member would forget its other contacts.
            case ClusterEvent.MemberUp up when _hasReferred && up.Member.Address != _cluster.SelfAddress:
                _cluster.SendCurrentClusterState(_receptionist);
                _hasReferred = false;
                break;
            case ClusterEvent.CurrentClusterState or ClusterEvent.MemberUp:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private ImmutableArray<UniqueAddress> SelectOthers(ClusterMemory known) =>
        [
            .. known
                .Members.Where(m => m.Host != node.Host && m.Address.Length > 0)
                .Select(m => Address.Parse(MembershipSettings.ToAkkaAddress(m.Address, _cluster.SelfAddress)))
                .Take(MaxOtherContacts)
                .Select(address => new UniqueAddress(address, 0)),
        ];

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod, Name = "Create")]
    private static extern Member CreateMember(
        Member? type,
        UniqueAddress address,
        int upNumber,
        MemberStatus status,
        ImmutableHashSet<string> roles,
        Akka.Util.AppVersion version
    );
}
