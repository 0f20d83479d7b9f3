using System.Formats.Tar;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// The file of <c>journal backup --all</c>: a tar archive of the journal, the cluster keys and the configuration. It
/// omits <c>identity.json</c>, so that any machine can take the host's place.
/// </summary>
/// <param name="configuration">The directory of the configuration, or null to leave that alone.</param>
/// <param name="note">Receives what the operator should know.</param>
internal sealed class HostArchive(string? configuration, Action<string> note, IProgress<JournalProgress> progress)
{
    private const string Configuration = "etc";

    /// <summary>The attribute of the journal's entry that names the data directory.</summary>
    private const string DataAttribute = "IPVLAND.data";

    /// <summary>The attribute with the SHA-256 of an entry's content and name, which tar does not protect.</summary>
    private const string HashAttribute = "IPVLAND.sha256";

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static bool IsArchive(string file)
    {
        const int MagicOffset = 257;
        if (!File.Exists(file))
            return false;
        using var stream = File.OpenRead(file);
        var header = new byte[MagicOffset + 5];
        stream.ReadAtLeast(header, header.Length, throwOnEndOfStream: false);
        return header.AsSpan(MagicOffset).SequenceEqual("ustar"u8) && !header.AsSpan().StartsWith("SQLite"u8);
    }

    public JournalBackup Create(string data, string file)
    {
        if (file == "-")
            throw new IOException("a backup cannot be written to standard output. Specify a file.");
        if (Path.Exists(file))
            throw new IOException($"{file} already exists. Specify another file.");
        var staging = Directory.CreateDirectory(
            $"{Path.GetFullPath(file)}.{Guid.NewGuid():N}",
            Private | UnixFileMode.UserExecute
        );
        try
        {
            var (copy, staged) = (
                Path.Combine(staging.FullName, JournalCommand.FileName),
                Path.Combine(staging.FullName, "archive")
            );
            var journal = JournalBackup.Create(Path.Combine(data, JournalCommand.FileName), copy, progress);
            using (
                var stream = new FileStream(
                    staged,
                    new FileStreamOptions
                    {
                        Mode = FileMode.CreateNew,
                        Access = FileAccess.Write,
                        UnixCreateMode = Private,
                    }
                )
            )
            {
                using (var tar = new TarWriter(stream, leaveOpen: true))
                {
                    Add(tar, copy, JournalCommand.FileName, new() { [DataAttribute] = Path.GetFullPath(data) });
                    AddAll(tar, new EnrolmentStore(data).Folder, EnrolmentStore.FolderName);
                    AddAll(tar, configuration, Configuration);
                }

                stream.Flush(flushToDisk: true);
            }

            File.Move(staged, file);
            return journal with { File = file, Bytes = new FileInfo(file).Length };
        }
        finally
        {
            staging.Delete(recursive: true);
        }
    }

    /// <summary>Restores the journal first, because that verifies it and fails if the node is running.</summary>
    /// <param name="data">The data directory, or null for the one that was backed up.</param>
    public JournalRestore Restore(string file, string? data)
    {
        var (staging, now) = (Directory.CreateTempSubdirectory("ipvland-restore-").FullName, DateTimeOffset.UtcNow);
        var suffix = $".before-restore-{now.ToString("yyyyMMdd-HHmmssfff", CultureInfo.InvariantCulture)}";
        try
        {
            var original = Extract(file, staging);
            data ??= original;
            var result = JournalRestore.Run(
                Path.Combine(data, JournalCommand.FileName),
                Path.Combine(staging, JournalCommand.FileName),
                now,
                progress
            );
            RestoreKeys(new(staging), new(data), suffix);
            if (configuration is not null)
                CopyAll(Path.Combine(staging, Configuration), configuration, suffix);
            else if (Directory.Exists(Path.Combine(staging, Configuration)))
                note("the configuration was not restored, because --data names another directory than it does.");
            return result;
        }
        finally
        {
            Directory.Delete(staging, recursive: true);
        }
    }

