namespace IpvlanActors.Journal;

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
}
