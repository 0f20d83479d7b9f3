using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace IpvlanActors.Daemon.Cli;

/// <summary>The verified content of a <see cref="HostArchive"/>.</summary>
/// <param name="Data">The data directory that was backed up.</param>
/// <param name="IsDataVerified">False for an archive of version 1.2, whose checksums omit that path.</param>
/// <param name="Entries">The headers of the files and directories.</param>
internal sealed record ArchiveContent(string Data, bool IsDataVerified, IReadOnlyList<TarEntry> Entries);

/// <summary>
/// Reads and writes the tar file of a <see cref="HostArchive"/>. tar has no checksums for content, and takes a missing
/// or zeroed header for the end, so extended attributes add them.
/// </summary>
internal static class ArchiveFormat
{
    /// <summary>The maximum size of everything but the journal, which is the first entry.</summary>
    public const int MaxFileBytes = 64 * 1024 * 1024;

    /// <summary>The space that an entry takes in addition to its content.</summary>
    public const int HeaderBytes = 2048;

    /// <summary>The attribute of the journal's entry that names the data directory.</summary>
    private const string DataAttribute = "IPVLAND.data";

    /// <summary>The attribute of the journal's entry with the SHA-256 of the data directory and all headers.</summary>
    private const string ManifestAttribute = "IPVLAND.manifest";

    /// <summary>The attribute with the SHA-256 of an entry's content and name.</summary>
    private const string HashAttribute = "IPVLAND.sha256";

    private const int MagicOffset = 257;
    private const int EndMarkerBytes = 1024;

    /// <summary>Returns whether a file is in the format of tar or gzip.</summary>
    public static bool IsArchive(string file) =>
        ReadStart(file) is var start
        && (IsCompressed(start) || (start.AsSpan(MagicOffset) is var magic && magic.SequenceEqual("ustar"u8)))
        && !start.AsSpan().StartsWith("SQLite"u8);

    /// <summary>Returns the entry for a path with its owner, mode and content. It follows a symbolic link.</summary>
    public static TarEntry Capture(string path, string name)
    {
        using var buffer = new MemoryStream();
        using (var writer = new TarWriter(buffer, leaveOpen: true))
            writer.WriteEntry(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path, name);
        buffer.Position = 0;
        using var reader = new TarReader(buffer);
        return reader.GetNextEntry(copyData: true)!;
    }

    /// <param name="entries">The journal, followed by the other files.</param>
    public static void Write(Stream stream, string data, IReadOnlyList<TarEntry> entries)
    {
        var hashes = entries.Select(GetHash).ToList();
        using var tar = new TarWriter(stream, leaveOpen: true);
        foreach (var (index, entry) in entries.Index())
        {
            var attributes = new Dictionary<string, string> { [HashAttribute] = hashes[index] };
            if (index == 0)
                (attributes[DataAttribute], attributes[ManifestAttribute]) = (data, GetManifest(data, entries, hashes));
            var written = new PaxTarEntry(entry.EntryType, entry.Name, attributes)
            {
                Mode = entry.Mode,
                Uid = entry.Uid,
                Gid = entry.Gid,
                UserName = ((PosixTarEntry)entry).UserName,
                GroupName = ((PosixTarEntry)entry).GroupName,
            };
            if (entry.DataStream is { } content)
                written.DataStream = content;
            tar.WriteEntry(written);
        }
    }

    /// <summary>Verifies the whole archive, and then extracts it into an empty, private directory.</summary>
    /// <exception cref="IOException">The archive is damaged.</exception>
    public static ArchiveContent Extract(string file, string staging)
    {
        try
        {
            using var stream = Open(file, staging);
            var content = Verify(stream);
            stream.Position = 0;
            TarFile.ExtractToDirectory(stream, staging, overwriteFiles: false);
            return content;
        }
        catch (Exception e)
            when (e
                    is InvalidDataException
                        or EndOfStreamException
                        or FormatException
                        or OverflowException
                        or InvalidOperationException
                        or NotSupportedException
                        or ArgumentException
            )
        {
            throw new IOException(
                $"{file} is not a usable backup ({e.Message.TrimEnd('.')}). Nothing was changed. Specify another "
                    + "file written by 'journal backup --all'.",
                e
            );
        }
    }

    private static byte[] ReadStart(string file)
    {
        var start = new byte[MagicOffset + "ustar".Length];
        if (new FileInfo(file) is { Exists: true, Length: > 0 })
        {
            using var stream = File.OpenRead(file);
            stream.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        }

        return start;
    }

    private static bool IsCompressed(byte[] start) => start is [0x1f, 0x8b, ..];

    private static FileStream Open(string file, string staging)
    {
        if (!IsCompressed(ReadStart(file)))
            return File.OpenRead(file);
        var unpacked = Path.Combine(staging, "archive.tar");
        try
        {
            using var source = new GZipStream(File.OpenRead(file), CompressionMode.Decompress);
            using var target = File.Create(unpacked);
            source.CopyTo(target);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException("its compressed data is damaged", e);
        }

        return ReadStart(unpacked).AsSpan().StartsWith("SQLite"u8)
            ? throw new IOException($"{file} is a compressed journal. Unpack it with gunzip, and retry.")
            : File.OpenRead(unpacked);
    }

    private static ArchiveContent Verify(FileStream stream)
    {
        using var tar = new TarReader(stream, leaveOpen: true);
        var (entries, hashes, end) = (new List<TarEntry>(), new List<string>(), 0L);
        while (tar.GetNextEntry() is { } entry)
        {
            end = stream.Position;
            if (entries.Count == 0 && stream.Length - end > MaxFileBytes + EndMarkerBytes)
                throw new InvalidDataException($"it has more than {MaxFileBytes >> 20} MiB besides the journal");
            entries.Add(entry);
            hashes.Add(GetHash(entry));
            if (
                GetAttribute(entry, HashAttribute) != hashes[^1]
                || entry.EntryType is not (TarEntryType.RegularFile or TarEntryType.Directory)
            )
            {
                throw new InvalidDataException($"{entry.Name} does not match its checksum");
            }
        }

        if (entries is not [var journal, ..] || GetAttribute(journal, DataAttribute) is not { } data)
            throw new InvalidDataException("it has no journal");
        if (stream.Length != end + EndMarkerBytes)
            throw new InvalidDataException($"it is truncated or damaged after {entries[^1].Name}");
        var manifest = GetAttribute(journal, ManifestAttribute);
        return manifest is null || manifest == GetManifest(data, entries, hashes)
            ? new(data, IsDataVerified: manifest is not null, entries)
            : throw new InvalidDataException("its list of files does not match its checksum");
    }

    private static string? GetAttribute(TarEntry entry, string name) =>
        (entry as PaxTarEntry)?.ExtendedAttributes.GetValueOrDefault(name);

    private static string GetHash(TarEntry entry)
    {
        var content = SHA256.HashData(entry.DataStream ?? Stream.Null);
        entry.DataStream?.Position = 0;
        return Convert.ToHexStringLower(SHA256.HashData([.. content, .. Encoding.UTF8.GetBytes(entry.Name)]));
    }

    private static string GetManifest(string data, IEnumerable<TarEntry> entries, List<string> hashes)
    {
        var lines = entries
            .Cast<PosixTarEntry>()
            .Zip(hashes, (e, hash) =>
                $"{hash} {(int)e.EntryType} {(int)e.Mode} {e.Uid} {e.Gid} {e.UserName} {e.GroupName}"
            );
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', [data, .. lines]))));
    }
}
