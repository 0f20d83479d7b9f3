using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nat;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Tunnels;

namespace IpvlanActors.Netlink.Upgrade;

/// <summary>
/// The host's objects for NAT in version 1.2: an ipvlan link on each parent, a VLAN link on a parent that is a bridge,
/// and the parent's ingress filters.
/// </summary>
public static class OldNatObjects
{
    private const string NatAlias = "ipvland:nat";
    private const string BypassAlias = "ipvland:nat-bypass";
    private const uint AdmissionChain = 213;

    /// <summary>Returns whether the calling thread's namespace has them.</summary>
    public static bool Exist()
    {
        using var socket = NetlinkSocket.Open();
        return KernelTables.Links(socket).Exists(l => l.Link.Alias == NatAlias);
    }

    /// <summary>Adds the zone that 1.2 did not need. That takes seconds, and so must precede the pause.</summary>
    /// <exception cref="IOException">firewalld refused.</exception>
    public static void AddFirewalldZone()
    {
        using var connection = new NetlinkConnection();
        if (new FirewalldZone(connection).Add() is { } fault)
            throw new NetlinkException(fault);
    }

    /// <summary>Returns the handle of NAT's nftables table, which changes when the table is replaced.</summary>
    public static long? GetTableHandle()
    {
        var socket = NetlinkSocket.OpenNetfilter();
        try
        {
            return new NftReader(socket, NfTables.NFPROTO_INET, NatRules.Table).GetTable()?.Handle;
        }
        finally
        {
            socket.CloseInBackground();
        }
    }

    public static IEnumerable<KernelOp> DeleteLinks(IEnumerable<ObservedLink> links) =>
        links.Where(l => l.Alias is NatAlias or BypassAlias).Select(l => new DeleteLink(l.Name, l.Alias));

    /// <summary>Deletes the filters from the parents of the NAT links, and keeps their qdiscs.</summary>
    /// <exception cref="IOException">The kernel refused.</exception>
    public static void DeleteFilters(IEnumerable<ObservedLink> links)
    {
        using var socket = NetlinkSocket.Open();
        var filters = links
            .Where(l => l.Alias == NatAlias)
            .SelectMany(l => FilterReply.Read(socket, l.ParentIndex, Filter.Ingress))
            .Where(IsOurs)
            .OrderBy(f => f.Filter.Chain)
            .Select(Request (f) => (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, f.Filter));
        if (Array.Find(socket.Batch([.. filters]), f => f is { Errno: not Errno.ENOENT }) is { } failure)
            throw new NetlinkException(failure.ToFault("tc filter del ingress (pref 203 to 212)"));
    }

    /// <summary>A filter's handle was the mark that it matched, or was derived from its subnet.</summary>
    private static bool IsOurs(FilterReply found) =>
        found switch
        {
            { Filter: { Chain: 0, Priority: 209, Handle: 0x100000 } } => true,
            { Filter: { Chain: 0, Priority: 210, Handle: (uint)Ownership.RouteProtocol << 24 } } => true,
            { Filter: { Chain: 0, Priority: 203 or 204 or 205 or 211 or 212 }, Destination: { } subnet } => found
                .Filter
                .Handle == TunnelHop.GetHostNumber(subnet.First),
            _ => found.Filter.Chain == AdmissionChain,
        };
}
