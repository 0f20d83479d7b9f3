using System.Runtime.InteropServices;

namespace IpvlanActors.Ctl.Node;

/// <summary>Locates and executes the daemon binary, for commands that must work while the daemon is down.</summary>
internal static partial class DaemonProgram
{
    public const string Name = "ipvland";

    /// <summary>Searches the directory of ipvlanctl first, because a binary there has the same version.</summary>
    /// <param name="path">The PATH variable.</param>
    public static string? Find(string preferredDirectory, string? path) =>
        (path ?? "")
            .Split(':', StringSplitOptions.RemoveEmptyEntries)
            .Prepend(preferredDirectory)
            .Select(folder => Path.Combine(folder, Name))
            .FirstOrDefault(File.Exists);

    /// <summary>
    /// Replaces this process using execv, so streams, signals and the exit code need no forwarding. Returns only on
    /// failure, with the negated errno.
    /// </summary>
    public static int Exec(string program, IReadOnlyList<string> arguments)
    {
        _ = Execv(program, [program, .. arguments, null]);
        return -Marshal.GetLastPInvokeError();
    }

    [LibraryImport("libc", EntryPoint = "execv", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execv(string path, string?[] arguments);
}
