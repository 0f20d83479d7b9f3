using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Transfer;

/// <summary>
/// A storage-independent export format: a header line, one JSON line per event, and a trailer with the event count and
/// the SHA-256 of the preceding lines, which detects truncation.
/// </summary>
public static class ExportFile
{
    /// <summary>The maximum size of an export. An import holds all its events in memory.</summary>
    public const int MaxMebibytes = 1024;

    /// <summary>The maximum size of one line. The longest is the baseline of a compacted registry.</summary>
    public const int MaxLineMebibytes = 64;

    private const string TrailerStart = """{"events":""";
    private const string Format = "ipvlan-journal";
    private const int Version = 1;

    /// <exception cref="IOException">The file exists, cannot be written, or would be too large.</exception>
    public static void Write(string path, IReadOnlyCollection<ExportedEvent> events)
    {
        var fullPath = Path.GetFullPath(path);
        if (Path.Exists(fullPath))
            throw new IOException($"export file {fullPath} already exists. Specify a different file.");
        var tempPath = Path.Combine(
            Path.GetDirectoryName(fullPath)!,
            $".{Path.GetFileName(fullPath)}.{Guid.NewGuid():N}"
        );
        try
        {
            using (var file = new FileStream(tempPath, FileMode.CreateNew))
            {
                Serialize(events, file, fullPath);
                file.Flush(flushToDisk: true);
            }

            DurableFile.Rename(tempPath, fullPath);
        }
        finally
        {
            File.Delete(tempPath);
        }
    }

    /// <returns>The events, verified to be readable and numbered consecutively from 1 for each ID.</returns>
    /// <exception cref="InvalidDataException">The file is not an export, or is truncated or modified.</exception>
    /// <exception cref="IOException">The file cannot be read, or is too large.</exception>
    /// <exception cref="UnreadableEventException">This version cannot read an event.</exception>
    public static IReadOnlyList<ExportedEvent> Read(string path)
    {
        var events = Deserialize(path);
        foreach (var stream in events.GroupBy(e => e.PersistenceId))
        {
            if (stream.Select((e, index) => e.SequenceNr == index + 1).Contains(false))
            {
                throw new InvalidDataException(
                    $"{path}: the events of {stream.Key} are not numbered consecutively from 1."
                );
            }
        }

        foreach (var @event in events)
            @event.Read();
        return events;
    }

    private static void Serialize(IReadOnlyCollection<ExportedEvent> events, FileStream file, string path)
    {
        using var hash = StartHash();
        WriteLine(Header());
        foreach (var line in events.Select(FormatEvent))
        {
            AddLine(hash, line);
            WriteLine(line);
        }

        WriteLine(Trailer(events.Count, hash));

        void WriteLine(string line)
        {
            file.Write(Encoding.UTF8.GetBytes(line + "\n"));
            CheckSize(path, file.Position, line.Length);
        }
    }

    /// <summary>Reads the events and verifies the checksum. Stops at the first line that cannot be right.</summary>
    private static List<ExportedEvent> Deserialize(string path)
    {
        using var reader = new StreamReader(path);
        var start = new char[Header().Length];
        reader.ReadBlock(start);
        using var lines = ReadLines(reader, path, start.Length).GetEnumerator();
        if (new string(start) != Header() || !lines.MoveNext() || lines.Current.Length > 0)
        {
            throw new InvalidDataException(
                $"{path} is not a supported journal export. Its first line must be {Header()}"
            );
        }

        if (reader.BaseStream.CanSeek)
            CheckSize(path, reader.BaseStream.Length, lineLength: 0);
        using var hash = StartHash();
        var events = new List<ExportedEvent>();
        while (lines.MoveNext())
        {
            if (lines.Current.StartsWith(TrailerStart, StringComparison.Ordinal))
            {
                return lines.Current == Trailer(events.Count, hash) && !lines.MoveNext()
                    ? events
                    : throw Damaged("the checksum does not match");
            }

            AddLine(hash, lines.Current);
            events.Add(ParseEvent(lines.Current) ?? throw Damaged($"line {events.Count + 2} is not an event"));
        }

        throw Damaged("the checksum is missing");

        InvalidDataException Damaged(string cause) =>
            new($"{path} is truncated or modified: {cause}. Export the journal again.");
    }

    /// <summary>Reads lines within the size limits, which a pipe or a device does not reveal in advance.</summary>
    /// <param name="length">The number of characters that have been read. An export is ASCII.</param>
    private static IEnumerable<string> ReadLines(StreamReader reader, string path, long length)
    {
        var (buffer, line) = (new char[8192], new StringBuilder());
        while (reader.Read(buffer) is var count and > 0)
        {
            length += count;
            for (int start = 0, end; start < count; start = end + 1)
            {
                end = Array.IndexOf(buffer, '\n', start, count - start) is var found and >= 0 ? found : count;
                CheckSize(path, length, line.Append(buffer, start, end - start).Length);
                if (end < count)
                {
                    yield return line.ToString().TrimEnd('\r');
                    line.Clear();
                }
            }
        }

        if (line.Length > 0)
            yield return line.ToString();
    }

    private static void CheckSize(string path, long length, int lineLength)
    {
        if (length > MaxMebibytes << 20 || lineLength > MaxLineMebibytes << 20)
        {
            throw new IOException(
                $"{path} exceeds the limit of {MaxMebibytes} MiB for an export, or {MaxLineMebibytes} MiB for a line. "
                    + "Run 'ipvland journal compact' before exporting, or use 'ipvland journal backup'."
            );
        }
    }

    private static IncrementalHash StartHash()
    {
        var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(Header()));
        return hash;
    }

    private static void AddLine(IncrementalHash hash, string line) =>
        hash.AppendData(Encoding.UTF8.GetBytes("\n" + line));

    private static string Header() => $$"""{"format":"{{Format}}","version":{{Version}}}""";

    private static string FormatEvent(ExportedEvent e) =>
        $$"""{"id":{{Quote(e.PersistenceId)}},"nr":{{e.SequenceNr}},"event":{{Quote(e.Manifest)}},"payload":"{{Convert.ToBase64String(e.Payload)}}"}""";

    private static string Trailer(int events, IncrementalHash hash) =>
        $$"""{{TrailerStart}}{{events}},"sha256":"{{Convert.ToHexStringLower(hash.GetCurrentHash())}}"}""";

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    /// <returns>The event, or null if the line is not one.</returns>
    private static ExportedEvent? ParseEvent(string line)
    {
        try
        {
            using var json = JsonDocument.Parse(line);
            var e = json.RootElement;
            return (e.GetProperty("id").GetString(), e.GetProperty("event").GetString()) is ({ } id, { } manifest)
                ? new(id, e.GetProperty("nr").GetInt64(), manifest, e.GetProperty("payload").GetBytesFromBase64())
                : null;
        }
        catch (Exception e)
            when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }
}
