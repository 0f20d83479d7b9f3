using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class SupervisedRefTests()
    : ActorTestBase(
        $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        pausing.mailbox-type = "{{typeof(PausingMailbox).AssemblyQualifiedName}}"
        """
    )
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);

    [Fact]
    public void Messages_keep_their_order_when_some_go_through_the_supervisor()
    {
        var actor = Start();
        var messages = Enumerable.Range(0, 2_000).Select(object (n) => n % 50 == 1 ? new Replayed(n) : n).ToList();
        foreach (var burst in messages.Chunk(100))
        {
            foreach (var message in burst)
                actor.Tell(message);
            Assert.Equal(burst, ReceiveN(burst.Length, WaitTimeout));
        }
    }

    [Fact]
    public void Message_for_a_running_instance_does_not_pass_the_supervisor()
    {
        var checks = new ConcurrentQueue<int>();
        var supervised = new Supervised(Props.Create<Reporter>(TestActor))
        {
            // The reference calls this on the sender's thread, and the supervisor again for each message it passes on.
            IsShutdownMessage = message =>
            {
                checks.Enqueue((int)message);
                return false;
            },
        };
        var actor = supervised.Start(Sys);
        actor.Tell(0);
        ExpectMsg(0, WaitTimeout);
        Sys.ActorSelection(actor.Path).Tell(new Identify(1)); // Waits until the supervisor is idle.
        ExpectMsg<ActorIdentity>(WaitTimeout);

        actor.Tell(1);

        ExpectMsg(1, WaitTimeout);
        Assert.Single(checks, n => n == 1);
    }

    [Fact]
    public void Next_instance_gets_the_replayed_message_before_any_other()
    {
        var actor = Start();
        actor.Tell(new Replayed(1));
        ExpectMsg(new Replayed(1), WaitTimeout);
        var watcher = CreateTestProbe(); // The next instance can report before the notice of termination arrives.
        var first = watcher.Watch(LastSender);

        actor.Tell(new InvalidOperationException("injected fault"));
        watcher.ExpectTerminated(first, WaitTimeout);
        actor.Tell(2);

        ExpectMsg(new Replayed(1), WaitTimeout);
        ExpectMsg(2, WaitTimeout);
        Assert.NotEqual(first, LastSender);
    }

    [Fact]
    public void Watcher_is_notified_after_a_shutdown_message()
    {
        var actor = Watch(Start());
        actor.Tell(0);
        ExpectMsg(0, WaitTimeout);

        actor.Tell("stop");

        ExpectTerminated(actor, WaitTimeout);
    }

    [Fact]
    public void Message_whose_delivery_overlaps_with_a_failure_reaches_the_next_instance()
    {
        var props = Props.Create<Reporter>(TestActor).WithMailbox("pausing");
        var actor = new Supervised(props) { ShouldRedeliver = static _ => true }.Start(Sys);
        actor.Tell(0);
        ExpectMsg(0, WaitTimeout);
        var watcher = CreateTestProbe();
        var first = watcher.Watch(LastSender);
        Sys.ActorSelection(actor.Path).Tell(new Identify(1)); // Waits until the supervisor is idle.
        ExpectMsg<ActorIdentity>(WaitTimeout);
        var message = new Lazy<Terminated>(() =>
        {
            first.Tell(new InvalidOperationException("injected fault"));
            return watcher.ExpectTerminated(first, WaitTimeout);
        });

        actor.Tell(message);

        Assert.Same(message, ReceiveOne(WaitTimeout));
        Assert.NotEqual(first, LastSender);
    }

    private IActorRef Start() =>
        new Supervised(Props.Create<Reporter>(TestActor))
        {
            ReplayedTypes = [typeof(Replayed)],
            ShouldRedeliver = static message => message is int,
            IsShutdownMessage = static message => message is "stop",
        }.Start(Sys);

    private sealed record Replayed(int Number);

    private sealed class Reporter(IActorRef test) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Exception fault)
                throw fault;
            if (message is "stop")
                Context.Stop(Self);
            else
                test.Tell(message);
        }
    }

    private sealed class PausingMailbox(Settings settings, Config config)
        : MailboxType(settings, config),
            IProducesMessageQueue<PausingQueue>
    {
        public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new PausingQueue();
    }

    /// <summary>Evaluates a lazy message before adding it, as if the sender's thread were preempted there.</summary>
    private sealed class PausingQueue : UnboundedMessageQueue, IMessageQueue
    {
        void IMessageQueue.Enqueue(IActorRef receiver, Envelope envelope)
        {
            _ = (envelope.Message as Lazy<Terminated>)?.Value;
            Enqueue(receiver, envelope);
        }
    }
}
