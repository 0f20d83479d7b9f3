namespace IpvlanActors.Runtime.State;

/// <summary>
/// Determines whether a host must stop allocating addresses because its identity may be duplicated or its journal may
/// be missing allocations. Existing endpoints are kept, since removing them would not help.
/// </summary>
public static class Fence
{
    public static Refusal? Evaluate(HostState host, ClusterReadModel cluster, RegistrationReadModel registration)
    {
        if (cluster.Members.FirstOrDefault(m => m.IsSelf)?.OlderDuplicate is { } olderMember)
        {
            var advice =
                host.MustConfirm && cluster.Members.Any(m => m.Address == olderMember && !m.Reachable)
                    ? "It does not answer, but may still be running. If this host replaces it, confirm that with "
                        + "'ipvlanctl cluster forget' and this host's name, which removes only the former address."
                    : "After an address change, this clears within seconds. Otherwise, this data directory is a copy "
                        + "of that host's, and the copy takes a new identity once the two hosts reach each other.";
            return CreateRefusal(
                $"an older cluster member at {olderMember} has the same host ID as this host. {advice}"
            );
        }

        if (registration.Refusal is { Code: RefusalCodes.Fenced } refused)
            return refused;
        if (registration.NewerIncarnation > 0 && registration.NewerIncarnation >= host.Incarnation)
        {
            return CreateRefusal(
                $"this host's journal was restored from a copy (its start count is {host.Incarnation}, but the "
                    + $"registry has already recorded start {registration.NewerIncarnation}). "
                    + $"{DescribeRecovery(registration)}",
                isTemporary: registration.IsAwaitingConfirmation
            );
        }

        if (registration.IsAwaitingConfirmation)
        {
            return CreateRefusal(
                "this host has rebooted, and its address blocks may have been reassigned while it was down. "
                    + $"{DescribeRecovery(registration)}",
                isTemporary: true
            );
        }

        return host.MustConfirm
            ? CreateRefusal(
                "this host's journal was copied, moved or restored since its last start, so it may be missing "
                    + $"allocations. {DescribeRecovery(registration)}"
            )
            : null;
    }

    private static Refusal CreateRefusal(string reason, bool isTemporary = false)
    {
        var text = "address allocation is suspended: " + reason;
        return isTemporary ? new TemporaryRefusal(RefusalCodes.Fenced, text) : new Refusal(RefusalCodes.Fenced, text);
    }

    private static string DescribeRecovery(RegistrationReadModel registration) =>
        registration.Refusal is { } refusal
            ? $"Waiting for the registry: {refusal.Text}"
            : "Allocation resumes once the registry confirms this host's blocks. Run 'ipvlanctl cluster status' to "
                + "see which host should run the registry.";
}
