using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>
/// The test acts as the supervisor that runs the queue, and the test actor as the registry of a single-node cluster.
/// </summary>
[Trait("run", "ci")]
public sealed class RegistryRequestQueueTests : ActorTestBase
{
    private static readonly Config Alone = ConfigurationFactory.ParseString(
        $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.cluster.roles = ["{{MemberRoles.Registry}}"]
        """
    );

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(100);
    private static readonly Stamp Stamp = new(DateTimeOffset.UnixEpoch, HostId.Parse(new('1', 32)));

    private readonly FakeTimeProvider _clock = new();
    private readonly TestProbe _supervisor;
    private readonly TestProbe _caller;
    private readonly ClusterConnection _connection;
    private readonly RegistryRequestQueue _queue;

    public RegistryRequestQueueTests()
        : base(Alone)
    {
        (_supervisor, _caller) = (CreateTestProbe(), CreateTestProbe());
        var node = new NodeContext(
            Stamp.Host,
            "h1",
            "boot",
            _clock,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        var status = new ClusterStatus(node, Log);
        _connection = new(ActorRefs.Nobody, null!, status, Log);
        _queue = new(_supervisor, _connection, status, _clock, Log);
    }

    /// <summary>Akka would deliver the request even for a host that is about to be rejected.</summary>
    [Fact]
    public void Request_is_refused_and_not_forwarded_when_admission_times_out()
    {
        Open();
        _queue.OnRegistryLocated(TestActor);
        _queue.Send(Removal('a'), _caller);
        _caller.ExpectNoMsg(Silence);

        Advance(ClusterNodeActor.RequestTimeout);
        ExpectRefusal("still searching for its cluster");
        _queue.Send(Removal('b'), _caller);
        ExpectRefusal("still searching for its cluster");
        ExpectNoMsg(Silence);
    }

    [Fact]
    public void Pending_request_is_refused_when_the_supervisor_stops()
    {
        Open();
        _queue.Send(Removal('a'), _caller);
        _queue.Stop();
        ExpectRefusal("still searching for its cluster");
    }

    [Fact]
    public void Admitted_host_registers_before_it_sends_its_requests_in_order()
    {
        Open();
        _clock.Advance(TimeSpan.FromSeconds(20));
        _queue.OnAdmitted();
        _queue.OnRegistryLocated(TestActor);
        _queue.Send(Removal('a'), _caller);
        _queue.Send(Removal('b'), _caller);
        _queue.Send(new RegisterHostRequest(Stamp, "h1"), _caller);
        ExpectMsg<RegisterHostRequest>();
        ExpectNoMsg(Silence);

        _queue.OnRegistrationEnded();

        ExpectRemoval('a');
        ExpectRemoval('b');
        LastSender.Tell(new NetworkGone(Removal('b').Network));
        _caller.ExpectMsg<NetworkGone>(WaitTimeout);
        _caller.ExpectNoMsg(Silence);
    }

    [Fact]
    public void Only_a_claim_waits_for_a_reconnect_and_only_for_ten_seconds()
    {
        _queue.Send(Removal('a'), _caller);
        ExpectRefusal("not connected to a cluster");
        _queue.Send(Claim('a'), _caller);
        Advance(TimeSpan.FromSeconds(9));
        _queue.Send(Claim('b'), _caller);
        _caller.ExpectNoMsg(Silence);
        Advance(TimeSpan.FromSeconds(1));
        ExpectRefusal("not connected to a cluster");

        Register();
        _queue.OnRegistryLocated(TestActor);

        ExpectMsg(Claim('b'));
    }

    [Fact]
    public void Claim_is_not_sent_after_the_timeout_of_its_caller()
    {
        _queue.Send(Claim('a'), _caller);
        Advance(TimeSpan.FromSeconds(9));
        Register();
        _clock.Advance(TimeSpan.FromSeconds(11));

        _queue.OnRegistryLocated(TestActor);

        ExpectRefusal("timed out after 20 s");
        ExpectNoMsg(Silence);
    }

    [Fact]
    public void Request_that_waited_for_the_registry_is_not_sent_through_a_later_connection()
    {
        Register();
        _queue.Send(Removal('a'), _caller);
        Register();
        _queue.OnRegistryLocated(TestActor);

        ExpectNoMsg(Silence);
        Advance(ClusterNodeActor.RequestTimeout);
        ExpectRefusal("timed out after 15 s");
    }

    [Fact]
    public void Host_does_not_register_after_it_has_asked_to_leave()
    {
        Register();
        _queue.OnRegistryLocated(TestActor);
        _queue.Send(new LeaveClusterRequest(Stamp), _caller);
        _queue.Send(new RegisterHostRequest(Stamp, "h1"), _caller);

        ExpectMsg<LeaveClusterRequest>();
        ExpectNoMsg(Silence);
    }

    [Fact]
    public void Claim_is_repeated_after_a_transient_refusal()
    {
        Register();
        _queue.OnRegistryLocated(TestActor);
        _queue.Send(Claim('a'), _caller);
        ExpectMsg(Claim('a'));
        LastSender.Tell(new RegistryRefused(new(RefusalCodes.NotReady, "it starts")));

        _queue.Enqueue(_supervisor.ExpectMsg<RegistryRequestQueue.Entry>(WaitTimeout));

        ExpectMsg(Claim('a'));
        _caller.ExpectNoMsg(Silence);
    }

    [Fact]
    public void Expired_request_is_not_delivered_when_the_registry_starts()
    {
        StartLocator();
        _queue.Send(Removal('a'), _caller);
        _clock.Advance(ClusterNodeActor.RequestTimeout);
        _queue.Send(Removal('b'), _caller);

        StartRegistry();
        FollowLocator();

        ExpectRemoval('b');
        ExpectRefusal("timed out after 15 s");
        _queue.Send(Removal('c'), _caller);
        ExpectRemoval('c');
    }

    [Fact]
    public void Successor_of_a_registry_gets_the_waiting_and_the_unanswered_requests()
    {
        StartLocator();
        var registry = Watch(StartRegistry());
        FollowLocator();
        _queue.Send(Removal('a'), _caller);
        var first = ExpectRemoval('a');

        Sys.Stop(registry);
        ExpectTerminated(registry, WaitTimeout);
        FollowLocator();
        _queue.Enqueue(_supervisor.ExpectMsg<RegistryRequestQueue.Entry>(WaitTimeout));
        _queue.Send(Removal('b'), _caller);
        StartRegistry();
        FollowLocator();

        ExpectMsg(first, WaitTimeout);
        Assert.NotEqual(first.Stamp.RequestId, ExpectRemoval('b').Stamp.RequestId);
        _supervisor.ExpectNoMsg(Silence);
    }

    [Fact]
    public void Request_is_resent_after_a_lost_majority_until_the_journal_appears_faulty()
    {
        var lost = JournalFault.FromException(new IOException("not the leader"));
        var first = SendRemoval();
        foreach (var refusal in new[] { lost.NotWritten, lost.MaybeWritten, FailureReplies.Interrupted })
        {
            RefuseAndRetry(refusal);
            ExpectMsg(first, WaitTimeout);
        }

        LastSender.Tell(new RegistryRefused(lost.MaybeWritten));
        ExpectRefusal("may have been saved");
    }

    /// <summary>Akka.Remote passes a message to the dead letters while it cannot connect to the recipient.</summary>
    [Fact]
    public void Request_that_was_never_sent_is_repeated()
    {
        var replies = Sys.ActorOf(Props.Create<DeadLetterReplyActor>(true));
        var first = SendRemoval();

        replies.Tell(new Akka.Event.DeadLetter(first, LastSender, Sys.DeadLetters));

        _queue.Enqueue(_supervisor.ExpectMsg<RegistryRequestQueue.Entry>(WaitTimeout));
        ExpectMsg(first, WaitTimeout);
        _caller.ExpectNoMsg(Silence);
    }

    [Fact]
    public void Request_fails_immediately_when_the_disk_is_full()
    {
        SendRemoval();
        var full = new IOException("disk full") { Data = { ["IpvlanActors.Undone"] = true } };
        LastSender.Tell(new RegistryRefused(JournalFault.FromException(full).NotWritten));
        ExpectRefusal("disk full");
    }

    [Fact]
    public void Outcome_stays_unknown_when_the_resent_request_meets_a_database_outage()
    {
        SendRemoval();
        RefuseAndRetry(FailureReplies.Interrupted);
        ExpectRemoval('a');
        LastSender.Tell(new RegistryRefused(new(RefusalCodes.JournalFailed, "the database is down")));
        Assert.Equal(RefusalCodes.OutcomeUnknown, _caller.ExpectMsg<RegistryRefused>(WaitTimeout).Reason.Code);
    }

    /// <summary>After a partition, the announcement can arrive before its sender is reachable again.</summary>
    [Fact]
    public void Locator_leaves_a_deposed_leader_even_if_its_successor_is_not_reachable_yet()
    {
        StartLocator();
        StartRegistry();
        Assert.NotNull(_supervisor.ExpectMsg<RegistryLocated>(WaitTimeout).Registry);
        var successor = Akka.Cluster.Cluster.Get(Sys).SelfUniqueAddress.Uid ^ 1;

        ClusterRoster.Get(Sys).SetLeadership(new(Guid.NewGuid(), 2, 2, successor, 0, []));

        Assert.Null(_supervisor.ExpectMsg<RegistryLocated>(WaitTimeout).Registry);
    }

    private RemoveNetworkRequest SendRemoval()
    {
        Register();
        _queue.OnRegistryLocated(TestActor);
        _queue.Send(Removal('a'), _caller);
        return ExpectRemoval('a');
    }

    private RemoveNetworkRequest ExpectRemoval(char network) =>
        ExpectMsg<RemoveNetworkRequest>(r => r.Network == Removal(network).Network, WaitTimeout);

    private void RefuseAndRetry(Refusal refusal)
    {
        LastSender.Tell(new RegistryRefused(refusal));
        _queue.Enqueue(_supervisor.ExpectMsg<RegistryRequestQueue.Entry>(WaitTimeout));
    }

    private void Open()
    {
        var nobody = ActorRefs.Nobody;
        _connection.OnOpened(new(new(Sys, new([], []), nobody, nobody, nobody, nobody, nobody, nobody, null), ""));
        _queue.OnOpened();
    }

    private void Register()
    {
        Open();
        _queue.OnAdmitted();
        _queue.OnRegistrationEnded();
    }

    private void StartLocator()
    {
        Register();
        Akka.Cluster.Cluster.Get(Sys).Join(Akka.Cluster.Cluster.Get(Sys).SelfAddress);
        Sys.ActorOf(Props.Create<RegistryLocatorActor>(_clock, _supervisor.Ref));
        FollowLocator();
    }

    private void FollowLocator() =>
        _queue.OnRegistryLocated(_supervisor.ExpectMsg<RegistryLocated>(WaitTimeout).Registry);

    private void Advance(TimeSpan time)
    {
        _clock.Advance(time);
        _queue.Flush();
    }

    private void ExpectRefusal(string text) =>
        Assert.Contains(text, _caller.ExpectMsg<RegistryRefused>(WaitTimeout).Reason.Text, StringComparison.Ordinal);

    private IActorRef StartRegistry()
    {
        var test = TestActor;
        return Sys.ActorOf(Props.Create(() => new Manager(test)), ClusterPaths.Registry.Split('/')[2]);
    }

    private static RemoveNetworkRequest Removal(char network) => new(Stamp, NetworkId.Parse(new(network, 32)));

    private static ClaimBlockRequest Claim(char network) =>
        new(Stamp, NetworkId.Parse(new(network, 32)), Prefix.Parse("10.1.0.0/16"), null);

    private sealed class Manager : UntypedActor
    {
        public Manager(IActorRef test) =>
            Context.ActorOf(Props.Create(() => new Singleton(test)), ClusterPaths.Registry.Split('/')[3]);

        protected override void OnReceive(object message) => Unhandled(message);
    }

    private sealed class Singleton(IActorRef test) : UntypedActor
    {
        protected override void OnReceive(object message) => test.Forward(message);
    }
}
