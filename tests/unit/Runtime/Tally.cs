using Akka.Actor;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Tests.Unit.Runtime;

internal sealed record Take(int Count);

/// <summary>Commands that are decided in order and persisted in a single write.</summary>
internal sealed record TakeBatch(params int[] Counts);

internal sealed record Taken(int Count);

/// <summary>A counter that refuses to exceed ten.</summary>
internal sealed class TallyDecider : IDecider<Take, Taken, int>
{
    public const int Limit = 10;
    public const string TooMany = "too-many";

    private TallyDecider() { }

    public static int Initial => 0;

    public static Decision<Taken> Decide(Take command, int state) =>
        state + command.Count > Limit
            ? Outcome.Refuse<Taken>(TooMany, $"{state} of {Limit} are taken.")
            : Outcome.Accept<Taken>([.. Enumerable.Repeat(new Taken(1), command.Count)]);

    public static int Evolve(int state, Taken @event) => state + @event.Count;
}

/// <summary>
/// The reply to <see cref="Take"/>, with the persisted total and the total seen by the event callback.
/// </summary>
internal sealed record TallyReply(Refusal? Refusal, int Stored, int CallbackTotal);

internal sealed class TallyActor(string id) : DeciderActor<TallyDecider, Take, Taken, int>(id)
{
    private int _callbackTotal;

    protected override void OnEventPersisted(Taken @event) => _callbackTotal += @event.Count;

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Take take:
                Take(take.Count, Sender);
                break;
            case TakeBatch batch:
                var replyTo = Sender;
                PersistAsBatch(() =>
                {
                    foreach (var count in batch.Counts)
                        Take(count, replyTo);
                });
                break;
            case Exception e:
                throw e;
            default:
                Sender.Tell(new TallyReply(null, State, _callbackTotal));
                break;
        }
    }

    private void Take(int count, IActorRef replyTo) =>
        Decide(new(count), refusal => replyTo.Tell(new TallyReply(refusal, State, _callbackTotal)));
}
