namespace IpvlanActors.Daemon.Machine;

/// <summary>Prepares the path of a listening Unix socket.</summary>
internal static class SocketPath
{
    /// <summary>The directory mode. Users without access to the socket can still see that it exists.</summary>
    private const UnixFileMode DirectoryMode =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherExecute;

    /// <summary>Creates the directory and removes a stale socket left by a killed node.</summary>
    /// <exception cref="ConfigException">
    /// The path exists and is not a socket. It is kept, so that a mistyped path cannot delete a file.
    /// </exception>
    public static void Prepare(string path)
    {
        CreateFolder(path);
        if (FileStatus.Read(path) is { IsSocket: false })
        {
            throw new ConfigException(
                $"{path} already exists and is not a socket. Remove it, or configure another socket path."
            );
        }

        File.Delete(path);
    }

    /// <summary>Creates the directory of a socket, or of a file next to one.</summary>
    public static void CreateFolder(string path)
    {
        if (Path.GetDirectoryName(path) is { } folder && !Directory.Exists(folder))
            Directory.CreateDirectory(folder).UnixFileMode = DirectoryMode;
    }
}
