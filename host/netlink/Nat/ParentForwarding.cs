using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Turns on IPv4 forwarding for the parents of <see cref="NatRules.Forwarded"/>. The global setting stays as it is,
/// because Docker sets its DROP policy only if that is off. IPv6 has only a global setting, which makes the host ignore
/// router advertisements, so it is left to the operator.
/// </summary>
internal sealed class ParentForwarding(NetlinkConnection connection)
{
    private const string Off = "0";

    /// <summary>
    /// The kernel treats every value but 0 as on, so this one records who has set it. Whoever else turns on forwarding,
    /// for the link or globally, overwrites it with 1 and thereby takes over.
    /// </summary>
    private static readonly string Ours = $"{Ownership.RouteProtocol}";

    /// <summary>Returns the parents on which no one else has turned on forwarding.</summary>
    public List<LinkName> FindOwn(NatRules? rules) =>
        [
            .. (rules?.Forwarded ?? [])
                .Where(f => f.Subnet.Family == IpFamily.V4)
                .Select(f => f.Parent)
                .Distinct()
                .Where(parent => connection.ReadForwarding(parent) is var value && (value == Off || value == Ours)),
        ];

    public bool IsSet(NatRules rules, List<LinkName> own) => FindOwn(rules).SequenceEqual(own) && !own.Exists(IsOff);

    public void Enable(List<LinkName> own) => own.FindAll(IsOff).ForEach(p => connection.SetForwarding(p, Ours));

    /// <summary>Turns it off on the other parents, whose NAT links still exist.</summary>
    public void Restore(List<LinkName> own)
    {
        var links = KernelTables.Links(connection.Host).ConvertAll(l => l.Link);
        var parents = links
            .Where(l => l.Alias == CreateNatLink.Alias)
            .Join(links, l => l.ParentIndex, l => l.Index, (_, parent) => parent.Name);
        foreach (var parent in parents.Except(own).Where(p => connection.ReadForwarding(p) == Ours))
            connection.SetForwarding(parent, Off);
    }

    private bool IsOff(LinkName parent) => connection.ReadForwarding(parent) == Off;
}
