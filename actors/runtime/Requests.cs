namespace IpvlanActors.Runtime;

/// <summary>An actor message whose reply is a <typeparamref name="TReply"/> or a refusal.</summary>
public interface IRequest<TReply>
    where TReply : notnull;

/// <summary>A message that is serialized and sent between hosts.</summary>
public interface IClusterMessage;

/// <summary>A message that carries a refusal between hosts.</summary>
public interface IRefusalReply
{
    Refusal Reason { get; }
}

/// <summary>Converts between untyped actor replies and <see cref="Result{T}"/>.</summary>
public static class Requests
{
    /// <exception cref="AskTimeoutException">The actor did not reply in time, or it failed.</exception>
    public static async Task<Result<T>> Request<T>(
        this ICanTell actor,
        IRequest<T> request,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
        where T : notnull => ToResult<T>(await actor.Ask(request, timeout, cancellationToken));

    /// <summary>Sends the value or the first refusal to the sender of a request.</summary>
    internal static void Reply(this IActorRef replyTo, Result result) => replyTo.Tell(result.Refusal ?? result.Message);

    /// <summary>Sends the refusal, or <see cref="Done"/> if it is null.</summary>
    internal static void Reply(this IActorRef replyTo, Refusal? refusal) =>
        replyTo.Tell((object?)refusal ?? Done.Instance);

    private static Result<T> ToResult<T>(object reply)
        where T : notnull =>
        reply switch
        {
            T value => value,
            Refused refused => refused,
            Refusal refusal => refusal,
            IRefusalReply refused => refused.Reason,
            _ => throw new InvalidOperationException(
                $"Expected {typeof(T).Name}, but received {reply.GetType().Name}."
            ),
        };
}
