using System.Buffers.Binary;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Tracing;
using static IpvlanActors.Netlink.Nftables.RuleBuilder;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Policy;

/// <summary>The fields in the key of a set, in this order.</summary>
[Flags]
internal enum RecordFields
{
    None = 0,
    Source = 1,
    Destination = 2,
    Addresses = Source | Destination,
    Protocol = 4,
    Port = 8,
    Service = Protocol | Port,
}

/// <summary>
/// Lays out and decodes the sets in which the kernel records denied and audited packets. Each kind of traffic has a set
/// of its own, so that clients outside the cluster cannot crowd out connections between containers.
/// </summary>
internal sealed class DenialRecords(RuleBuilder rule, FilterSets sets)
{
    public const string AuditChain = "audit";
    public const string DenyChain = "deny";

    private const uint ContainerSize = 1024;
    private const uint HostSize = 16384;
    private const RecordFields Service = RecordFields.Service;
    private const RecordFields Addresses = RecordFields.Addresses;

    private static readonly TimeSpan DenialLifetime = TimeSpan.FromHours(1);
    private static readonly TimeSpan AuditLifetime = TimeSpan.FromHours(24);

    private static readonly Layout Between = new("log", Addresses | Service, DenialKind.Connection);
    private static readonly Layout Clients = new("clients", RecordFields.Destination | Service, DenialKind.Clients);
    private static readonly Layout Servers = new("servers", RecordFields.Source | Service, DenialKind.Servers);
    private static readonly Layout Inbound = new("in", Addresses | Service, DenialKind.Connection, Clients);
    private static readonly Layout Outbound = new("out", Addresses | Service, DenialKind.Connection, Servers);
    private static readonly Layout Portless = new("other", Addresses | RecordFields.Protocol, DenialKind.Connection);
    private static readonly Layout Sources = new("sources", RecordFields.Source, DenialKind.SourceAddress);
    private static readonly Layout[] Layouts = [Between, Clients, Servers, Inbound, Outbound, Portless, Sources];

    /// <summary>Decodes the elements of one set. Returns nothing for a set of another version.</summary>
    public static IEnumerable<Denial> Decode(
        string set,
        IReadOnlyList<(byte[] Key, long Packets, TimeSpan Idle)> elements,
        bool isOnHost
    )
    {
        if (set.Split('_') is not [var chain, var name, var version])
            return [];
        if (Array.Find(Layouts, l => l.Name == name) is not { } layout)
            return [];
        var family = version == "v4" ? IpFamily.V4 : IpFamily.V6;
        var isFull = layout.Overflow is null && elements.Count >= layout.GetSize(isOnHost);
        return elements.Where(e => e.Key.Length == GetKeyLength(layout.Fields, family)).Select(ToDenial);

        Denial ToDenial((byte[] Key, long Packets, TimeSpan Idle) element)
        {
            var (key, offset, length) = (element.Key, 0, family.BitWidth() / 8);
            var source = Ip.FromNetworkBytes(Next(RecordFields.Source, length));
            var destination = Ip.FromNetworkBytes(Next(RecordFields.Destination, length));
            var protocol = Next(RecordFields.Protocol, sizeof(uint))[0];
            var port = BinaryPrimitives.ReadUInt16BigEndian(Next(RecordFields.Port, sizeof(uint)));
            return new(
                source,
                destination,
                PortRange.Of(protocol, port),
                chain == AuditChain,
                element.Packets,
                element.Idle
            )
            {
                Kind = layout.Kind,
                IsSetFull = isFull,
            };

            byte[] Next(RecordFields field, int size) =>
                layout.Fields.HasFlag(field) ? key[offset..(offset += size)] : new byte[size];
        }
    }

    /// <summary>Each field is padded to four bytes.</summary>
    public static uint GetKeyLength(RecordFields fields, IpFamily family) =>
        (uint.PopCount((uint)(fields & Addresses)) * (uint)(family.BitWidth() / 8))
        + (uint.PopCount((uint)(fields & Service)) * sizeof(uint));

