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
                file.Write(Serialize(events));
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

        var events = lines[1..^1].Select(ParseEvent).ToList();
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

    private static byte[] Serialize(IEnumerable<ExportedEvent> events)
    {
        List<string> lines = [Header(), .. events.Select(FormatEvent)];
        lines.Add(Trailer(lines));
        return Encoding.UTF8.GetBytes(string.Join('\n', lines) + "\n");
    }

    private static string Header() => $$"""{"format":"{{Format}}","version":{{Version}}}""";

    private static string FormatEvent(ExportedEvent e) =>
        $$"""{"id":{{Quote(e.PersistenceId)}},"nr":{{e.SequenceNr}},"event":{{Quote(e.Manifest)}},"payload":"{{Convert.ToBase64String(e.Payload)}}"}""";

    private static string Trailer(IReadOnlyCollection<string> lines) =>
        $$"""{"events":{{lines.Count - 1}},"sha256":"{{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines))))}}"}""";

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    private static ExportedEvent ParseEvent(string line)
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
