using System.Runtime.InteropServices;

namespace IpvlanActors.Daemon.Machine;

/// <summary>Looks up users and groups, and changes the owners of files.</summary>
internal static class FileOwners
{
    /// <summary>The offset of the ID in struct passwd and struct group, after the name and password pointers.</summary>
    private const int IdOffset = 2 * sizeof(long);

    private const uint Unchanged = uint.MaxValue;

    /// <summary>Returns a user's ID, or null if there is no such user.</summary>
    public static uint? FindUser(string name) => ReadId(GetUser(name));

    /// <summary>Returns a group's ID, or null if there is no such group.</summary>
    public static uint? FindGroup(string name) => ReadId(GetGroup(name));

    /// <summary>Changes a file's user and group. Null keeps the present one.</summary>
    /// <exception cref="IOException">The kernel refused.</exception>
    public static void Change(string path, uint? user, uint? group)
    {
        if (ChangeOwner(path, user ?? Unchanged, group ?? Unchanged) != 0)
        {
            var reason = Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
            throw new IOException($"failed to change the {(user is null ? "group" : "owner")} of {path}: {reason}");
        }
    }

    private static uint? ReadId(nint entry) => entry == 0 ? null : (uint)Marshal.ReadInt32(entry, IdOffset);

    [DllImport("libc", EntryPoint = "getpwnam")]
    private static extern nint GetUser([MarshalAs(UnmanagedType.LPUTF8Str)] string user);

    [DllImport("libc", EntryPoint = "getgrnam")]
    private static extern nint GetGroup([MarshalAs(UnmanagedType.LPUTF8Str)] string group);

    [DllImport("libc", EntryPoint = "chown", SetLastError = true)]
    private static extern int ChangeOwner([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group);
}
