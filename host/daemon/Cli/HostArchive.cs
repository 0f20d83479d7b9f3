using System.Formats.Tar;
using System.Globalization;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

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

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public JournalBackup Create(string data, string file)
    {
        if (file == "-")
            throw new IOException("a backup cannot be written to standard output. Specify a file.");
        if (Path.Exists(file))
            throw new IOException($"{file} already exists. Specify another file.");

        // The files are read before anything is written, because the archive may be among them.
        var files = Capture(new EnrolmentStore(data).Folder, EnrolmentStore.FolderName, []);
        files = Capture(configuration, Configuration, files);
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
            using (var content = File.OpenRead(copy))
            using (var stream = CreatePrivate(staged))
            {
                var first = new PaxTarEntry(TarEntryType.RegularFile, JournalCommand.FileName)
                {
                    DataStream = content,
                    Mode = Private,
                };
                ArchiveFormat.Write(stream, Path.GetFullPath(data), [first, .. files]);
                stream.Flush(flushToDisk: true);
            }

            DurableFile.Rename(staged, file);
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
            var content = ArchiveFormat.Extract(file, staging);
            data ??= GetDataDirectory(content, staging, file);
            var result = JournalRestore.Run(
                Path.Combine(data, JournalCommand.FileName),
                Path.Combine(staging, JournalCommand.FileName),
                now,
                progress
            );
            RestoreKeys(content, staging, new(data), suffix);
            if (configuration is not null)
                CopyAll(content, staging, Configuration, configuration, suffix);
            else if (Directory.Exists(Path.Combine(staging, Configuration)))
                note("the configuration was not restored, because --data names another directory than it does.");
            return result;
        }
        finally
        {
            Directory.Delete(staging, recursive: true);
        }
    }

    private static FileStream CreatePrivate(string path) =>
        new(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = Private,
            }
        );

    /// <summary>Accepts a path that has no checksum only if the configuration or a journal confirms it.</summary>
    private static string GetDataDirectory(ArchiveContent content, string staging, string file) =>
        content.IsDataVerified
        || File.Exists(Path.Combine(content.Data, JournalCommand.FileName))
        || content
            .Entries.Where(e => e.Name.EndsWith(".conf", StringComparison.Ordinal))
            .SelectMany(e => File.ReadAllText(Path.Combine(staging, e.Name)).Split(['"', '=', ' ', '\r', '\n']))
            .Contains(content.Data)
        || content.Data == DaemonSettings.GetConfiguredDataDirectory()
            ? content.Data
            : throw new IOException(
                $"{file} names the data directory {content.Data}, but its configuration does not. Nothing was "
                    + "changed. Specify the directory with --data."
            );

    /// <summary>Adds a directory with its files, but without earlier backups.</summary>
    private List<TarEntry> Capture(string? directory, string folder, List<TarEntry> entries)
    {
        if (!Directory.Exists(directory))
            return entries;
        var bytes = entries.Sum(e => e.Length + ArchiveFormat.HeaderBytes);
        var paths = Directory.EnumerateFileSystemEntries(directory, "*", SearchOption.AllDirectories);
        foreach (var path in paths.Prepend(directory))
        {
            var name = Path.GetRelativePath(directory, path);
            var target = new FileInfo(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path);
            if (!Path.Exists(target.FullName) || name.Contains(".before-restore-", StringComparison.Ordinal))
                continue;
            if (ArchiveFormat.IsArchive(target.FullName))
            {
                note($"the backup omits {path}, which is an archive itself.");
                continue;
            }

            if ((bytes += ArchiveFormat.HeaderBytes + (target.Exists ? target.Length : 0)) > ArchiveFormat.MaxFileBytes)
            {
                throw new IOException(
                    $"{path} takes the keys and the configuration past {ArchiveFormat.MaxFileBytes >> 20} MiB. Move "
                        + $"large files out of {directory}."
                );
            }

            var entry = ArchiveFormat.Capture(path, name == "." ? folder : $"{folder}/{name}");
            if (entry.EntryType is TarEntryType.RegularFile or TarEntryType.Directory)
                entries.Add(entry);
        }

        return entries;
    }

    /// <summary>Keeps the present files if they are this host's, because they may have been renewed since.</summary>
    private void RestoreKeys(ArchiveContent content, string staging, EnrolmentStore present, string suffix)
    {
        var saved = new EnrolmentStore(staging);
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
        var record = Path.GetRelativePath(staging, saved.RecordPath);
        if (Directory.Exists(saved.Folder))
            Directory.CreateDirectory(present.Folder, Private | UnixFileMode.UserExecute);
        content = content with { Entries = [.. content.Entries.OrderBy(e => e.Name == record)] };
        CopyAll(content, staging, EnrolmentStore.FolderName, present.Folder, suffix);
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

    /// <summary>Installs the entries of one of the archive's folders. Existing directories keep their owners.</summary>
    private void CopyAll(ArchiveContent content, string staging, string folder, string to, string suffix)
    {
        foreach (var entry in content.Entries.Cast<PosixTarEntry>().Where(e => e.Name.Split('/')[0] == folder))
        {
            var (source, target) = (Path.Combine(staging, entry.Name), to + entry.Name[folder.Length..]);
            if (Directory.Exists(target) || AreEqual(source, target))
                continue;
            if (entry.EntryType == TarEntryType.Directory)
            {
                SetOwner(Directory.CreateDirectory(target).FullName, entry);
                continue;
            }

            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            using var file = CreatePrivate($"{target}{suffix}.new");
            file.Write(File.ReadAllBytes(source));
            SetOwner(file.Name, entry);
            file.Flush(flushToDisk: true);
            if (File.Exists(target))
            {
                File.Move(target, target + suffix);
                note($"the previous {target} is kept as {target}{suffix}.");
            }

            File.Move(file.Name, target);
            file.Flush(flushToDisk: true); // Commits the renames on ext4, XFS and btrfs.
        }
    }

    /// <summary>Prefers names, because another machine may use the same IDs for other users and groups.</summary>
    private void SetOwner(string path, PosixTarEntry entry)
    {
        if (Environment.IsPrivilegedProcess)
        {
            var user = entry.UserName.Length > 0 ? FileOwners.FindUser(entry.UserName) : (uint)entry.Uid;
            var group = entry.GroupName.Length > 0 ? FileOwners.FindGroup(entry.GroupName) : (uint)entry.Gid;
            FileOwners.Change(path, user, group);
            if (user is null || group is null)
            {
                note(
                    $"this machine lacks the owner {entry.UserName}:{entry.GroupName} of {entry.Name}, so root has it."
                );
            }
        }

        File.SetUnixFileMode(path, entry.Mode);
    }

    private static bool AreEqual(string first, string second) =>
        File.Exists(first)
        && File.Exists(second)
        && File.ReadAllBytes(first).AsSpan().SequenceEqual(File.ReadAllBytes(second));
}
