using System.Buffers.Binary;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;
using Attributes = System.Collections.Generic.List<(ushort Type, byte[] Value)>;

namespace IpvlanActors.Netlink.Nftables;

// Reads a table without interpreting it, so that one that the nft program has written can be copied.
internal sealed partial class NftReader
{
    /// <summary>Keeps a list of elements within the 64 KiB of an attribute.</summary>
    private const int ElementsPerMessage = 256;

    /// <summary>Lists the names of the namespace's tables, in all families.</summary>
    public static List<string> ListTables(NetlinkSocket socket) =>
        socket.Dump(
            "nft list tables",
            (ref writer, sequence) =>
            {
                writer.Begin((NFNL_SUBSYS_NFTABLES << 8) | NFT_MSG_GETTABLE, Nl.NLM_F_DUMP, sequence);
                writer.Header(default(nfgenmsg));
                writer.End();
            },
            (NetlinkMessage message, out string name) =>
            {
                var isValid = message.TryReadHeader(out nfgenmsg _, out var attributes);
                name = isValid ? Find(attributes, Netfilter.NFTA_TABLE_NAME).Text : "";
                return isValid;
            }
        );

    /// <summary>
    /// Returns the messages that create a copy of the table's chains, sets, elements and rules, in that order. The
    /// copy's NAT chains run first, so that it takes precedence over an outdated original from a saved firewall.
    /// </summary>
    public IEnumerable<(ushort Type, Attributes Attributes)> ReadDefinitions()
    {
        foreach (var chain in Dump(NFT_MSG_GETCHAIN, CopyChain))
            yield return (NFT_MSG_NEWCHAIN, chain);
        ushort[] ofSets = [NFTA_SET_NAME, NFTA_SET_FLAGS, NFTA_SET_KEY_TYPE, NFTA_SET_KEY_LEN, NFTA_SET_USERDATA];
        var sets = Dump(NFT_MSG_GETSET, a => (Find(a, NFTA_SET_NAME).Text, Select(a, ofSets)));
        foreach (var (id, (name, set)) in sets.Index())
        {
            yield return (NFT_MSG_NEWSET, [.. set, (NFTA_SET_ID, BitConverter.GetBytes(id + 1))]);
            var setName = set.Find(a => a.Type == NFTA_SET_NAME).Value;
            foreach (var chunk in ReadSortedElements(name).Chunk(ElementsPerMessage))
            {
                byte[] list = [.. chunk.SelectMany(element => element)];
                yield return (
                    NFT_MSG_NEWSETELEM,
                    [(NFTA_SET_ELEM_LIST_SET, setName), (NFTA_SET_ELEM_LIST_ELEMENTS, list)]
                );
            }
        }

        foreach (var rule in Dump(NFT_MSG_GETRULE, a => Select(a, NFTA_RULE_CHAIN, NFTA_RULE_EXPRESSIONS)))
            yield return (NFT_MSG_NEWRULE, rule);
    }

    private static Attributes CopyChain(AttributeReader chain)
    {
        if (Find(chain, NFTA_CHAIN_TYPE).Text != "nat")
            return Select(chain, NFTA_CHAIN_NAME, NFTA_CHAIN_HOOK, NFTA_CHAIN_TYPE);
        var hook = Find(chain, NFTA_CHAIN_HOOK).Nested;
        var writer = new NetlinkWriter(new byte[16]);
        writer.Bytes(NFTA_HOOK_HOOKNUM, Find(hook, NFTA_HOOK_HOOKNUM).Value);
        writer.Number(
            NFTA_HOOK_PRIORITY,
            BinaryPrimitives.ReadUInt32BigEndian(Find(hook, NFTA_HOOK_PRIORITY).Value) - 1
        );
        return [.. Select(chain, NFTA_CHAIN_NAME, NFTA_CHAIN_TYPE), (NFTA_CHAIN_HOOK, writer.Written.ToArray())];
    }

    /// <summary>The kernel expects the start of each range before its end, and that before an adjacent start.</summary>
    private IEnumerable<byte[]> ReadSortedElements(string set) =>
        ReadElements(set, a => (Element: ToElement(a), Bytes: Encode(a)))
            .OrderBy(item => Convert.ToHexString(item.Element.Key.Span), StringComparer.Ordinal)
            .ThenBy(item => !item.Element.EndsRange)
            .Select(item => item.Bytes);

    private static byte[] Encode(AttributeReader element)
    {
        var writer = new NetlinkWriter(new byte[256]);
        var nested = writer.Open(NFTA_LIST_ELEM);
        foreach (var (type, value) in Select(element, NFTA_SET_ELEM_KEY, NFTA_SET_ELEM_FLAGS))
            writer.Bytes(type, value);
        writer.Close(nested);
        return writer.Written.ToArray();
    }

    private static Attributes Select(AttributeReader attributes, params ushort[] types)
    {
        var selected = new Attributes();
        while (attributes.Next(out var attribute))
        {
            if (types.Contains(attribute.Type))
                selected.Add((attribute.Type, attribute.Value.ToArray()));
        }

        return selected;
    }
}
