namespace IpvlanActors.Daemon.Machine;

/// <summary>Lets the members of a group use a socket, as Docker does with its own.</summary>
/// <param name="Gid">The group ID, or null to allow only root.</param>
public sealed record SocketGroup(uint? Gid)
{
    private const UnixFileMode OwnerOnlyMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode GroupMode = OwnerOnlyMode | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    public static SocketGroup None { get; } = new(Gid: null);

    /// <exception cref="ConfigException">There is no such group.</exception>
    public static SocketGroup Parse(SettingValue value)
    {
        var name = value.AsText();
        if (name.Length == 0)
            return None;
        return FileOwners.FindGroup(name) is { } id
            ? new(id)
            : throw value.Invalid($"is not an existing group. Create it with 'groupadd --system {name}'.");
    }

    /// <exception cref="IOException">The socket's group cannot be changed.</exception>
    public void GrantAccess(string socket)
    {
        if (Gid is not null)
            FileOwners.Change(socket, user: null, Gid);
        File.SetUnixFileMode(socket, Gid is null ? OwnerOnlyMode : GroupMode);
    }
}
