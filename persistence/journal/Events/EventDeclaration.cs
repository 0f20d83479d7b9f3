using Google.Protobuf;

namespace IpvlanActors.Journal.Events;

/// <summary>The stored format, the description and the validation of one event type.</summary>
internal abstract class EventDeclaration(string manifest, Type type)
{
    public string Manifest => manifest;

    public Type Type => type;

    public abstract byte[] Encode(object @event);

    public abstract object Decode(byte[] bytes);

    public abstract string Describe(object @event);

    /// <inheritdoc cref="JournalEvents.Validate"/>
    public abstract IEnumerable<string> Validate(string persistenceId, object state, object @event);
}

/// <summary>Declares the events of one kind of stream.</summary>
internal abstract class StreamEvents<TSelf, TEvent, TState>
    where TSelf : StreamEvents<TSelf, TEvent, TState>, new()
{
    private static readonly TSelf Stream = new();

    public static IEnumerable<EventDeclaration> All => Stream.Declare();

    /// <summary>Lists the declarations. An event with several stored formats is written in the last one.</summary>
    protected abstract IEnumerable<EventDeclaration> Declare();

    /// <summary>Runs before each event's own check, which it replaces if it fails.</summary>
    /// <returns>The violation if the stream's subject does not exist at this event, or null.</returns>
    protected virtual string? CheckExists(TEvent @event, TState state) => null;

    /// <summary>The check of an event that may follow any other.</summary>
    protected static Func<TEvent, TState, string, IEnumerable<string>> AlwaysValid { get; } = (_, _, _) => [];

    /// <param name="manifest">The stored name, which must never change.</param>
    protected sealed class Declaration<T, TProto>(string manifest, Func<T, TProto> write)
        : EventDeclaration(manifest, typeof(T))
        where T : class, TEvent
        where TProto : IMessage<TProto>, new()
    {
        private static readonly MessageParser<TProto> Parser = new(() => new());

        public required Func<TProto, T> Read { get; init; }

        /// <summary>Describes the event in one line.</summary>
        public required Func<T, string> Text { get; init; }

        /// <summary>Returns the violations, given the preceding state and the persistence ID.</summary>
        public required Func<T, TState, string, IEnumerable<string>> Check { get; init; }

        public override byte[] Encode(object @event) => write((T)@event).ToByteArray();

        public override object Decode(byte[] bytes) => Read(Parser.ParseFrom(bytes));

        public override string Describe(object @event) => Text((T)@event);

        public override IEnumerable<string> Validate(string persistenceId, object state, object @event) =>
            state is not TState typed ? ["this event type is not valid for this persistence ID"]
            : Stream.CheckExists((T)@event, typed) is { } missing ? [missing]
            : Check((T)@event, typed, persistenceId);
    }
}
