using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Reads hairpins, and applies <see cref="SetHairpin"/>.</summary>
internal static class HairpinOps
{
    public static IEnumerable<Hairpin> Read(NetlinkSocket socket, List<ObservedLink> links)
    {
        foreach (var natLink in links.Where(l => l.Alias == CreateNatLink.Alias))
        {
            if (links.Find(l => l.Index == natLink.ParentIndex) is not { } parent)
                continue;
            var filters = new HairpinFilters(parent, natLink.Index);
            var found = filters.Read(socket);
            var hairpin = filters.Describe(found);
            if (found.Count > 0)
            {
                yield return hairpin with
                {
                    NeedsRepair =
                        !found.Select(AdmissionFilters.Normalize).ToHashSet().SetEquals(filters.List(hairpin))
                        || (
                            filters.IsBridge
                            && parent.Up
                            && !BypassLink.IsComplete(links.Find(l => l.Name == Hairpin.GetBypass(parent.Name)))
                        ),
                };
            }
        }
    }

    public static KernelFault? Set(NetlinkConnection connection, HostLinks links, SetHairpin op)
    {
        var (hairpin, socket) = (op.Hairpin, connection.Host);
        var parent = KernelTables.FindLink(socket, hairpin.Parent)?.Link;
        var natLink = connection.IndexOf(hairpin.NatLink);
        if (parent is null || (natLink == 0 && !hairpin.Subnets.IsEmpty))
            return Errno.Fault(Errno.ENODEV, op.ToString(), $"link {hairpin.Parent} or {hairpin.NatLink} not found");
        var filters = new HairpinFilters(parent, natLink);
        if (
            filters.IsBridge
            && parent.Up
            && !hairpin.Subnets.IsEmpty
            && BypassLink.Create(connection, links, parent) is { } fault
        )
        {
            return fault;
        }

        var (found, desired) = (filters.Read(socket), filters.List(hairpin));

        // A filter whose action changes is replaced, so that no packet misses both.
        var kept = desired.Select(f => f with { Target = 0 }).ToHashSet();
        foreach (var surplus in found.Where(f => !kept.Contains(AdmissionFilters.Normalize(f) with { Target = 0 })))
        {
            var failure = socket.Execute(
                (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, surplus.Filter)
            );
            if (failure is { Errno: not Errno.ENOENT } refused)
                return refused.ToFault(op.ToString());
        }

        foreach (var link in desired.Select(f => f.Filter.Link).Distinct())
        {
            var failure = socket.Execute(
                (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, link, "clsact")
            );
            if (failure is { Errno: not Errno.EEXIST } refused)
                return Explain(refused, op);
        }

        foreach (var missing in desired.Except(found.Select(AdmissionFilters.Normalize)))
        {
            if (socket.Execute((ref writer, sequence) => filters.Add(ref writer, sequence, missing)) is { } refused)
                return Explain(refused, op);
        }

        return null;
    }

    /// <summary>The kernel reports a missing classifier or action as ENOENT.</summary>
    private static KernelFault Explain(NetlinkFailure failure, SetHairpin op) =>
        failure.Errno == Errno.ENOENT
            ? new(FaultClass.Unsupported, Errno.EOPNOTSUPP, $"{op}: the kernel lacks a module for nat=on in L3 mode")
            {
                SuggestedFix =
                    "Use a kernel with the modules sch_ingress, cls_flower, cls_fw, cls_matchall, act_ct, act_mirred "
                    + "and act_skbedit, and act_gact and act_vlan for nat=only or a bridge, or use "
                    + "ipvlan_mode=l3s without ipvlan_flag.",
            }
            : failure.ToFault(op.ToString());
}
