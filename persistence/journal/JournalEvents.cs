using System.Collections.Frozen;
using System.Collections.Immutable;
using Google.Protobuf;
using IpvlanActors.Journal.Events;

namespace IpvlanActors.Journal;

/// <summary>
/// Serializes events without an actor system. The manifest is the event's name and never changes: a changed event gets
/// a new name (<c>AddressAllocated.v2</c>), and the old one must stay readable.
/// </summary>
public static class JournalEvents
{
    private static readonly EventDeclaration[] Declarations =
    [
        .. RegistryEvents.All,
        .. NetworkEvents.All,
        .. HostEvents.All,
        .. HostNetworkEvents.All,
        .. EndpointEvents.All,
    ];

    // A type with several stored formats is written in the latest one.
    private static readonly FrozenDictionary<Type, EventDeclaration> ByType = Declarations
        .GroupBy(f => f.Type)
        .ToFrozenDictionary(g => g.Key, g => g.Last());

    private static readonly FrozenDictionary<string, EventDeclaration> ByManifest = Declarations.ToFrozenDictionary(
        f => f.Manifest,
        StringComparer.Ordinal
    );

    /// <summary>All stored event type names (manifests) that this version can read.</summary>
    public static ImmutableArray<string> Manifests { get; } = [.. Declarations.Select(f => f.Manifest)];

    public static string Manifest(object @event) => GetDeclaration(@event).Manifest;

    /// <summary>
    /// Serializes an event and reads it back, so that an unreadable event fails the command instead of the next
    /// startup.
    /// </summary>
    public static byte[] Write(object @event)
    {
        var declaration = GetDeclaration(@event);
        var bytes = declaration.Encode(@event);
        Decode(declaration, bytes);
        return bytes;
    }

    /// <exception cref="UnreadableEventException">The manifest is unknown or the payload is invalid.</exception>
    public static object Read(string manifest, byte[] bytes) =>
        ByManifest.TryGetValue(manifest, out var declaration)
            ? Decode(declaration, bytes)
            : throw new UnreadableEventException(manifest, "this version does not support the event type");

    public static Stamp GetStamp(object @event) =>
        @event switch
        {
            RegistryEvent e => e.Stamp,
            NetworkEvent e => e.Stamp,
            HostEvent e => e.Stamp,
            HostNetworkEvent e => e.Stamp,
            EndpointEvent e => e.Stamp,
            _ => throw UnknownEventError(@event),
        };

    /// <summary>
    /// Validates an event against the preceding state. The daemon never violates these rules, so a violation indicates
    /// a second writer, a restored copy or a manual edit.
    /// </summary>
    /// <returns>The violations, or an empty sequence if the event is valid.</returns>
    internal static IEnumerable<string> Validate(string persistenceId, object state, object @event) =>
        GetDeclaration(@event).Validate(persistenceId, state, @event);

    internal static EventDeclaration GetDeclaration(object @event) =>
        ByType.TryGetValue(@event.GetType(), out var declaration) ? declaration : throw UnknownEventError(@event);

    private static ArgumentException UnknownEventError(object @event) =>
        new($"{@event.GetType().Name} is not a journal event type.");

    private static object Decode(EventDeclaration declaration, byte[] bytes)
    {
        try
        {
            return declaration.Decode(bytes);
        }
        catch (Exception e) when (UnreadableEventException.IsDecodingError(e))
        {
            throw new UnreadableEventException(declaration.Manifest, e.Message.TrimEnd('.'), e);
        }
    }
}

/// <summary>
/// Thrown for a row that is corrupt or was written by a newer version. Such rows are never skipped, because a node that
/// missed an event could allocate an address twice.
/// </summary>
public sealed class UnreadableEventException : Exception
{
    internal UnreadableEventException(string manifest, string reason, Exception? cause = null)
        : base($"Failed to read event '{manifest}': {reason}.", cause) => Manifest = manifest;

    internal UnreadableEventException(string location, UnreadableEventException cause)
        : base($"{location}: {cause.Message}", cause) => Manifest = cause.Manifest;

    public string Manifest { get; }

    /// <summary>Matches the exceptions that parsing or mapping invalid bytes can throw.</summary>
    internal static bool IsDecodingError(Exception e) =>
        e
            is InvalidProtocolBufferException
                or InvalidDataException
                or FormatException
                or ArgumentException
                or OverflowException;
}
