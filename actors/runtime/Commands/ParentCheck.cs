using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Checks a parent against other programs' links, which can be in any namespace.</summary>
internal static class ParentCheck
{
    /// <summary>Returns why a network's first link would fail or change the mode of other links, or null.</summary>
    public static async Task<Refusal?> Run(NetlinkWorkerPool netlink, ParentLink parent, NetworkSpec spec)
    {
        if (parent.Made is not (ParentKind.Given or ParentKind.Vlan) || spec.ParentLinkType is not { } type)
            return null;
        return type.SharedMode is { } mode && await netlink.FindModeConflict(parent.Name, mode) is { } foreign
            ? new(RefusalCodes.ParentInUse, foreign.DescribeConflict(parent.Name, mode))
            : (await netlink.FindObstacle(parent.Name, type))?.ToRefusal();
    }
}
