namespace IpvlanActors.Runtime;

/// <summary>The non-generic base of request results, for code that only needs to know success or failure.</summary>
public abstract class Result
{
    private protected Result(Refused? refused) => Refused = refused;

    /// <summary>All reasons for the failure, or null on success.</summary>
    public Refused? Refused { get; }

    /// <summary>The first reason for the failure, or null on success.</summary>
    public Refusal? Refusal => Refused?.Reasons[0];

    /// <summary>The value or <see cref="Refused"/>, for sending to an actor.</summary>
    internal abstract object Message { get; }

    public static Result From(Refusal refusal) => (Result<Done>)refusal;
}

/// <summary>A value, or the reasons why a request was refused.</summary>
public sealed class Result<T> : Result
    where T : notnull
{
    private readonly T _value;

    private Result(T value, Refused? refused)
        : base(refused) => _value = value;

    /// <exception cref="InvalidOperationException">The request was refused.</exception>
    public T Value => Refusal is { } refusal ? throw new InvalidOperationException(refusal.Text) : _value;

    internal override object Message => (object?)Refused ?? _value;

    public static implicit operator Result<T>(T value) => new(value, null);

    public static implicit operator Result<T>(Refused refused) => new(default!, refused);

    public static implicit operator Result<T>(Refusal refusal) => new Refused(refusal);

    /// <param name="value">The value, or its type's default if the request was refused.</param>
    public void Deconstruct(out T? value, out Refusal? refusal) => (value, refusal) = (_value, Refusal);

    public TOut Match<TOut>(Func<T, TOut> onSuccess, Func<Refused, TOut> onRefused) =>
        Refused is null ? onSuccess(_value) : onRefused(Refused);

    /// <summary>Converts the value of a successful result.</summary>
    public Result<TOut> Map<TOut>(Func<T, TOut> convert)
        where TOut : notnull => Refused is null ? convert(_value) : Refused;
}

/// <summary>
/// The reply to a refused command. Nothing was changed, unless a reason reports an unknown outcome after a failure or
/// timeout.
/// </summary>
/// <param name="Reasons">All reasons for the refusal. Never empty.</param>
public sealed record Refused(ValueList<Refusal> Reasons)
{
    public Refused(Refusal reason)
        : this([reason]) { }
}

/// <summary>A success reply without a value.</summary>
public sealed record Done
{
    private Done() { }

    public static Done Instance { get; } = new();
}
