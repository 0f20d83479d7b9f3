using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Creates the link of <see cref="Hairpin.BypassAlias"/>. It only receives. Its tag is 802.1ad with ID 0, which no
/// switch uses for a VLAN.
/// </summary>
internal static class BypassLink
{
    public static ReadOnlySpan<byte> Protocol => [0x88, 0xa8];

    /// <summary>The link comes up last, so a link that is up is complete.</summary>
    public static bool IsComplete(ObservedLink? link) => link is { Alias: Hairpin.BypassAlias, Up: true };

    public static KernelFault? Create(NetlinkConnection connection, HostLinks links, ObservedLink bridge)
    {
        var name = Hairpin.GetBypass(bridge.Name);
        var existing = KernelTables.FindLink(connection.Host, name)?.Link;
        if (IsComplete(existing))
            return null;
        var command = $"ip link add link {bridge.Name} name {name} type vlan protocol 802.1ad id 0";
        var index = existing?.Alias == Hairpin.BypassAlias ? existing.Index : HostLinks.NewIndex();
        if (
            index != existing?.Index
            && links.Create(index, name, Hairpin.BypassAlias, command, Add, bringUp: false) is { } fault
        )
        {
            return fault;
        }

        // The link needs IPv6 to receive it. Errors are ignored, because the kernel may lack IPv6.
        connection.Host.Execute(
            (ref writer, sequence) => TunnelLink.DisableAddressGeneration(ref writer, sequence, index)
        );
        connection.EnableIpv6(name);
        return links.SetUp(new(name));

        void Add(ref NetlinkWriter writer, uint sequence) =>
            LinkRequests.CreateVlan(ref writer, sequence, (index, bridge.Index), name, id: 0, Protocol);
    }
}
