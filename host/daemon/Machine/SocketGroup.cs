using System.Runtime.InteropServices;

namespace IpvlanActors.Daemon.Machine;

/// <summary>Lets the members of a group use a socket, as Docker does with its own.</summary>
/// <param name="Gid">The group ID, or null to allow only root.</param>
public sealed record SocketGroup(uint? Gid)
{
    private const UnixFileMode OwnerOnlyMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode GroupMode = OwnerOnlyMode | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <summary>The offset of gr_gid in struct group, after the name and password pointers.</summary>
    private const int GidOffset = 2 * sizeof(long);

    private const uint SameOwner = uint.MaxValue;

    public static SocketGroup None { get; } = new(Gid: null);

    /// <exception cref="ConfigException">There is no such group.</exception>
    public static SocketGroup Parse(SettingValue value)
    {
        var name = value.AsText();
        if (name.Length == 0)
            return None;
        var found = Find(name);
        return found != 0
            ? new((uint)Marshal.ReadInt32(found, GidOffset))
            : throw value.Invalid($"is not an existing group. Create it with 'groupadd --system {name}'.");
    }

    /// <exception cref="IOException">The socket's group cannot be changed.</exception>
    public void GrantAccess(string socket)
    {
        if (Gid is { } group && ChangeOwner(socket, SameOwner, group) != 0)
        {
            var reason = Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
            throw new IOException($"failed to change the group of {socket}: {reason}");
        }

        File.SetUnixFileMode(socket, Gid is null ? OwnerOnlyMode : GroupMode);
    }

    [DllImport("libc", EntryPoint = "getgrnam")]
    private static extern nint Find([MarshalAs(UnmanagedType.LPUTF8Str)] string group);

    [DllImport("libc", EntryPoint = "chown", SetLastError = true)]
    private static extern int ChangeOwner([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group);
}
