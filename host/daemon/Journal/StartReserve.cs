namespace IpvlanActors.Daemon.Journal;

/// <summary>
/// A file that holds disk space for the events of a start. Without it, a daemon that restarts on a full disk could not
/// serve DNS, repair routes or report the disk.
/// </summary>
internal static class StartReserve
{
    private const long BytesPerStart = 512 * 1024;
    private const long Size = 8 * BytesPerStart;

    /// <summary>Frees the space for one start if the disk is full.</summary>
    public static void Release(string data) => Try(data, (file, free) =>
        {
            if (file.Exists && free < BytesPerStart && !CanAllocate($"{file.FullName}.probe"))
            {
                using var handle = File.OpenHandle(file.FullName, FileMode.Open, FileAccess.Write);
                RandomAccess.SetLength(handle, Math.Max(0, file.Length - BytesPerStart));
            }
        });

    public static Job CreateJob(string data) =>
        new("the disk reserve", stop => Task.Run(() => Replenish(data), stop).WaitAsync(stop))
        {
            Interval = TimeSpan.FromMinutes(1),
        };

    /// <summary>Creates or completes the file, unless that would leave little space.</summary>
    private static void Replenish(string data) => Try(data, (file, free) =>
        {
            if (file is not { Exists: true, Length: Size } && free > 4 * Size)
            {
                using var handle = File.OpenHandle(
                    file.FullName,
                    FileMode.Create,
                    FileAccess.Write,
                    preallocationSize: Size
                );
                RandomAccess.SetLength(handle, Size);
            }
        });

    /// <summary>The free space does not show this: root can use only some of the blocks that ext4 reserves.</summary>
    private static bool CanAllocate(string path)
    {
        try
        {
            File.WriteAllBytes(path, new byte[BytesPerStart]);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static void Try(string data, Action<FileInfo, long> change)
    {
        try
        {
            change(new(Path.Join(data, "start-reserve")), new DriveInfo(data).AvailableFreeSpace);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The journal's own writes report a disk that has failed.
        }
    }
}
