using System.Text.RegularExpressions;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Nat;

/// <summary>The host's links that the NAT table must name.</summary>
internal sealed record TransitLinks
{
    /// <summary>The links that forward IPv4 only because ipvland has turned that on.</summary>
    public ValueList<LinkName> Ipv4 { get; init; }

    /// <summary>Whether the host forwards IPv6 only because ipvland has turned that on.</summary>
    public bool HasIpv6 { get; init; }

    /// <summary>The links that forward IPv6 nevertheless, because of their <c>force_forwarding</c>.</summary>
    public ValueList<LinkName> ForcedIpv6 { get; init; }

    /// <summary>The bridges that those limits concern. With br_netfilter, their frames pass the forward hook.</summary>
    public ValueList<LinkName> Bridges { get; init; }

    /// <summary>Docker's bridges that have none of the <see cref="HostRouting.RuntimePrefixes"/>.</summary>
    public ValueList<LinkName> RuntimeBridges { get; init; }

    /// <summary>The links that have such a prefix but belong to no runtime, such as <c>br-lan</c>.</summary>
    public ValueList<LinkName> Lookalikes { get; init; }
}

/// <summary>
/// Turns on the forwarding that NAT needs, and turns it off again. IPv4 is set per link, because Docker sets its DROP
/// policy only if it finds <c>ip_forward</c> off. IPv6 has only a global setting before Linux 6.17.
/// </summary>
internal sealed partial class HostRouting(NetlinkConnection connection)
{
    public const string Off = "0";

    private const string Ipv6 = "ipv6/conf/all/forwarding";

    /// <summary>
    /// The kernel treats every value but 0 as on, so this one records who has set it. Whoever else turns on forwarding,
    /// for the link or globally, overwrites it with 1 and thereby takes over.
    /// </summary>
    private static readonly string Ours = $"{Ownership.RouteProtocol}";

    /// <summary>The table matches these, so that a runtime's new bridge is protected from the start.</summary>
    public static IReadOnlyList<string> RuntimePrefixes { get; } = ["docker", "br-", "podman", "cni-podman"];

    /// <summary>
    /// Changes an IPv6 forwarding setting. Turning on any of them deletes the advertised default routes of all links
    /// whose <c>accept_ra</c> is not 2.
    /// </summary>
    public static void KeepAdvertisedRoutes(Sysctls sysctls, IEnumerable<LinkName> links, Action change)
    {
        var listening = links.Select(l => $"ipv6/conf/{l}/accept_ra").Where(s => sysctls.Read(s) == "1").ToList();
        listening.ForEach(setting => sysctls.Write(setting, "2"));
        change();
        listening.ForEach(setting => sysctls.Write(setting, "1"));
    }

    /// <summary>Replies can arrive on every link with an address, and other hosts' packets on the parents.</summary>
    /// <param name="dockerBridges">The bridges that Docker's firewall rules name.</param>
    public TransitLinks Find(NatRules? rules, IEnumerable<LinkName> dockerBridges)
    {
        if (rules is null)
            return new();
        var links = ListLinks().FindAll(l => !PrivateLink.IsGateway(l));
        var addresses = KernelTables.Addresses(connection.Host).Where(a => a.Address.Address.IsV4);
        var addressed = addresses.Select(a => a.LinkIndex).ToHashSet();
        var candidates = links.Where(l => addressed.Contains(l.Index) || rules.Parents.Contains(l.Name));
        return connection.UseSysctls(sysctls =>
        {
            var ipv4 = GetNames(candidates.Where(l => Has(IpFamily.V4) && IsFree(sysctls.ReadForwarding(l.Name))));
            var hasIpv6 = Has(IpFamily.V6) && IsFree(sysctls.Read(Ipv6));
            return new TransitLinks
            {
                Ipv4 = ipv4,
                HasIpv6 = hasIpv6,
                ForcedIpv6 = GetNames(links.Where(l => hasIpv6 && IsForced(sysctls, l.Name))),
                Bridges = GetNames(links.Where(l => l.Kind == "bridge" && (hasIpv6 || ipv4.Contains(l.Name)))),
                RuntimeBridges = [.. dockerBridges.Except(rules.Parents).Where(b => !RuntimeName().IsMatch(b.Value))],
                Lookalikes = GetNames(links.Where(IsLookalike)),
            };
        });

        bool Has(IpFamily family) => rules.Sources.Any(s => s.Family == family);

        bool IsLookalike(ObservedLink link) =>
            RuntimePrefixes.Any(prefix => link.Name.Value.StartsWith(prefix, StringComparison.Ordinal))
            && (rules.Parents.Contains(link.Name) || !RuntimeName().IsMatch(link.Name.Value));
    }

