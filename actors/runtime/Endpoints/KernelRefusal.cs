namespace IpvlanActors.Runtime.Endpoints;

/// <summary>Maps a kernel error on an endpoint's link to an error for the caller.</summary>
internal static class KernelRefusal
{
    private const string AddressTakenAdvice =
        "Another ipvlan link on the parent has it, such as that of a container that added the address itself. Remove "
        + "it there, or use a different address.";

    /// <summary>Tells the kernel's EADDRINUSE from the allocator's refusals, which have the same code.</summary>
    public static bool IsAddressTaken(Refusal? refusal) =>
        refusal is { Code: RefusalCodes.AddressInUse }
        && refusal.Text.EndsWith(AddressTakenAdvice, StringComparison.Ordinal);

    public static Refusal FromFault(KernelFault fault) =>
        fault.Class switch
        {
            FaultClass.Exists when fault.Errno == Errno.EADDRINUSE => new(
                RefusalCodes.AddressInUse,
                $"Address already in use: {fault.Text.TrimEnd('.')}. {AddressTakenAdvice}"
            ),
            FaultClass.Exists when fault is { SuggestedFix: null, Detail: { } detail } => new(
                RefusalCodes.InterfaceExists,
                $"{detail}. Remove the conflicting link or route, or use another --ifname."
            ),
            FaultClass.Exists => new(
                RefusalCodes.InterfaceExists,
                $"{fault.Text}: "
                    + $"{fault.SuggestedFix ?? "remove the conflicting link or route, or use another --ifname."}"
            ),
            FaultClass.Busy => new(RefusalCodes.ParentInUse, fault.Text), // see ForeignLink and ParentObstacle
            FaultClass.Unsupported => new(
                RefusalCodes.KernelLacks,
                fault.SuggestedFix is { } fix
                    ? $"{fault.Text}. {fix}"
                    : $"{fault.Text}: this kernel lacks a required feature. Run 'ipvlanctl doctor'."
            ),
            _ => new(RefusalCodes.KernelRefused, fault.Text),
        };
}
