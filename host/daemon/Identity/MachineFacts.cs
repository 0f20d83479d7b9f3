using IpvlanActors.Daemon.Machine;

namespace IpvlanActors.Daemon.Identity;

/// <summary>The facts that tell a machine from its clones.</summary>
/// <param name="Product">A hash of the firmware's product UUID, or empty if it is unavailable.</param>
/// <param name="MachineId">A hash of /etc/machine-id, or empty if it is unavailable or transient.</param>
/// <param name="Directory">The inode and birth time of the data directory.</param>
public sealed record MachineFacts(string Product, string MachineId, string Directory)
{
    public static MachineFacts Read(string data) =>
        new(
            MachineIdentity.ComputeHash(MachineIdentity.ReadProductUuid(), null),
            MachineIdentity.ComputeHash(null, MachineIdentity.ReadPermanentMachineId()),
            JournalIdentity.GetFileIdentity(data)
        );

    /// <summary>
    /// Returns whether the facts prove that these are two machines. An unavailable ID proves nothing. Neither does a
    /// new machine-id on the same hardware and disk, because some systems generate one at each boot.
    /// </summary>
    public bool IsOtherMachineThan(MachineFacts other) =>
        Differ(Product, other.Product)
        || (
            Differ(MachineId, other.MachineId)
            && !(Product.Length > 0 && (Product, Directory) == (other.Product, other.Directory))
        );

    private static bool Differ(string one, string other) => one.Length > 0 && other.Length > 0 && one != other;
}
