using System.Buffers.Binary;
using System.Text;
using IpvlanActors.Domain.Feeds;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Reads one nftables table. Its methods throw <see cref="NetlinkException"/>.</summary>
internal sealed class NftReader(NetlinkSocket socket, byte family, string table)
{
    private delegate T Parser<T>(AttributeReader attributes);

    /// <summary>Lists the names of the namespace's tables, in all families.</summary>
    public static List<(byte Family, string Name)> ListTables(NetlinkSocket socket) =>
        socket.Dump(
            "nft list tables",
            (ref writer, sequence) =>
            {
                writer.Begin((NFNL_SUBSYS_NFTABLES << 8) | NFT_MSG_GETTABLE, Nl.NLM_F_DUMP, sequence);
                writer.Header(default(nfgenmsg));
                writer.End();
            },
            (NetlinkMessage message, out (byte, string) table) =>
            {
                var isValid = message.TryReadHeader(out nfgenmsg header, out var attributes);
                table = (header.nfgen_family, isValid ? Find(attributes, Netfilter.NFTA_TABLE_NAME).Text : "");
                return isValid;
            }
        );

    /// <summary>Returns the table's flags, or null if it does not exist.</summary>
    public uint? GetFlags() => GetTable()?.Flags;

    /// <summary>Returns null if the table does not exist. A table that is re-created gets another handle.</summary>
    public (uint Flags, long Handle)? GetTable() =>
        socket.Query(
            Request(NFT_MSG_GETTABLE, 0),
            Parse(a => (ToNumber(Find(a, NFTA_TABLE_FLAGS)), ToLong(Find(a, NFTA_TABLE_HANDLE)))),
            out var found
        ) switch
        {
            null => found,
            { Errno: Errno.ENOENT } => null,
            { } failure => throw new NetlinkException(failure.ToFault($"nft list table {table}")),
        };

    /// <summary>Returns a number that increases with each transaction on any table of the namespace.</summary>
    public static uint CountCommits(NetlinkSocket socket)
    {
        var failure = socket.Query(
            (ref writer, sequence) =>
            {
                writer.Begin((NFNL_SUBSYS_NFTABLES << 8) | NFT_MSG_GETGEN, 0, sequence);
                writer.Header(default(nfgenmsg));
                writer.End();
            },
            (NetlinkMessage message, out uint id) =>
            {
                var isValid = message.TryReadHeader(out nfgenmsg _, out var attributes);
                id = isValid ? ToNumber(Find(attributes, NFTA_GEN_ID)) : 0;
                return isValid;
            },
            out var count
        );
        return failure is { } error ? throw new NetlinkException(error.ToFault("nft list ruleset")) : count;
    }

    public static bool IsAvailable(NetlinkSocket socket)
    {
        try
        {
            return CountCommits(socket) > 0;
        }
        catch (NetlinkException)
        {
            return false;
        }
    }

    /// <summary>Returns whether another program has made a chain drop by default. None is written that way.</summary>
    public bool HasDropPolicy() =>
        Dump(NFT_MSG_GETCHAIN, a => Find(a, NFTA_CHAIN_POLICY).Value is [0, 0, 0, (byte)NF_DROP]).Contains(true);

    public NftTable Read()
    {
        var result = new NftTable();
        var rules = Dump(NFT_MSG_GETRULE, a => (Chain: Find(a, NFTA_RULE_CHAIN).Text, Digest: ReadComment(a)))
            .ToLookup(r => r.Chain, r => new NftRule(r.Digest, []));
        foreach (var name in Dump(NFT_MSG_GETCHAIN, a => Find(a, NFTA_CHAIN_NAME).Text))
            result.Chains[name] = new([.. rules[name]]);
        foreach (var (name, isDynamic, _) in ReadSets())
            result.Sets[name] = new(default, default, isDynamic ? [] : [.. ReadElements(name, ToElement, IsComplete)]);
        return result;

        // Each part of a dump skips the number of elements that were already sent. The kernel resizes a hash table in
        // the background, which changes their order, so the dump then repeats one element for each that it omits.
        static bool IsComplete(IEnumerable<NftElement> elements) => elements.All(new HashSet<NftElement>().Add);
    }

