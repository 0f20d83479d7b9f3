namespace IpvlanActors.Runtime.Endpoints;

/// <summary>Maps a kernel error on an endpoint's link to an error for the caller.</summary>
internal static class KernelRefusal
{
    /// <param name="type">The type of the link, or null if its network is no longer attached.</param>
    public static Refusal FromFault(KernelFault fault, LinkType? type) =>
        fault.Class switch
        {
            FaultClass.Exists when fault.Errno == Errno.EADDRINUSE && type is { SharesParentMac: false } =>
                new AddressTaken(
                    $"MAC address already in use: {fault.Text.TrimEnd('.')}. Another program's macvlan link on the "
                        + "parent has it. Remove that link, or use a different MAC address."
                ),
            FaultClass.Exists when fault.Errno == Errno.EADDRINUSE => new AddressTaken(
                $"Address already in use: {fault.Text.TrimEnd('.')}. Another ipvlan link on the parent has it, such as "
                    + "that of a container that added the address itself. Remove it there, or use a different address."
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
            _ => new Refusal(
                RefusalCodes.KernelRefused,
                fault.SuggestedFix is { } advice ? $"{fault.Text.TrimEnd('.')}. {advice}" : fault.Text
            ),
        };
}

/// <summary>The kernel's EADDRINUSE, as opposed to the allocator's refusals with the same code.</summary>
internal sealed record AddressTaken(string Text) : Refusal(RefusalCodes.AddressInUse, Text);
