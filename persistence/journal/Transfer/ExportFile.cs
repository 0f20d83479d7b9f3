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
    private const string Format = "ipvlan-journal";
    private const int Version = 1;

    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static void Write(string path, IReadOnlyCollection<ExportedEvent> events)
    {
        var full = Path.GetFullPath(path);
        if (Path.Exists(full))
            throw new IOException($"export file {full} already exists. Specify a different file.");
        var unfinished = Path.Combine(Path.GetDirectoryName(full)!, $".{Path.GetFileName(full)}.{Guid.NewGuid():N}");
        try
        {
            using (var file = new FileStream(unfinished, FileMode.CreateNew))
            {
                file.Write(Text(events));
                file.Flush(flushToDisk: true);
            }

            DurableFile.Name(unfinished, full);
        }
        finally
        {
            File.Delete(unfinished);
        }
    }

    /// <returns>The events, verified to be readable and numbered consecutively from 1 for each ID.</returns>
    /// <exception cref="InvalidDataException">The file is not an export, or is truncated or modified.</exception>
    /// <exception cref="UnreadableEventException">This version cannot read an event.</exception>
    public static IReadOnlyList<ExportedEvent> Read(string path)
    {
        var lines = File.ReadAllLines(path);
        if (lines.Length < 2 || lines[0] != Header())
        {
            throw new InvalidDataException(
                $"{path} is not a supported journal export. Its first line must be {Header()}"
            );
        }

        if (lines[^1] != Trailer(lines[..^1]))
        {
            throw new InvalidDataException(
                $"{path} is truncated or modified: the checksum does not match. Export the journal again."
            );
        }

        var events = lines[1..^1].Select(Event).ToList();
        foreach (var stream in events.GroupBy(e => e.PersistenceId))
        {
            if (stream.Select((e, at) => e.SequenceNr == at + 1).Contains(false))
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

    private static byte[] Text(IEnumerable<ExportedEvent> events)
    {
        List<string> lines = [Header(), .. events.Select(Line)];
        lines.Add(Trailer(lines));
        return Encoding.UTF8.GetBytes(string.Join('\n', lines) + "\n");
    }

    private static string Header() => $$"""{"format":"{{Format}}","version":{{Version}}}""";

    private static string Line(ExportedEvent e) =>
        $$"""{"id":{{Quote(e.PersistenceId)}},"nr":{{e.SequenceNr}},"event":{{Quote(e.Manifest)}},"payload":"{{Convert.ToBase64String(e.Payload)}}"}""";

    private static string Trailer(IReadOnlyCollection<string> before) =>
        $$"""{"events":{{before.Count - 1}},"sha256":"{{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', before))))}}"}""";

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    private static ExportedEvent Event(string line)
    {
        using var json = JsonDocument.Parse(line);
        var e = json.RootElement;
        return new(
            e.GetProperty("id").GetString()!,
            e.GetProperty("nr").GetInt64(),
            e.GetProperty("event").GetString()!,
            e.GetProperty("payload").GetBytesFromBase64()
        );
    }
}
