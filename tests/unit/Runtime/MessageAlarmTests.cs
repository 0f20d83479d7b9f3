using Akka.Actor;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class MessageAlarmTests
{
    [Fact]
    public async Task Message_is_sent_without_the_thread_pool()
    {
        var recipient = new Recipient();

        AlarmThread.Set(new MessageAlarm(recipient, "poll"), TimeSpan.FromMilliseconds(2));

        Assert.Equal(("poll", false), await recipient.Received.Task.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    private sealed class Recipient : ICanTell
    {
        public TaskCompletionSource<(object Message, bool IsOnThreadPool)> Received { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Tell(object message, IActorRef sender) =>
            Received.TrySetResult((message, Thread.CurrentThread.IsThreadPoolThread));
    }
}
