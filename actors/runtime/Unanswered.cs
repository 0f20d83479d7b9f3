using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Runtime;

/// <summary>Nobody will answer any more, and why.</summary>
public sealed class UnansweredException(Refusal why) : AskTimeoutException(why.Text)
{
    public Refusal Why { get; } = why;
}

/// <summary>
/// Whoever asked an actor that failed hears so at once, instead of waiting until his patience ends. He hears no more
/// than is known: what was asked for may have taken effect.
/// </summary>
public static class Unanswered
{
    private const string Askers = "temp";

    /// <summary>What became of something that was under way when its actor stopped, nobody can say.</summary>
    public static Refusal Interrupted { get; } =
        new(
            RefusalCodes.OutcomeUnknown,
            "this was under way when the node stopped, or failed (its log says why), and may have taken effect: "
                + "look, and ask again."
        );

    /// <summary>It waited for something else, which failed.</summary>
    public static Refusal NotBegun { get; } =
        new(
            RefusalCodes.JournalFailed,
            "the node stopped, or failed at something else (its log says why), before it came to this, so nothing "
                + "was done: ask again."
        );

    /// <summary>As an answer within this host, where each question has an answer of its own type.</summary>
    public static object InHost(Refusal why) => new Status.Failure(new UnansweredException(why));

    /// <summary>As an answer of the registry and its networks.</summary>
    public static object ByCluster(Refusal why) => new RegistryRefused(why);

    /// <summary>Only to those who asked and wait: an actor that was merely told something expects no answer.</summary>
    public static void Tell(IActorRef? asker, object answer)
    {
        if (asker is not null && IsAsking(asker))
            asker.Tell(answer, ActorRefs.NoSender);
    }

    public static bool IsAsking(IActorRef asker) => asker.Path is { Elements: [Askers, ..] };
}

/// <summary>
/// An actor that others ask: if it throws at a question, whoever asked hears that nobody knows what became of it.
/// </summary>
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
/// Answers questions that reached nobody, because the actor had stopped that they were for. A
/// <see cref="SupervisingActor"/> sees to those that were for its own.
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