    /// <summary>Returns the elements of all sets that the kernel fills. A growing set may be incomplete.</summary>
    /// <param name="started">The timestamp to which the idle times refer, because reading takes a while.</param>
    public IEnumerable<(string Name, List<(byte[] Key, long Packets, TimeSpan Idle)> Elements)> ReadRecords(
        long started
    )
    {
        foreach (var (name, _, timeout) in ReadSets().Where(set => set.IsDynamic))
        {
            var lifetime = timeout - (long)TimeProvider.System.GetElapsedTime(started).TotalMilliseconds;
            var records = ReadElements(name, a => ToRecord(a, lifetime));
            yield return (name, [.. records.DistinctBy(record => Octets.Wrap(record.Key))]);
        }

        static (byte[] Key, long, TimeSpan) ToRecord(AttributeReader element, long lifetime) =>
            (
                Find(Find(element, NFTA_SET_ELEM_KEY).Nested, NFTA_DATA_VALUE).Value.ToArray(),
                ToLong(
                    Find(Find(Find(element, NFTA_SET_ELEM_EXPR).Nested, NFTA_EXPR_DATA).Nested, NFTA_COUNTER_PACKETS)
                ),
                TimeSpan.FromMilliseconds(Math.Max(0, lifetime - ToLong(Find(element, NFTA_SET_ELEM_EXPIRATION))))
            );
    }

    private List<(string Name, bool IsDynamic, long Timeout)> ReadSets() =>
        Dump(NFT_MSG_GETSET, a =>
            (
                Find(a, NFTA_SET_NAME).Text,
                (ToNumber(Find(a, NFTA_SET_FLAGS)) & NFT_SET_EVAL) != 0,
                ToLong(Find(a, NFTA_SET_TIMEOUT))
            )
        );

    private IEnumerable<T> ReadElements<T>(string set, Parser<T> parse, Predicate<IEnumerable<T>>? isComplete = null) =>
        Dump(
                NFT_MSG_GETSETELEM,
                attributes =>
                {
                    var elements = new List<T>();
                    for (var list = Find(attributes, NFTA_SET_ELEM_LIST_ELEMENTS).Nested; list.Next(out var element); )
                        elements.Add(parse(element.Nested));
                    return elements;
                },
                set,
                parts => isComplete?.Invoke(parts.SelectMany(elements => elements)) != false
            )
            .SelectMany(elements => elements);

    private List<T> Dump<T>(ushort type, Parser<T> parse, string? set = null, Predicate<List<T>>? isComplete = null) =>
        socket.Dump($"nft list table {table}", Request(type, Nl.NLM_F_DUMP, set), Parse(parse), isComplete);

    private Request Request(ushort type, int flags, string? set = null) =>
        (ref writer, sequence) =>
        {
            writer.BeginChange(type, flags, sequence, table, family);
            if (set is not null)
                writer.Text(NFTA_SET_ELEM_LIST_SET, set);
            writer.End();
        };

    /// <summary>Skips the objects of other tables, which some dumps include.</summary>
    private Parse<T> Parse<T>(Parser<T> parse) =>
        (message, out item) =>
        {
            var isOurs =
                message.TryReadHeader(out nfgenmsg _, out var attributes)
                && Find(attributes, Netfilter.NFTA_TABLE_NAME).Text == table;
            item = isOurs ? parse(attributes) : default!;
            return isOurs;
        };

    private static NftElement ToElement(AttributeReader attributes)
    {
        var end = Find(Find(attributes, NFTA_SET_ELEM_KEY_END).Nested, NFTA_DATA_VALUE).Value;
        var verdict = Find(Find(attributes, NFTA_SET_ELEM_DATA).Nested, NFTA_DATA_VERDICT).Nested;
        return new(
            Octets.CopyFrom(Find(Find(attributes, NFTA_SET_ELEM_KEY).Nested, NFTA_DATA_VALUE).Value),
            end.IsEmpty ? null : Octets.CopyFrom(end),
            Find(verdict, NFTA_VERDICT_CHAIN).Text is { Length: > 0 } chain ? chain : null
        )
        {
            EndsRange = (ToNumber(Find(attributes, NFTA_SET_ELEM_FLAGS)) & NFT_SET_ELEM_INTERVAL_END) != 0,
        };
    }

    private static string ReadComment(AttributeReader attributes) =>
        Find(attributes, NFTA_RULE_USERDATA).Value is [0, _, .. var text, 0] ? Encoding.ASCII.GetString(text) : "";

    /// <summary>Returns an attribute, or an empty one if it is missing.</summary>
    public static NetlinkAttribute Find(AttributeReader attributes, ushort type)
    {
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == type)
                return attribute;
        }

        return default;
    }

    private static uint ToNumber(NetlinkAttribute attribute) => BinaryPrimitives.ReverseEndianness(attribute.U32);

    private static long ToLong(NetlinkAttribute attribute) =>
        BinaryPrimitives.TryReadInt64BigEndian(attribute.Value, out var number) ? number : 0;
}
