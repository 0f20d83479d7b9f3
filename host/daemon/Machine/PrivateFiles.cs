using Tmds.Linux;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Restricts the node's files to their owner. The journal reveals the network layout, and a copy of it allows
/// impersonating this host.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode GroupOrOtherAccess =
        UnixFileMode.GroupRead
        | UnixFileMode.GroupWrite
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherWrite
        | UnixFileMode.OtherExecute;

    /// <summary>Sets the umask so that new files, including backups and exports, are private by default.</summary>
    public static void SetUmask() => LibC.umask((mode_t)(uint)GroupOrOtherAccess);

    /// <summary>
    /// Tightens permissions that are too open on the data directory and on a configuration file
    /// containing a password. Failures do not stop the node.
    /// </summary>
    /// <returns>Messages for the operator.</returns>
    public static IReadOnlyList<string> Protect(string? configuration, string journal)
    {
        var messages = new List<string>();
        foreach (
            var entry in GetSensitivePaths(configuration, journal)
                .Where(e => (e.UnixFileMode & GroupOrOtherAccess) != 0)
        )
        {
            try
            {
                entry.UnixFileMode &= ~GroupOrOtherAccess;
                messages.Add($"{entry.FullName} was accessible to other users and is now restricted to its owner.");
            }
            catch (FileNotFoundException)
            {
                // SQLite removed the file in the meantime.
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                messages.Add(
                    $"failed to restrict {entry.FullName} to its owner ({e.Message}). Run 'chmod go= {entry.FullName}'."
                );
            }
        }

        return messages;
    }

    /// <summary>Returns the paths to protect. Includes the data directory only if it has no unrelated files.</summary>
    private static IEnumerable<FileSystemInfo> GetSensitivePaths(string? configuration, string journal)
    {
        if (configuration is not null && HasPassword(configuration))
            yield return new FileInfo(configuration);
        var folder = new DirectoryInfo(Path.GetDirectoryName(journal)!);
        if (!folder.Exists)
            yield break;
        var entries = folder.GetFileSystemInfos();
        var journalFiles = entries
            .Where(e =>
                e.Name == Enrolment.EnrolmentStore.FolderName
                || e.Name.StartsWith(Path.GetFileName(journal), StringComparison.Ordinal)
            )
            .ToList();
        foreach (var entry in journalFiles.Count == entries.Length ? journalFiles.Append(folder) : journalFiles)
            yield return entry;
    }

    private static bool HasPassword(string file) =>
        File.ReadLines(file)
            .Select(l => l.Replace(" ", "", StringComparison.Ordinal))
            .Any(l =>
                !l.StartsWith('#')
                && !l.StartsWith("//", StringComparison.Ordinal)
                && (
                    l.Contains("password=", StringComparison.OrdinalIgnoreCase)
                    || l.Contains("pwd=", StringComparison.OrdinalIgnoreCase)
                    || (l.Contains("collector", StringComparison.Ordinal) && l.Contains('@'))
                )
            );
}
