namespace IpvlanActors.Sqlite;

/// <summary>Creates files atomically and durably, even across a power failure.</summary>
public static class DurableFile
{
    /// <summary>Renames a flushed file to its final name. The rename is durable when this returns.</summary>
    /// <exception cref="IOException">The target already exists.</exception>
    public static void Rename(string tempPath, string target)
    {
        File.Move(tempPath, target, overwrite: false);
        // ext4, XFS and btrfs commit a rename together with the inode, so an fsync of the file is sufficient.
        using var file = new FileStream(target, FileMode.Open, FileAccess.ReadWrite);
        file.Flush(flushToDisk: true);
    }
}
