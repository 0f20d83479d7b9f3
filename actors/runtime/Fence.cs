using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Runtime;

/// <summary>
/// Determines whether a host must stop allocating addresses because its identity may be duplicated or its journal may
/// be missing allocations. Existing endpoints are kept, since removing them would not help.
/// </summary>
public static class Fence
{
    public static Refusal? Of(HostState host, ClusterReadModel cluster, RegistrationReadModel registration)
    {
        if (cluster.Members.FirstOrDefault(m => m.IsSelf)?.Elder is { } elder)
        {
            return Because(
                $"an older cluster member at {elder} has the same host ID {host.Id}, so this data directory is a "
                    + "copy of that host's. Stop one of the two hosts. To run the copy as a separate host, give it a "
                    + "new directory with '--data'."
            );
        }

        if (registration.Refusal is { Code: RefusalCodes.Fenced } refused)
            return refused;
        if (registration.Later > 0 && registration.Later >= host.Incarnation)
        {
            return Because(
                $"this host's journal was restored from a copy (its start count is {host.Incarnation}, but the "
                    + $"registry has already recorded start {registration.Later}). {Way(registration)}"
            );
        }

        if (registration.IsAwaited)
        {
            return Because(
                "this host has rebooted, and its address blocks may have been reassigned while it was down. "
                    + $"{Way(registration)}"
            );
        }

        return host.MustConfirm
            ? Because(
                "this host's journal was copied, moved or restored since its last start, so it may be missing "
                    + $"allocations. {Way(registration)}"
            )
            : null;
    }

    private static Refusal Because(string why) => new(RefusalCodes.Fenced, "address allocation is suspended: " + why);

    private static string Way(RegistrationReadModel registration) =>
        registration.Refusal is { } refusal
            ? $"Waiting for the registry: {refusal.Text}"
            : "Allocation resumes once the registry confirms this host's blocks. Run 'ipvlanctl cluster status' to "
                + "see which host should run the registry.";
}
