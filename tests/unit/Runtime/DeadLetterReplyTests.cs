using Akka.Actor;
using Akka.Event;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class DeadLetterReplyTests() : ActorTestBase("akka.log-dead-letters = off")
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Each failure that is sent to a finished Ask becomes another dead letter from that Ask.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Late_reply_starts_no_endless_exchange_with_the_dead_letters(bool hasTimedOut)
    {
        var (replies, letters) = (Sys.ActorOf(Props.Create<DeadLetterReplyActor>(false)), CreateTestProbe());
        await replies.Ask<ActorIdentity>(new Identify(null), WaitTimeout);
        Task request = TestActor.Ask<string>("request", hasTimedOut ? TimeSpan.FromMilliseconds(1) : WaitTimeout);
        await ExpectMsgAsync("request", WaitTimeout);
        if (!hasTimedOut)
            LastSender.Tell("first");
        await request.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
        Sys.EventStream.Subscribe(letters, typeof(DeadLetter));

        LastSender.Tell("late");

        await letters.ReceiveNAsync(2, WaitTimeout).ToListAsync();
        await letters.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));
    }

    [Fact]
    public async Task Request_to_a_stopped_actor_fails_without_a_timeout()
    {
        var (replies, stopped) = (Sys.ActorOf(Props.Create<DeadLetterReplyActor>(false)), CreateTestProbe());
        await replies.Ask<ActorIdentity>(new Identify(null), WaitTimeout);
        await stopped.Ref.GracefulStop(WaitTimeout);

        await Assert.ThrowsAsync<RequestAbortedException>(() => stopped.Ref.Ask<string>("request", WaitTimeout));
    }
}
