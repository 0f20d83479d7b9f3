namespace IpvlanActors.Domain.Kernel;

/// <summary>A reason why the kernel refuses every ipvlan or macvlan link on a parent, or why none would work.</summary>
/// <remarks>
/// The kernel (ipvlan_port_create) requires an Ethernet link whose receive handler is free. Bridges, bonds, teams and
/// Open vSwitch take the handler of their ports, and some link types take that of their parent.
/// </remarks>
/// <param name="Cause">The predicate of a sentence whose subject is the parent.</param>
public sealed record ParentObstacle(LinkName Parent, string Code, string Cause, string Fix)
{
    public Refusal ToRefusal() => new(Code, $"parent {Parent} {Cause}. {Fix}");

    /// <summary>Returns the obstacle that is visible in the parent's own namespace, or null.</summary>
    /// <param name="type">The type of the links on the parent, or null if the host only routes through it.</param>
    public static ParentObstacle? Find(ObservedLink parent, ObservedKernel kernel, LinkType? type)
    {
        if (parent.IsLoopback || (!parent.IsEthernet && type is not null))
        {
            var cause = parent.IsLoopback ? "is a loopback interface" : "is not an Ethernet interface";
            return new(
                parent.Name,
                RefusalCodes.ParentInvalid,
                $"{cause}, which is not a valid {type?.Kind ?? "NAT"} parent link",
                "Use an Ethernet interface."
            );
        }

        if (kernel.FindMaster(parent) is { } master)
        {
            var alternative =
                master.Kind == "openvswitch"
                    ? $"the bridge shown by 'ovs-vsctl port-to-br {parent.Name}'"
                    : master.Name.Value;
            return new(
                parent.Name,
                RefusalCodes.ParentInUse,
                $"is a port of {master.Name}, which intercepts its traffic",
                $"Instead of the port, use {alternative} as the parent."
            );
        }

        if (type is null)
            return null;
        if (!type.SharesParentMac && (parent.IsWireless || parent.Kind == "ipvlan"))
        {
            return new(
                parent.Name,
                RefusalCodes.ParentInvalid,
                $"is {(parent.IsWireless ? "a Wi-Fi" : "an ipvlan")} interface, which carries only one MAC address",
                "Use link=ipvlan, or a wired interface."
            );
        }

        // A macvlan parent's own parent is in another namespace, where it can have the same index.
        return
            kernel.Links.FirstOrDefault(l => l.ParentIndex == parent.Index && l != parent && Excludes(l, type))
                is { } link
            ? UsedBy(parent.Name, link, null, type)
            : null;
    }

    /// <summary>Returns whether a link is another program's and takes the receive handler of its parent.</summary>
    public static bool Excludes(ObservedLink link, LinkType type) =>
        type.IsExcludedBy(link) && !Ownership.IsOurAlias(link.Alias);

    /// <param name="netns">The path of the link's namespace, or null if it is the parent's.</param>
    public static ParentObstacle UsedBy(LinkName parent, ObservedLink link, string? netns, LinkType type) =>
        new(
            parent,
            RefusalCodes.ParentInUse,
            $"is in use by {link.Kind} interface {link.Name}{(netns is null ? "" : $" in {netns}")}, and a parent "
                + $"cannot have both {link.Kind} and {type.Kind} links",
            $"Use a different parent, or a VLAN on this one, or remove all {link.Kind} interfaces from it."
                + (link.IsMacvlan ? " A network with '-o link=macvlan' can share the parent." : "")
        );

    /// <summary>Explains an EBUSY from the kernel for which no obstacle was found.</summary>
    public static ParentObstacle Unidentified(LinkName parent, LinkType type) =>
        new(
            parent,
            RefusalCodes.ParentInUse,
            $"is in use by another driver, such as {type.Rival} interface in a namespace that ipvland cannot see",
            "Use a different parent, or a VLAN on this one, or stop the containers and virtual machines that use it."
        );
}
