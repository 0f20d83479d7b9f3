using System.Runtime.CompilerServices;
using Akka.Cluster;
using Akka.Cluster.Tools.Client;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Gives the receptionist its contacts. It knows only the members that Akka reports as Up, and without any it accepts
/// no client. An agent is no member, and a member does not become Up while another is unreachable.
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

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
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
            case ClusterEvent.IMemberEvent:
                _cluster.SendCurrentClusterState(Self);
                break;
            case ClusterEvent.CurrentClusterState state:
                // A client that asks while this host is the only member must not forget its other contacts.
                var contacts = (
                    state.Members.Count > 1
                        ? state.Members.Select(m => m.UniqueAddress)
                        : _others.Add(_cluster.SelfUniqueAddress)
                ).Select(m => CreateMember(null, m, 0, MemberStatus.Up, [], _cluster.Settings.AppVersion));
                _receptionist.Tell(state.Copy(members: [.. contacts]));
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
