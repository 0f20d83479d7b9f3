using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Verifies that callers can distinguish retryable errors from bugs, and that bugs are logged.</summary>
public class FaultsTests()
    : ActorTestBase(
        "akka.loglevel = WARNING, akka.stdout-loglevel = OFF, akka.loggers = [\"Akka.TestKit.TestEventListener, "
            + "Akka.TestKit\"]"
    )
{
    [Fact]
    public void Query_timeout_is_reported_as_retryable()
    {
        foreach (
            var late in (Exception[])
                [
                    new AskTimeoutException("50 s"),
                    new TaskCanceledException(),
                    new AggregateException(new AskTimeoutException("50 s")),
                ]
        )
        {
            Assert.Equal(RefusalCodes.NotReady, Faults.ToRefusal(Sys.Log, late, "GET /", isMutating: false).Code);
        }
    }

    /// <summary>
    /// If a timeout were reported as a failure, the caller might create the resource twice or leak it.
    /// </summary>
    [Fact]
    public void Command_timeout_is_reported_as_an_unknown_outcome()
    {
        var refusal = Faults.ToRefusal(Sys.Log, new AskTimeoutException("50 s"), "POST /v1/networks", isMutating: true);
        Assert.Equal(RefusalCodes.OutcomeUnknown, refusal.Code);
        const string Text =
            "POST /v1/networks timed out (50 s) and may have taken effect. Check the current state before retrying";
        Assert.Contains(Text, refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Unexpected_exception_is_logged_and_reported_as_an_internal_error() =>
        EventFilter
            .Exception<InvalidCastException>(contains: "GET / failed")
            .ExpectOne(() =>
                Assert.Equal(
                    RefusalCodes.InternalError,
                    Faults.ToRefusal(Sys.Log, new InvalidCastException("no"), "GET /", isMutating: false).Code
                )
            );

    [Fact]
    public async Task Exception_in_a_handler_is_an_internal_error()
    {
        await using var host = new TestHost();
        var refusal = await (await host.Start()).AssertRefusedWithoutChanges(new FailingCommand());
        Assert.Equal(RefusalCodes.InternalError, refusal.Code);
        Assert.Contains("the command failed with an internal error", refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Error_for_a_request_that_never_started_is_recognized_in_current_and_older_wording()
    {
        Assert.True(FailureReplies.IsNotStarted(FailureReplies.NotStarted));
        Assert.True(FailureReplies.IsNotStarted(new(RefusalCodes.JournalFailed, "the node stopped, or failed")));
        Assert.False(FailureReplies.IsNotStarted(new(RefusalCodes.JournalFailed, "failed to write to the journal")));
        Assert.False(FailureReplies.IsNotStarted(FailureReplies.Interrupted));
    }

    private sealed record FailingCommand() : AdminCommand<Done>(CommandQueue.Endpoints)
    {
        public override Refusal? CheckLimits() => null;

        public override Task<Result<Done>> Handle(CommandContext context) => throw new InvalidCastException();
    }
}
