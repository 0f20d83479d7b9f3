namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// An event-sourced aggregate, defined by an initial state and pure functions that handle commands and apply events.
/// Every persistent actor wraps one decider.
/// </summary>
public interface IDecider<TCommand, TEvent, TState>
{
    static abstract TState Initial { get; }

    /// <summary>
    /// Handles a command idempotently: repeating it yields no further events. The exceptions are recording a host's
    /// start, and retrying an address block request after a lost reply.
    /// </summary>
    static abstract Decision<TEvent> Decide(TCommand command, TState state);

    /// <summary>
    /// Applies an event. Must not throw or validate, because it also replays the events of every journal format.
    /// </summary>
    static abstract TState Evolve(TState state, TEvent @event);
}

/// <summary>The result of a command: zero or more events, or a refusal.</summary>
public abstract record Decision<TEvent>
{
    private Decision() { }

    public sealed record Accepted(ImmutableArray<TEvent> Events) : Decision<TEvent>;

    public sealed record Refused(Refusal Reason) : Decision<TEvent>;
}

public static class Outcome
{
    public static Decision<TEvent> Accept<TEvent>(params ReadOnlySpan<TEvent> events) =>
        new Decision<TEvent>.Accepted([.. events]);

    public static Decision<TEvent> Refuse<TEvent>(string code, string text) =>
        new Decision<TEvent>.Refused(new(code, text));
}

/// <summary>
/// The reason a request was rejected. <paramref name="Code"/> is stable (see <see cref="RefusalCodes"/>).
/// <paramref name="Text"/> is a human-readable message that names the input, the violated rule and the fix.
/// </summary>
public record Refusal(string Code, string Text)
{
    public sealed override string ToString() => $"{Text} [{Code}]";
}
