using System.Security.Cryptography;
using System.Text;

namespace IpvlanActors.Daemon.Machine;

/// <summary>
/// Identifies the machine independently of its data directory. Combines two sources, because some machines have no
/// product UUID and cloned virtual machines share a machine-id.
/// </summary>
internal static class MachineIdentity
{
    private const string ProductPath = "/sys/class/dmi/id/product_uuid";
    private const string MachineIdPath = "/etc/machine-id";

    /// <summary>
    /// A hash of both IDs, since machine-id(5) forbids exposing the raw ID. Empty if neither is available.
    /// </summary>
    public static string Hash { get; } = ComputeHash(ReadProductUuid(), Read(MachineIdPath));

    /// <summary>Returns the product UUID, or null if there is none or this user may not read it.</summary>
    public static string? ReadProductUuid() => Read(ProductPath);

    /// <summary>
    /// Returns the machine-id, or null if there is none or it lasts only until the next boot. With a read-only /etc,
    /// systemd mounts such an ID from /run.
    /// </summary>
    public static string? ReadPermanentMachineId(
        string path = MachineIdPath,
        string transientPath = "/run/machine-id"
    ) =>
        Read(path) is { } id
        && !(
            Read(transientPath) == id
            && (FileStatus.Read(path), FileStatus.Read(transientPath)) is ({ } file, { } transient)
            && (file.Device, file.Inode) == (transient.Device, transient.Inode)
        )
            ? id
            : null;

    internal static string ComputeHash(string? product, string? machineId) =>
        product is null && machineId is null
            ? ""
            : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"ipvland {product} {machineId}"))[..16]);

    private static string? Read(string path)
    {
        try
        {
            return File.Exists(path) && File.ReadAllText(path).Trim() is { Length: > 0 } text ? text : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
