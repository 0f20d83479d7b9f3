using System.Globalization;

namespace IpvlanActors.Runtime.Watching;

/// <summary>A client's position in the stream of this node's state changes.</summary>
/// <param name="InstanceId">Identifies the node instance. Versions restart with each instance.</param>
/// <param name="Base">
/// The version at which the client got its initial snapshot. It never saw items removed before then.
/// </param>
/// <param name="Version">The version up to which all changes have been sent.</param>
public readonly record struct StateMark(uint InstanceId, long Base, long Version)
{
    public static bool TryParse(string text, out StateMark mark)
    {
        mark = default;
        if (
            text.Split('.') is not [var instance, var from, var version]
            || !uint.TryParse(
                instance,
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out var instanceId
            )
            || !long.TryParse(from, NumberStyles.None, CultureInfo.InvariantCulture, out var b)
            || !long.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var v)
        )
        {
            return false;
        }

        mark = new(instanceId, b, v);
        return true;
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{InstanceId:x8}.{Base}.{Version}");
}

/// <param name="Reset">Whether the watcher must discard the state it received earlier.</param>
internal readonly record struct StateDelta(ImmutableArray<StateChange> Changes, StateMark Mark, bool Reset, bool More);

/// <summary>
/// Stores each item with the version of its last change, so that clients can resume watching from a version and the
/// node needs no per-client state. Only recent removals are remembered; a client that missed older ones gets the full
/// state.
/// </summary>
/// <param name="instance">Identifies this instance of the node.</param>
/// <param name="maxTombstones">The maximum number of removals to remember.</param>
internal sealed class StateTable(uint instance, int maxTombstones = 10_000)
{
    private readonly Dictionary<(StateItemKind, string), Entry> _entries = [];
    private readonly SortedDictionary<long, Entry> _order = [];
    private readonly Queue<Entry> _tombstones = new();
    private long _version;
    private long _prunedVersion;

    /// <summary>Replaces all items of one kind.</summary>
    public void ReplaceAll(StateItemKind kind, IReadOnlyDictionary<string, StateItem> all)
    {
        foreach (var (key, value) in all)
        {
            if (!_entries.TryGetValue((kind, key), out var existing) || !value.Equals(existing.Value))
                Set(kind, key, value, existing);
        }

        foreach (
            var removed in _entries
                .Values.Where(e => e.Kind == kind && e.Value is not null && !all.ContainsKey(e.Key))
                .ToList()
        )
        {
            Set(kind, removed.Key, null, removed);
        }

        PruneTombstones();
    }

    /// <param name="since">The watcher's last position, or null for the full state.</param>
    public StateDelta GetChangesSince(StateMark? since, int limit, Func<StateItem, bool> filter)
    {
        var canResume =
            since is { } s
            && s.InstanceId == instance
            && s.Version <= _version
            && Math.Max(s.Base, s.Version) >= _prunedVersion;
        var mark = canResume ? since!.Value : new(instance, _version, 0);
        var changes = ImmutableArray.CreateBuilder<StateChange>();
        foreach (var entry in GetEntriesAfter(mark.Version))
        {
            if (changes.Count == limit)
                return new(changes.ToImmutable(), mark, !canResume, More: true);
            mark = mark with { Version = entry.Version };
            if (ShouldSend(entry, canResume, mark.Base) && filter(entry.Value ?? entry.Last))
                changes.Add(new(entry.Kind, entry.Key, entry.Value));
        }

        return new(changes.ToImmutable(), mark with { Version = _version }, !canResume, More: false);
    }

    /// <summary>
    /// Sends a removal only if it follows the watcher's initial snapshot. The watcher never saw items removed earlier.
    /// </summary>
    private static bool ShouldSend(Entry entry, bool canResume, long baseVersion) =>
        entry.Value is not null || (canResume && entry.Version > baseVersion);

    /// <summary>
    /// Returns the entries changed after a version. Searches from the newest if there are only a few.
    /// </summary>
    private IEnumerable<Entry> GetEntriesAfter(long version) =>
        _version - version > _order.Count
            ? _order.Values.SkipWhile(e => e.Version <= version)
            : EnumerateNewestFirst(version).Reverse();

    private IEnumerable<Entry> EnumerateNewestFirst(long version)
    {
        for (var v = _version; v > version; v--)
        {
            if (_order.TryGetValue(v, out var entry))
                yield return entry;
        }
    }

    private void Set(StateItemKind kind, string key, StateItem? value, Entry? existing)
    {
        if (existing is not null)
            _order.Remove(existing.Version);
        var entry = new Entry(++_version, kind, key, value, value ?? existing!.Last);
        _entries[(kind, key)] = entry;
        _order[entry.Version] = entry;
        if (value is null)
            _tombstones.Enqueue(entry);
    }

    private void PruneTombstones()
    {
        while (_tombstones.Count > maxTombstones)
        {
            var entry = _tombstones.Dequeue();
            if (!ReferenceEquals(_entries.GetValueOrDefault((entry.Kind, entry.Key)), entry))
                continue; // the item was re-added
            _entries.Remove((entry.Kind, entry.Key));
            _order.Remove(entry.Version);
            _prunedVersion = entry.Version;
        }
    }

    /// <param name="Last">The last non-null value, used to match filters after removal.</param>
    private sealed record Entry(long Version, StateItemKind Kind, string Key, StateItem? Value, StateItem Last);
}