    private static IEnumerable<string> List(string? directory) =>
        Directory.Exists(directory)
            ? Directory
                .EnumerateFiles(directory, "*", SearchOption.AllDirectories)
                .Where(path =>
                    File.Exists(new FileInfo(path).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? path)
                )
                .Select(path => Path.GetRelativePath(directory, path))
                .Where(name => !name.Contains(".before-restore-", StringComparison.Ordinal))
            : [];

    private static void AddAll(TarWriter tar, string? directory, string folder)
    {
        foreach (var name in List(directory))
            Add(tar, Path.Combine(directory!, name), $"{folder}/{name}", []);
    }

    private static void Add(TarWriter tar, string path, string name, Dictionary<string, string> attributes)
    {
        using var content = File.OpenRead(path);
        attributes[HashAttribute] = GetHash(name, content);
        content.Position = 0;
        tar.WriteEntry(
            new PaxTarEntry(TarEntryType.RegularFile, name, attributes)
            {
                DataStream = content,
                Mode = File.GetUnixFileMode(content.SafeFileHandle),
            }
        );
    }

    private static string GetHash(string name, Stream content) =>
        Convert.ToHexStringLower(SHA256.HashData([.. SHA256.HashData(content), .. Encoding.UTF8.GetBytes(name)]));

    /// <returns>The data directory that was backed up.</returns>
    private static string Extract(string file, string staging)
    {
        try
        {
            TarFile.ExtractToDirectory(file, staging, overwriteFiles: false);
            using var tar = new TarReader(File.OpenRead(file));
            string? data = null;
            while (tar.GetNextEntry() is { } entry)
            {
                var attributes = (entry as PaxTarEntry)?.ExtendedAttributes;
                if (
                    attributes?.GetValueOrDefault(HashAttribute) != GetHash(entry.Name, entry.DataStream ?? Stream.Null)
                )
                {
                    throw new InvalidDataException($"{entry.Name} does not match its checksum");
                }

                data ??= attributes?.GetValueOrDefault(DataAttribute);
            }

            return data ?? throw new InvalidDataException("it has no journal");
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw new IOException($"{file} is not a usable backup ({e.Message}). Nothing was changed.", e);
        }
    }

    /// <summary>Keeps the present files if they are this host's, because they may have been renewed since.</summary>
    private void RestoreKeys(EnrolmentStore saved, EnrolmentStore present, string suffix)
    {
        if (
            File.Exists(present.RecordPath)
            && AreEqual(saved.KeyPath, present.KeyPath)
            && (AreEqual(saved.AuthorityPath, present.AuthorityPath) || IsRetired(saved, present))
        )
        {
            return;
        }

        if (Directory.Exists(present.Folder))
        {
            Directory.Move(present.Folder, present.Folder + suffix);
            note($"the previous cluster keys are kept in {present.Folder}{suffix}.");
        }

        // The other files have no effect without the record, so it comes last.
        foreach (var name in List(saved.Folder).OrderBy(name => name == Path.GetFileName(saved.RecordPath)))
            present.Write(Path.Combine(present.Folder, name), File.ReadAllText(Path.Combine(saved.Folder, name)));
    }

    private static bool IsRetired(EnrolmentStore saved, EnrolmentStore present)
    {
        try
        {
            var pins = present.Read()?.RetiredAuthorities ?? [];
            return saved.LoadAuthorities().Select(JoinToken.GetPin).Intersect(pins).Any();
        }
        catch (Exception e) when (e is ConfigException or IOException)
        {
            return false; // The restore replaces the damaged files.
        }
    }

    private void CopyAll(string from, string to, string suffix)
    {
        foreach (var name in List(from).Where(name => !AreEqual(Path.Combine(from, name), Path.Combine(to, name))))
        {
            var target = Path.Combine(to, name);
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            if (File.Exists(target))
            {
                File.Move(target, target + suffix);
                note($"the previous {target} is kept as {target}{suffix}.");
            }

            File.Copy(Path.Combine(from, name), target);
        }
    }

    private static bool AreEqual(string first, string second) =>
        File.Exists(first)
        && File.Exists(second)
        && File.ReadAllBytes(first).AsSpan().SequenceEqual(File.ReadAllBytes(second));
}