    public bool HasOwnSettings() =>
        connection.UseSysctls(sysctls =>
            sysctls.Read(Ipv6) == Ours || ListLinks().Exists(link => sysctls.ReadForwarding(link.Name) == Ours)
        );

    public bool IsEnabled(TransitLinks own) =>
        connection.UseSysctls(sysctls =>
            own.Ipv4.All(link => sysctls.ReadForwarding(link) != Off) && (!own.HasIpv6 || sysctls.Read(Ipv6) != Off)
        );

    public void Enable(TransitLinks own) =>
        Change(sysctls =>
        {
            foreach (var link in own.Ipv4.Where(link => sysctls.ReadForwarding(link) == Off))
                sysctls.SetForwarding(link, Ours);
            if (own.HasIpv6 && sysctls.Read(Ipv6) == Off)
                SetIpv6(sysctls, Ours);
        });

    /// <summary>Turns off the forwarding that ipvland has turned on, except for these links.</summary>
    public void Restore(TransitLinks own) =>
        Change(sysctls =>
        {
            var others = ListLinks().Select(l => l.Name).Except(own.Ipv4);
            foreach (var link in others.Where(link => sysctls.ReadForwarding(link) == Ours))
                sysctls.SetForwarding(link, Off);
            if (!own.HasIpv6 && sysctls.Read(Ipv6) == Ours)
                SetIpv6(sysctls, Off);
        });

    private static bool IsFree(string setting) => setting == Off || setting == Ours;

    private static bool IsForced(Sysctls sysctls, LinkName link) =>
        sysctls.Read($"ipv6/conf/{link}/force_forwarding") == "1";

    private static ValueList<LinkName> GetNames(IEnumerable<ObservedLink> links) => [.. links.Select(l => l.Name)];

    [GeneratedRegex(@"^(docker0|docker_gwbridge|br-[0-9a-f]{12}|(cni-)?podman\d+)$")]
    private static partial Regex RuntimeName();

    /// <summary>
    /// Writes the global setting. It overwrites each link's own, which only selects between a host's and a router's
    /// neighbour discovery. Those are put back, so that the host keeps following router advertisements.
    /// </summary>
    private void SetIpv6(Sysctls sysctls, string value)
    {
        var links = ListLinks().ConvertAll(l => l.Name);
        var settings = links
            .Select(link => link.Value)
            .Append("default")
            .SelectMany(link => new[] { $"ipv6/conf/{link}/forwarding", $"ipv6/conf/{link}/force_forwarding" })
            .Append("ipv6/conf/lo/forwarding")
            .Select(name => (Name: name, Value: sysctls.Read(name)))
            .Where(setting => setting.Value != Ours)
            .ToList();
        KeepAdvertisedRoutes(sysctls, links, () =>
        {
            sysctls.Write(Ipv6, value);
            foreach (var setting in settings.Where(s => sysctls.Read(s.Name) != s.Value))
                sysctls.Write(setting.Name, setting.Value);
        });
    }

    /// <summary>Omits the loopback link and the private ends, which never forward.</summary>
    private List<ObservedLink> ListLinks() =>
        [
            .. KernelTables
                .Links(connection.Host)
                .Select(l => l.Link)
                .Where(l => !l.IsLoopback && l.Alias != PrivateLink.EndAlias),
        ];

    private void Change(Action<Sysctls> change) =>
        connection.UseSysctls(sysctls =>
        {
            change(sysctls);
            return 0;
        });
}
