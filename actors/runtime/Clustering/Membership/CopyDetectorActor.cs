using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Ends this host's identity if it runs on a copy of another host's data. It queries the other addresses at which its
/// host ID is recorded or listed. A journal is locked by one process, so a reply with the same ID proves that there are
/// two journals. A host that has only rebooted or changed its address gets no such reply.
/// </summary>
internal sealed class CopyDetectorActor(NodeContext node) : UntypedActor, IWithTimers
{
    public const string Name = "copy-detector";

    private static readonly TimeSpan QueryInterval = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The address that the journal records for this host if it runs at another one, or null.</summary>
    private string? FormerAddress =>
        node.View.Current.Host is { HasHadPeers: true, Cluster: { } known }
        && known.Members.FirstOrDefault(m => m.Host == node.Host)?.Address is { Length: > 0 } recorded
        && recorded != KnownMembers.HostPort(_cluster.SelfAddress.ToString())
            ? MembershipSettings.ToAkkaAddress(recorded, _cluster.SelfAddress)
            : null;

    private Guid ClusterId => node.View.Current.Host.Cluster?.Id ?? default;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(RosterChanged));
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        Self.Tell(new Tick());
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        // A copy that has given up the ID stays silent, so that the original cannot take itself for the copy too.
        if (node.Ended.Task.IsCompleted)
            return;
        switch (message)
        {
            case Tick:
                QueryTwins();
                break;
            case RosterChanged or ClusterEvent.IClusterDomainEvent:
                if (!Timers.IsTimerActive(new Tick()))
                    Timers.StartSingleTimer(new Tick(), new Tick(), QueryInterval / 4);
                break;
            case MembershipQuestion query:
                Sender.Tell(new MembershipAnswer(BuildReport(), query.At) { HasMoved = FormerAddress is not null });
                break;
            case MembershipAnswer reply:
                OnReply(reply, Sender.Path.Address);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private MembershipReport BuildReport() =>
        new(node.Host, ClusterId, 0, 0)
        {
            InstanceId = _cluster.SelfUniqueAddress.Uid,
            ReachableCount = _roster.Current.Self is null ? 0 : 1,
        };

    /// <summary>Repeats while there is an address to query, so that an ordinary host runs no timer.</summary>
    private void QueryTwins()
    {
        var addresses = _roster
            .Current.Peers.Where(p => p.Host == node.Host && p.Address != _cluster.SelfAddress)
            .Select(p => p.Address.ToString())
            .Append(FormerAddress)
            .OfType<string>()
            .ToHashSet();
        foreach (var address in addresses)
            Context.ActorSelection($"{address}/user/{Name}").Tell(new MembershipQuestion(BuildReport(), default));
        if (addresses.Count > 0)
            Timers.StartSingleTimer(new Tick(), new Tick(), QueryInterval);
    }

    private void OnReply(MembershipAnswer reply, Address sender)
    {
        var (twin, roster) = (reply.Report, _roster.Current);
        if (twin.Host != node.Host || twin.Cluster != ClusterId || twin.InstanceId == _cluster.SelfUniqueAddress.Uid)
            return;
        var listed = roster.Peers.FirstOrDefault(p => p.Id == new UniqueAddress(sender, twin.InstanceId));
        if (
            node.IsCopy(
                new(FormerAddress is not null, roster.Self is not null),
                new(reply.HasMoved, twin.IsMember),
                roster.Self is { } self && listed?.IsOlderThan(self) == true
            )
        )
        {
            _log.Error("this host is a copy of the host at {Address}, which has the same host ID", sender.HostPort());
            node.Ended.TrySetResult(IdentityEnd.Duplicated);
        }
    }

    private sealed record Tick;
}
