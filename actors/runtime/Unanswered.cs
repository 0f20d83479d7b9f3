using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime;

/// <summary>Indicates that a request will never receive a reply, and carries the reason.</summary>
public sealed class UnansweredException(Refusal why) : AskTimeoutException(why.Text)
{
    public Refusal Why { get; } = why;
}

/// <summary>
/// Fails requests to a failed actor immediately, so that callers do not wait for a timeout. The refusal states whether
/// the request may have taken effect.
/// </summary>
public static class Unanswered
{
    private const string Askers = "temp";

    /// <summary>
    /// The refusal for a request that was in progress when its actor stopped. Its outcome is unknown.
    /// </summary>
    public static Refusal Interrupted { get; } =
        new(
            RefusalCodes.OutcomeUnknown,
            "the node stopped or failed while handling the request (see the ipvland log), and the request may have "
                + "taken effect. Check the current state before retrying."
        );

    /// <summary>The refusal for a request that was queued behind an operation that failed.</summary>
    public static Refusal NotBegun { get; } =
        new(
            RefusalCodes.JournalFailed,
            "the node stopped or failed before it started the request (see the ipvland log). Nothing was changed. It "
                + "is safe to retry."
        );

    /// <summary>Wraps a refusal as a failure for local callers, which each expect a specific reply type.</summary>
    public static object InHost(Refusal why) => new Status.Failure(new UnansweredException(why));

    /// <summary>Wraps a refusal as a reply from the registry or one of its network actors.</summary>
    public static object ByCluster(Refusal why) => new RegistryRefused(why);

    /// <summary>Replies only if the sender used Ask. A sender that used Tell expects no reply.</summary>
    public static void Tell(IActorRef? asker, object answer)
    {
        if (asker is not null && IsAsking(asker))
            asker.Tell(answer, ActorRefs.NoSender);
    }

    public static bool IsAsking(IActorRef asker) => asker.Path is { Elements: [Askers, ..] };
}

/// <summary>An actor that reports an unknown outcome to the caller if it throws while handling a request.</summary>
public abstract class AskedActor : UntypedActor
{
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch
        {
            Unanswered.Tell(Sender, Unanswered.InHost(Unanswered.Interrupted));
            throw;
        }
    }
}

/// <summary>
/// Fails requests that became dead letters because their recipient had stopped. A <see cref="SupervisingActor"/>
/// handles those for its own child.
/// </summary>
internal sealed class UndeliveredActor(bool isMesh) : UntypedActor
{
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));

    protected override void OnReceive(object message)
    {
        if (message is not DeadLetter letter || letter.Recipient.Path.Name == SupervisingActor.InstanceName)
            return;
        if (!isMesh)
            Unanswered.Tell(letter.Sender, Unanswered.InHost(Unanswered.Interrupted));
        else if (letter.Message is IRegistryRequest or TakeFrom or CheckedClaim)
            Unanswered.Tell(letter.Sender, Unanswered.ByCluster(Unanswered.Interrupted));
    }
}
