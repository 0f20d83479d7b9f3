using System.Net.Sockets;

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
    /// The path is not a socket, or is in use. It is kept, so that a mistyped path cannot harm another program.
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

        if (IsInUse(path))
            throw new ConfigException($"another program is using the socket {path}. Configure another socket path.");
        File.Delete(path);
    }

    /// <summary>The kernel refuses a connection only if no process has the socket open.</summary>
    private static bool IsInUse(string path)
    {
        if (!Path.Exists(path))
            return false;
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        probe.Blocking = false;
        try
        {
            probe.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode != SocketError.ConnectionRefused;
        }
    }

    /// <summary>Creates the directory of a socket, or of a file next to one.</summary>
    public static void CreateFolder(string path)
    {
        if (Path.GetDirectoryName(path) is { } folder && !Directory.Exists(folder))
            Directory.CreateDirectory(folder).UnixFileMode = DirectoryMode;
    }
}
