using System.Globalization;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>
/// Reads encryption, and applies <see cref="SetEncryption"/>. The link is created first and deleted last, because it
/// tells a restarted daemon that filters and tables may exist. Without WireGuard, an empty bridge replaces it.
/// </summary>
internal sealed class EncryptionOps(NetlinkConnection connection) : IEncryptionKernel
{
    private const string Kind = "wireguard";

    private const string Requirements =
        "Encryption requires Linux 5.19 or later with the modules wireguard, nf_tables, nft_fwd_netdev, sch_ingress, "
        + "cls_flower, cls_fw, cls_matchall, act_gact, act_mirred, act_skbedit and act_vlan.";

    /// <summary>The form in which the tables were last written. See <see cref="RuleBuilder.Forward"/>.</summary>
    private static volatile bool _hidesLink = true;

    private NetlinkSocket Routing => connection.Host;

    public bool HasWireGuard()
    {
        using var device = WireGuardDevice.Open(connection);
        return device is not null;
    }

    /// <returns>Null if the link does not exist.</returns>
    public HostEncryption? Read(IReadOnlyList<ObservedLink> links)
    {
        if (FindLink(links) is not { } link)
            return null;
        var filters = new EncryptionFilters(link.Index, links);
        List<EncryptedSubnet> subnets = [.. filters.ReadSubnets(Routing)];
        var found = filters.Read(Routing, subnets).Select(EncryptionFilters.Normalize).ToHashSet();
        var state = ReadDevice(link) with { Subnets = [.. subnets] };
        var isComplete =
            link is { Kind: Kind, Up: true }
            && state.PublicKey.Length > 0
            && found.SetEquals(filters.List(subnets))
            && HasTables(link.Index, links, subnets);
        return state with { NeedsRepair = !isComplete };
    }

    /// <summary>Returns only the key, port and peers.</summary>
    public HostEncryption ReadDevice(ObservedLink link)
    {
        using var device = link.Kind == Kind ? WireGuardDevice.Open(connection) : null;
        var hasTime = uint.TryParse(link.Alias.Split(' ')[^1], CultureInfo.InvariantCulture, out var seconds);
        var state = device is null ? new(0, [], []) : ReadUnlessDeleted(device, link);
        return state with { KeyCreated = DateTimeOffset.FromUnixTimeSeconds(hasTime ? seconds : 0) };
    }

    public KernelFault? Set(SetEncryption op, HostLinks hostLinks)
    {
        try
        {
            if (op.Encryption is { } desired)
                return Install(desired, hostLinks);
            Remove();
            return null;
        }
        catch (NetlinkException e) when (e.Fault.Errno is Errno.ENOENT or Errno.EOPNOTSUPP)
        {
            return e.Fault with { Class = FaultClass.Unsupported, SuggestedFix = Requirements };
        }
        catch (NetlinkException e) when (e.Fault.Errno is Errno.EADDRINUSE)
        {
            var advice = $"UDP port {op.Encryption?.Port} is in use. Set ipvland.fabric.encryption-port to a free one";
            return e.Fault with { Text = $"{e.Fault.Text}: {advice}" };
        }
    }

    private KernelFault? Install(HostEncryption desired, HostLinks hostLinks)
    {
        using var device = WireGuardDevice.Open(connection);
        var links = ReadLinks();
        if (FindLink(links) is var existing && (existing is null || (existing.Kind != Kind && device is not null)))
        {
            if (existing is not null)
                Delete(existing);
            if (Create(hostLinks, device is null ? "bridge" : Kind) is { } fault)
            {
                return device is null && fault.Errno == Errno.EOPNOTSUPP
                    ? fault with
                    {
                        Text = "this kernel has neither WireGuard nor bridges, so running containers send plaintext",
                        SuggestedFix = Requirements,
                    }
                    : fault;
            }

            links = ReadLinks();
        }

        var link = FindLink(links)
            ?? throw new NetlinkException(Errno.Fault(Errno.ENODEV, $"{new SetEncryption(desired)}"));
        try
        {
            SetFilters(link, links, desired.Subnets);
        }
        finally
        {
            // On a kernel that lacks a tc module, the tables alone keep running containers from sending plaintext.
            SetTables(link.Index, links, desired.Subnets);
        }

        if (device is null)
            throw new NetlinkException(Errno.Fault(Errno.EOPNOTSUPP, $"{new SetEncryption(desired)}"));
        var installed = ReadDevice(link);
        if (installed.PublicKey.Length == 0 || installed.KeyCreated != desired.KeyCreated)
        {
            device.CreateKey(link.Index);

            // The peers' clocks may have been set back too, and only a new entry accepts their earlier times.
            if (installed.IsClockSetBack)
            {
                device.SetPeers(link.Index, installed.Peers, []);
                installed = installed with { Peers = [] };
            }
        }

        if (installed.Port != desired.Port)
            device.SetPort(link.Index, desired.Port);
        var alias = FormattableString.Invariant($"{HostEncryption.Alias} {desired.KeyCreated.ToUnixTimeSeconds()}");
        if (!link.Up || link.Alias != alias)
        {
            Execute($"ip link set {link.Name} up", (ref writer, sequence) =>
                LinkRequests.Change(ref writer, sequence, link.Index, new LinkChange(Alias: alias, Up: true))
            );
        }

        device.SetPeers(link.Index, installed.Peers, desired.Peers);
        return null;
    }

