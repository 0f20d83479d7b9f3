namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// A network namespace that an endpoint joined, identified by inode and boot ID because paths and PIDs are reused.
/// Inodes are also reused once a namespace is destroyed, so a match by inode alone must be confirmed by the link's
/// alias.
/// </summary>
/// <param name="Path">
/// The namespace's path, such as <c>/run/netns/x</c>, <c>/proc/PID/ns/net</c>, <c>/run/docker/netns/x</c>.
/// </param>
/// <param name="Inode">st_ino of the namespace (nsfs).</param>
/// <param name="BootId">/proc/sys/kernel/random/boot_id when the namespace was created.</param>
public sealed record Sandbox(string Path, ulong Inode, string BootId)
{
    /// <summary>The namespace that ipvland is in.</summary>
    public const string HostPath = "/proc/self/ns/net";

    public bool IsHost => Path == HostPath;
}
