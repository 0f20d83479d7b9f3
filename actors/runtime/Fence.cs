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
                $"the member at {elder} bears the same host id {host.Id} and has been here longer, so this data "
                    + "directory is a copy of that host's: "
                    + "stop one of the two. To run the copy as a separate host, give it a new directory with '--data'."
            );
        }

        if (registration.Refusal is { Code: RefusalCodes.Fenced } refused)
            return refused;
        if (registration.Later > 0 && registration.Later >= host.Incarnation)
        {
            return Because(
                $"the registry has start {registration.Later} of this host on record, and this journal is at start "
                    + $"{host.Incarnation}: it was restored from a copy. {Way(registration)}"
            );
        }

        if (registration.IsAwaited)
        {
            return Because(
                "this machine was off, and its cluster is about to say which blocks are still this host's. "
                    + $"{Way(registration)}"
            );
        }

        return host.MustConfirm
            ? Because(
                "this host's journal was copied, moved or restored since its last start, so it may have given out "
                    + $"addresses that it does not remember. {Way(registration)}"
            )
            : null;
    }

    private static Refusal Because(string why) => new(RefusalCodes.Fenced, "no new address is given out here: " + why);

    private static string Way(RegistrationReadModel registration) =>
        registration.Refusal is { } refusal
            ? $"It waits for the registry, which says: {refusal.Text}"
            : "It goes on as soon as the registry has confirmed what this host owns; ipvlanctl cluster status says "
                + "which host should run it.";
}
