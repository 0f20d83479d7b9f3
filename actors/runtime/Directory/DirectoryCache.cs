using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Directory;

/// <summary>
/// Stores the other hosts' endpoint feeds in one file. A changed feed is appended, so a save costs one write however
/// many hosts have changed. It is only a cache, so it is not synced to the disk, and reading ends at the first record
/// whose hash does not match. Not thread-safe.
/// </summary>
internal sealed class DirectoryCache(string folder)
{
    private const byte Format = 2;
    private const int HostIdBytes = 16;

    /// <summary>The file is rewritten when it has twice the current entries, plus this many.</summary>
    private const int SpareEntries = 1_000;

    private readonly string _path = Path.Join(folder, "feeds");
    private readonly Dictionary<HostId, FeedDigest> _stored = [];

    /// <summary>The records and items in the file, or null if nothing may be appended to it.</summary>
    private long? _entries;

    /// <summary>Returns a directory with the stored feeds of these hosts.</summary>
    public EndpointDirectory Load(IEnumerable<HostId> hosts)
    {
        var (feeds, directory) = (Read(), EndpointDirectory.Empty);
        foreach (var host in hosts)
        {
            if (!feeds.Remove(host, out var feed))
                continue;
            directory = directory.WithRestored(host, feed);
            _stored[host] = feed.Digest;
        }

        if (feeds.Count > 0)
            _entries = null;
        return directory;
    }

    /// <summary>Writes the feeds that have changed, and drops those of other hosts.</summary>
    /// <returns>The number of items written.</returns>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public int Save(IReadOnlyDictionary<HostId, Feed> feeds)
    {
        var changed = feeds.Where(feed => _stored.GetValueOrDefault(feed.Key) != feed.Value.Digest).ToList();
        var hasDeparted = !_stored.Keys.All(feeds.ContainsKey);
        if (changed.Count == 0 && !hasDeparted)
            return 0;
        var entries = _entries + CountEntries(changed);
        _entries = null; // A failed write may leave a partial record.
        if (!hasDeparted && entries <= (2 * CountEntries(feeds)) + SpareEntries && File.Exists(_path))
        {
            Write(_path, FileMode.Append, changed);
        }
        else
        {
            System.IO.Directory.CreateDirectory(folder);
            (changed, entries) = ([.. feeds], CountEntries(feeds));
            Write($"{_path}.new", FileMode.Create, changed);
            File.Move($"{_path}.new", _path, overwrite: true);
            _stored.Clear();
        }

        _entries = entries;
        changed.ForEach(feed => _stored[feed.Key] = feed.Value.Digest);
        return changed.Sum(feed => feed.Value.Content.Count);
    }

    private static long CountEntries(IEnumerable<KeyValuePair<HostId, Feed>> feeds) =>
        feeds.Sum(feed => 1L + feed.Value.Content.Count);

    private static void Write(string path, FileMode mode, List<KeyValuePair<HostId, Feed>> feeds)
    {
        using var writer = new BinaryWriter(new FileStream(path, mode, FileAccess.Write, FileShare.Read, 65_536));
        foreach (var (host, (mark, content, _)) in feeds)
        {
            writer.Write(Format);
            writer.Write(host.Value.ToByteArray());
            writer.Write(mark.Incarnation);
            writer.Write(mark.Version);
            writer.Write(content.Count);
            foreach (var field in content.Items.SelectMany(i => new[] { i.Key, i.Value }).Prepend(content.Hash))
            {
                writer.Write7BitEncodedInt(field.Length);
                writer.Write(field.Span);
            }
        }
    }

    /// <summary>Returns the last intact feed of each host.</summary>
    private Dictionary<HostId, Feed> Read()
    {
        var (feeds, entries) = (new Dictionary<HostId, Feed>(), 0L);
        try
        {
            using var file = new FileStream(_path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using var reader = new BinaryReader(file);
            for (var length = file.Length; file.Position < length; )
            {
                var (host, feed) = ReadRecord(reader);
                feeds[host] = feed;
                entries += 1 + feed.Content.Count;
            }

            _entries = entries;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            _entries = null;
        }

        return feeds;
    }

    private static (HostId Host, Feed Feed) ReadRecord(BinaryReader reader)
    {
        if (reader.ReadByte() != Format)
            throw new FormatException("a record has an unknown format");
        Span<byte> host = stackalloc byte[HostIdBytes];
        reader.ReadExactly(host);
        var (mark, count) = (new FeedMark(reader.ReadInt64(), reader.ReadInt64()), reader.ReadInt32());
        var (hash, items) = (ReadField(reader), new List<FeedChange>());
        while (items.Count < count)
            items.Add(new(ReadField(reader), ReadField(reader)));
        return Feed.Start(mark, items) is var feed && feed.Content.Hash == hash
            ? (new(new(host)), feed)
            : throw new FormatException("a record does not match its hash");
    }

    private static Octets ReadField(BinaryReader reader) =>
        reader.Read7BitEncodedInt() is >= 0 and <= ushort.MaxValue and var size
            ? Octets.Wrap(reader.ReadBytes(size))
            : throw new FormatException("a field has an invalid length");
}