    /// <summary>Adds the chain that records a connection, and then drops it or lets it pass.</summary>
    /// <param name="families">One filter of each family in the table, for the cluster's addresses.</param>
    public void AddChain(NftTable table, string chain, IEnumerable<AddressFilter> families, bool isOnHost)
    {
        var rules = new List<NftRule>();

        // The host may have tracking turned off for some packets, as for NodeLocal DNSCache.
        bool[] tracking = isOnHost ? [true, false] : [true];
        var cases =
            from isTracked in tracking
            from filter in families
            select (filter.Local.Family, filter.ClusterAddresses, isTracked);
        foreach (var (family, cluster, isTracked) in cases)
        {
            var usesClient = isOnHost && isTracked;
            var icmp = family == IpFamily.V4 ? PortRange.Icmp : PortRange.Icmp6;

            // The probes of doctor and trace are no application's traffic, so they must not become suggestions.
            End(
                Original()
                    .Meta(NFT_META_L4PROTO, icmp)
                    .Payload(NFT_PAYLOAD_TRANSPORT_HEADER, IcmpEcho.HeaderLength, IcmpEcho.Signature.ToArray())
            );
            End(Original().Meta(NFT_META_L4PROTO, PortRange.Tcp).Dscp(family, TcpProbe.Dscp));
            End(
                HasNoPorts()
                    .Record(family, Portless.Fields, 0, AddSet(table, chain, Portless, family, isOnHost), usesClient)
            );
            End(HasNoPorts());
            RecordOutside(Inbound, isSource: true);
            RecordOutside(Outbound, isSource: false);
            Record(Between, Original);

            RuleBuilder Original() =>
                (
                    isTracked
                        ? rule.Direction(IP_CT_DIR_ORIGINAL)
                        : rule.HasBits(NFT_CT_STATE, NF_CT_STATE_UNTRACKED_BIT)
                ).Family(family);

            RuleBuilder HasNoPorts() =>
                new[] { PortRange.Tcp, PortRange.Udp, PortRange.Sctp, icmp }.Aggregate(Original(), (match, protocol) =>
                    match.MetaNot(NFT_META_L4PROTO, protocol)
                );

            // A rule ends early if its set is full, and the next one is evaluated.
            void RecordOutside(Layout layout, bool isSource)
            {
                Record(layout, IsOutside);
                Record(layout.Overflow!, IsOutside);
                End(IsOutside());

                RuleBuilder IsOutside()
                {
                    var source = usesClient ? AddressField.Client : AddressField.Source;
                    var peer = new PeerField(table, family, isSource ? source : AddressField.Destination);
                    return sets.NotAmong(Original(), peer, cluster, isRestricting: false);
                }
            }

            // In place of a destination port, ICMP has a checksum, which would fill the set.
            void Record(Layout layout, Func<RuleBuilder> match)
            {
                var set = AddSet(table, chain, layout, family, isOnHost);
                End(match().Meta(NFT_META_L4PROTO, icmp).Record(family, layout.Fields, SourcePort, set, usesClient));
                End(
                    match()
                        .MetaNot(NFT_META_L4PROTO, icmp)
                        .Record(family, layout.Fields, DestinationPort, set, usesClient)
                );
            }
        }

        End(rule);
        table.Chains[chain] = new(rules);

        // The host has further checks for the packet. In a container, returning would mark the connection as allowed.
        void End(RuleBuilder match) =>
            rules.Add(
                chain == DenyChain ? match.Drop()
                : isOnHost ? match.Return()
                : match.Accept()
            );
    }

    /// <summary>Adds a set for source addresses to a link's table, and the statement that fills it to a rule.</summary>
    public static RuleBuilder RecordSource(RuleBuilder match, NftTable table, IpFamily family, bool isAudit) =>
        match.Record(
            family,
            Sources.Fields,
            0,
            AddSet(table, isAudit ? AuditChain : DenyChain, Sources, family, false),
            usesClient: false
        );

    private static string AddSet(NftTable table, string chain, Layout layout, IpFamily family, bool isOnHost)
    {
        var name = $"{chain}_{layout.Name}_{(family == IpFamily.V4 ? "v4" : "v6")}";
        table.Sets[name] = new(NftSetKind.Records, family, [])
        {
            Fields = layout.Fields,
            Timeout = chain == DenyChain ? DenialLifetime : AuditLifetime,
            MaxSize = layout.GetSize(isOnHost),
        };
        return name;
    }

    /// <param name="Overflow">The set that takes over without the outside address when this one is full.</param>
    private sealed record Layout(string Name, RecordFields Fields, DenialKind Kind, Layout? Overflow = null)
    {
        /// <summary>The kernel allocates a set's hash table in advance, so rarely used sets are smaller.</summary>
        public uint GetSize(bool isOnHost) =>
            (isOnHost ? HostSize : ContainerSize) / (Fields == (Addresses | Service) ? 1u : 4u);
    }
}
