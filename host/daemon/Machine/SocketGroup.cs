using System.Runtime.InteropServices;
using IpvlanActors.Daemon.Config;

namespace IpvlanActors.Daemon.Machine;

/// <summary>Lets the members of a group use a socket, as Docker does with its own.</summary>
/// <param name="Number">The group ID, or null to allow only root.</param>
public sealed record SocketGroup(uint? Number)
{
    private const UnixFileMode OnlyRoot = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Members = OnlyRoot | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <summary>The offset of gr_gid in struct group, after the name and password pointers.</summary>
    private const int NumberAt = 2 * sizeof(long);

    private const uint SameOwner = uint.MaxValue;

    public static SocketGroup None { get; } = new(Number: null);

    /// <exception cref="ConfigException">There is no such group.</exception>
    public static SocketGroup Read(SettingReader section, string key)
    {
        if (!section.IsSet(key))
            return None;
        var (name, found) = (section.Text(key), Find(section.Text(key)));
        return found != 0
            ? new((uint)Marshal.ReadInt32(found, NumberAt))
            : throw section.Wrong(key, $"is not an existing group. Create it with 'groupadd --system {name}'.");
    }

    /// <exception cref="IOException">The socket's group cannot be changed.</exception>
    public void Allow(string socket)
    {
        if (Number is { } group && ChangeOwner(socket, SameOwner, group) != 0)
        {
            var why = Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError());
            throw new IOException($"failed to change the group of {socket}: {why}");
        }

        File.SetUnixFileMode(socket, Number is null ? OnlyRoot : Members);
    }

    [DllImport("libc", EntryPoint = "getgrnam")]
    private static extern nint Find([MarshalAs(UnmanagedType.LPUTF8Str)] string group);

    [DllImport("libc", EntryPoint = "chown", SetLastError = true)]
    private static extern int ChangeOwner([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group);
}