    private void Remove()
    {
        var links = ReadLinks();
        var link = FindLink(links);
        if (link is not null)
            SetFilters(link, links, []);
        SetTables(link?.Index ?? 0, links, []);
        if (link is not null)
            Delete(link);
    }

    private static KernelFault? Create(HostLinks hostLinks, string kind)
    {
        var index = HostLinks.NewIndex();
        return hostLinks.Create(
            index,
            HostEncryption.Link,
            HostEncryption.Alias,
            $"ip link add {HostEncryption.Link} type {kind}",
            (ref writer, sequence) =>
            {
                LinkRequests.BeginCreate(ref writer, sequence, index, HostEncryption.Link);
                var info = writer.Open(IfLink.IFLA_LINKINFO);
                writer.Text(IfLink.IFLA_INFO_KIND, kind);
                writer.Close(info);
                writer.End();
            },
            bringUp: false
        );
    }

    private void Delete(ObservedLink link) =>
        Execute($"ip link del {link.Name}", (ref writer, sequence) =>
            LinkRequests.Delete(ref writer, sequence, link.Index)
        );

    private void SetFilters(ObservedLink link, List<ObservedLink> links, IReadOnlyCollection<EncryptedSubnet> subnets)
    {
        var filters = new EncryptionFilters(link.Index, links);
        var found = filters.Read(Routing, [.. subnets, .. filters.ReadSubnets(Routing)]);
        var desired = filters.List(subnets);
        foreach (var (filter, _, _, _) in found.ExceptBy(desired, EncryptionFilters.Normalize))
            Execute("tc filter del", (ref writer, sequence) => FilterMessages.Delete(ref writer, sequence, filter));
        foreach (var missing in desired.Except(found.Select(EncryptionFilters.Normalize)).GroupBy(f => f.Filter.Link))
        {
            var name = links.Find(l => l.Index == missing.Key)!.Name;
            Execute(
                $"tc qdisc add dev {name} clsact",
                (ref writer, sequence) => FilterMessages.AddQdisc(ref writer, sequence, missing.Key, "clsact"),
                ignoredErrno: Errno.EEXIST
            );
            foreach (var filter in missing)
            {
                Execute(
                    $"tc filter add dev {name} pref {filter.Filter.Priority} (requires a clsact qdisc and a free pref)",
                    (ref writer, sequence) => EncryptionFilters.Add(ref writer, sequence, filter)
                );
            }
        }
    }

    private void SetTables(int link, IReadOnlyList<ObservedLink> links, IEnumerable<EncryptedSubnet> subnets)
    {
        using var socket = OpenNetfilter();
        try
        {
            Write(hidesLink: true);
        }
        catch (NetlinkException e) when (e.Fault.Errno == Errno.ENOENT)
        {
            Write(hidesLink: false); // The kernel lacks nft_numgen.
        }

        void Write(bool hidesLink)
        {
            foreach (var (family, table) in GetTables(link, links, subnets, hidesLink))
                new NftTableWriter().Write(socket, family, HostEncryption.Table, table);
            _hidesLink = hidesLink;
        }
    }

    private bool HasTables(int link, IReadOnlyList<ObservedLink> links, IEnumerable<EncryptedSubnet> subnets)
    {
        try
        {
            using var socket = OpenNetfilter();
            return GetTables(link, links, subnets, _hidesLink)
                .All(t => NftTableWriter.IsInstalled(socket, t.Family, HostEncryption.Table, t.Table));
        }
        catch (NetlinkException)
        {
            return false; // The repair reports the cause, without failing the rest of the reconciliation.
        }
    }

    private static (byte Family, NftTable Table)[] GetTables(
        int link,
        IReadOnlyList<ObservedLink> links,
        IEnumerable<EncryptedSubnet> subnets,
        bool hidesLink
    )
    {
        var tables = new EncryptionTables(subnets);
        return
        [
            (NfFilters.NFPROTO_NETDEV, tables.ForParents(link, links, hidesLink)),
            (NfTables.NFPROTO_INET, tables.ForHost()),
        ];
    }

    private static HostEncryption ReadUnlessDeleted(WireGuardDevice device, ObservedLink link)
    {
        try
        {
            return device.Read(link.Index);
        }
        catch (NetlinkException e) when (e.Fault.Errno == Errno.ENODEV)
        {
            return new(0, [], []);
        }
    }

    private static ObservedLink? FindLink(IEnumerable<ObservedLink> links) =>
        links.FirstOrDefault(l => HostEncryption.IsAlias(l.Alias));

    private List<ObservedLink> ReadLinks() => KernelTables.Links(Routing).ConvertAll(l => l.Link);

    private NetlinkSocket OpenNetfilter() => connection.RunInHost(NetlinkSocket.OpenNetfilter);

    private void Execute(string command, Request request, int ignoredErrno = 0)
    {
        if (Routing.Execute(request) is { } failure && failure.Errno != ignoredErrno)
            throw new NetlinkException(failure.ToFault(command));
    }
}
