using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using IpvlanActors.Netlink.Policy;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>Turns one table into another in a single transaction that holds only the difference.</summary>
internal sealed class NftTransaction(byte family, string table)
{
    /// <summary>Keeps a list of elements within the 64 KiB of an attribute.</summary>
    private const int ElementsPerMessage = 256;

    private const int MaxElementLength = 128;
    private const int MaxHeaderLength = 512;

    // The types that the kernel stores only for the nft program, which gives each field of a key six bits.
    private const uint Ipv4Type = 7;
    private const uint Ipv6Type = 8;
    private const uint ProtocolType = 12;
    private const uint PortType = 13;
    private const uint ServiceTypes = (ProtocolType << 6) | PortType;

    /// <summary>The default of one second would keep a worker busy on a host with many containers.</summary>
    private const uint CollectionMilliseconds = 60_000;

    /// <summary>The last comparison of each set's elements, because many tables make the same change.</summary>
    private static readonly ConditionalWeakTable<HashSet<NftElement>, Difference> Differences = [];

    private readonly List<(ushort Type, int Flags, Write Body)> _changes = [];
    private int _maxLength = MaxHeaderLength;
    private int _admittingChanges;

    private delegate void Write(ref NetlinkWriter writer);

    /// <summary>The flags of the table if this transaction creates it.</summary>
    public uint TableFlags { get; init; }

    public bool IsEmpty => _changes.Count == 0;

    /// <summary>Whether it does more than add members to groups whose connections are allowed.</summary>
    public bool MayRestrict => _changes.Count > _admittingChanges;

    /// <summary>Deletes the table, whether or not it exists.</summary>
    public NftTransaction Delete()
    {
        Add(NFT_MSG_NEWTABLE, Nl.NLM_F_CREATE, static (ref _) => { });
        Add(NFT_MSG_DELTABLE, 0, static (ref _) => { });
        return this;
    }

    /// <param name="installed">The current contents, or null if the table does not exist.</param>
    public NftTransaction Update(NftTable? installed, NftTable desired)
    {
        if (installed is null)
            Add(NFT_MSG_NEWTABLE, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, (ref w) => w.Number(NFTA_TABLE_FLAGS, TableFlags));
        installed ??= new();

        // A change of the members reaches every container of a network, and leaves the chains as they are.
        if (ReferenceEquals(installed.Chains, desired.Chains) && installed.Sets.Count == desired.Sets.Count)
        {
            foreach (var (name, set) in desired.Sets)
                UpdateSet(name, installed.Sets.GetValueOrDefault(name), set, desired.RestrictingSets.Contains(name));
            return this;
        }

        // An object can be deleted only after the rules and elements that refer to it, and the reverse for additions.
        foreach (var name in installed.Chains.Where(c => !IsIn(desired, c)).Select(c => c.Key))
            Add(NFT_MSG_DELRULE, 0, (ref w) => w.Text(NFTA_RULE_CHAIN, name));
        foreach (var (name, chain) in desired.Chains.Where(c => !installed.Chains.ContainsKey(c.Key)))
            Add(NFT_MSG_NEWCHAIN, Nl.NLM_F_CREATE, (ref w) => WriteChain(ref w, name, chain.Hook));
        foreach (var (name, set) in desired.Sets)
            UpdateSet(name, installed.Sets.GetValueOrDefault(name), set, desired.RestrictingSets.Contains(name));
        foreach (var (name, chain) in desired.Chains.Where(c => !IsIn(installed, c)))
        {
            foreach (var rule in chain.Rules)
                AddRule(name, rule);
        }

        foreach (var name in installed.Sets.Keys.Where(name => !desired.Sets.ContainsKey(name)))
            Add(NFT_MSG_DELSET, 0, (ref w) => w.Text(NFTA_SET_NAME, name));
        foreach (var name in installed.Chains.Keys.Where(name => !desired.Chains.ContainsKey(name)))
            Add(NFT_MSG_DELCHAIN, 0, (ref w) => w.Text(NFTA_CHAIN_NAME, name));
        return this;

        static bool IsIn(NftTable table, KeyValuePair<string, NftChain> chain) =>
            table.Chains.TryGetValue(chain.Key, out var other) && other.HasSameRules(chain.Value);
    }

    /// <summary>Replaces a set's elements, because older kernels cannot extend an element's timeout.</summary>
    public NftTransaction Renew(string name, NftSet set)
    {
        Add(NFT_MSG_DELSETELEM, 0, (ref w) => w.Text(NFTA_SET_ELEM_LIST_SET, name));
        AddElements(NFT_MSG_NEWSETELEM, name, set.Elements);
        return this;
    }

    public NetlinkFailure? Commit(NetlinkSocket socket) =>
        IsEmpty
            ? null
            : socket.Execute(
                (ref writer, sequence) =>
                {
                    writer.BeginTransaction(sequence);
                    foreach (var (type, flags, body) in _changes)
                    {
                        writer.BeginChange(type, flags, sequence, table, family);
                        body(ref writer);
                        writer.End();
                    }

                    writer.EndTransaction(sequence);
                },
                _maxLength
            );

    private void Add(ushort type, int flags, Write body, int length = 0)
    {
        _changes.Add((type, flags, body));
        _maxLength += MaxHeaderLength + length;
    }

    private void AddRule(string chain, NftRule rule) =>
        Add(
            NFT_MSG_NEWRULE,
            Nl.NLM_F_CREATE | Nl.NLM_F_APPEND,
            (ref w) =>
            {
                w.Text(NFTA_RULE_CHAIN, chain);
                w.Bytes(NFTA_RULE_EXPRESSIONS | Nl.NLA_F_NESTED, rule.Encode());
                // nft's format for a comment: the type 0, the length and the text.
                w.Bytes(
                    NFTA_RULE_USERDATA,
                    [0, (byte)(rule.Digest.Length + 1), .. Encoding.ASCII.GetBytes(rule.Digest), 0]
                );
            },
            rule.Expressions.Length
        );

    private void UpdateSet(string name, NftSet? installed, NftSet desired, bool isRestricting)
    {
        if (ReferenceEquals(installed, desired))
            return;
        if (installed is null)
        {
            var id = (uint)_changes.Count;
            Add(NFT_MSG_NEWSET, Nl.NLM_F_CREATE, (ref w) => WriteSet(ref w, name, desired, id));
        }

        var (removed, added) = Compare(installed, desired);
        AddElements(NFT_MSG_DELSETELEM, name, removed.Select(e => e with { Chain = null }));
        var before = _changes.Count;
        AddElements(NFT_MSG_NEWSETELEM, name, added);
        if (desired.Group is not null && !isRestricting)
            _admittingChanges += _changes.Count - before;
    }

    private static (IEnumerable<NftElement> Removed, IEnumerable<NftElement> Added) Compare(NftSet? old, NftSet next)
    {
        if ((old?.Members, next.Members) is ({ } before, { } after))
        {
            var changed = after.ChangedSince(before);
            return (next.Encode(changed.Where(before.ContainsKey)), next.Encode(changed.Where(after.ContainsKey)));
        }

        var (known, wanted) = (old?.GetElements() ?? [], next.GetElements());
        if (known.Count == 0 || ReferenceEquals(known, wanted))
            return ([], known.Count == 0 ? wanted : []);
        if (!Differences.TryGetValue(known, out var difference) || !ReferenceEquals(difference.Next, wanted))
        {
            difference = new(
                wanted,
                [.. known.Where(e => !wanted.Contains(e))],
                [.. wanted.Where(e => !known.Contains(e))]
            );
            Differences.AddOrUpdate(known, difference);
        }

        return (difference.Removed, difference.Added);
    }

    private void AddElements(ushort type, string set, IEnumerable<NftElement> elements)
    {
        foreach (var chunk in elements.Chunk(ElementsPerMessage))
        {
            var flags = type == NFT_MSG_NEWSETELEM ? Nl.NLM_F_CREATE : 0;
            Add(type, flags, (ref w) => WriteElements(ref w, set, chunk), chunk.Length * MaxElementLength);
        }
    }

    private static void WriteElements(ref NetlinkWriter writer, string set, NftElement[] elements)
    {
        writer.Text(NFTA_SET_ELEM_LIST_SET, set);
        var list = writer.Open(NFTA_SET_ELEM_LIST_ELEMENTS);
        foreach (var item in elements)
        {
            var (key, end, chain) = item;
            var element = writer.Open(NFTA_LIST_ELEM);
            writer.Data(NFTA_SET_ELEM_KEY, key.Span);
            if (item.EndsRange)
                writer.Number(NFTA_SET_ELEM_FLAGS, NFT_SET_ELEM_INTERVAL_END);
            if (end is { } last)
                writer.Data(NFTA_SET_ELEM_KEY_END, last.Span);
            if (chain is not null)
                RuleBuilder.WriteVerdict(ref writer, NFTA_SET_ELEM_DATA, NFT_JUMP, chain);
            writer.Close(element);
        }

        writer.Close(list);
    }

    private static void WriteChain(ref NetlinkWriter writer, string name, NftHook? hook)
    {
        writer.Text(NFTA_CHAIN_NAME, name);
        if (hook is null)
            return;
        writer.Text(NFTA_CHAIN_TYPE, hook.Type);
        var nested = writer.Open(NFTA_CHAIN_HOOK);
        writer.Number(NFTA_HOOK_HOOKNUM, hook.Number);
        writer.Number(NFTA_HOOK_PRIORITY, unchecked((uint)hook.Priority));
        if (hook.Device is { } device)
            writer.Text(NFTA_HOOK_DEV, device.Value);
        writer.Close(nested);
    }

    private static void WriteSet(ref NetlinkWriter writer, string name, NftSet set, uint id)
    {
        var (address, length) = set.Family == IpFamily.V4 ? (Ipv4Type, 4u) : (Ipv6Type, 16u);
        var (flags, keyType, keyLength) = set.Kind switch
        {
            NftSetKind.Flows => (NFT_SET_INTERVAL | NFT_SET_CONCAT, (address << 12) | ServiceTypes, length + 8),
            NftSetKind.Ranges when set.Fields == RecordFields.Port => (
                NFT_SET_INTERVAL,
                PortType,
                (uint)sizeof(ushort)
            ),
            NftSetKind.Ranges => (NFT_SET_INTERVAL, address, length),
            NftSetKind.Leases => (NFT_SET_TIMEOUT, PortType, (uint)sizeof(ushort)),
            NftSetKind.Dispatch => (NFT_SET_MAP, address, length),
            NftSetKind.RangeDispatch => (NFT_SET_MAP | NFT_SET_INTERVAL, address, length),
            _ => (
                set.Kind == NftSetKind.Records ? NFT_SET_TIMEOUT | NFT_SET_EVAL : 0,
                GetRecordType(set.Fields, address),
                DenialRecords.GetKeyLength(set.Fields, set.Family)
            ),
        };
        writer.Text(NFTA_SET_NAME, name);
        writer.Number(NFTA_SET_ID, id);
        writer.Number(NFTA_SET_FLAGS, flags);
        writer.Number(NFTA_SET_KEY_TYPE, keyType);
        writer.Number(NFTA_SET_KEY_LEN, keyLength);
        if (set.Kind is NftSetKind.Dispatch or NftSetKind.RangeDispatch)
            writer.Number(NFTA_SET_DATA_TYPE, NFT_DATA_VERDICT);
        if (set.Kind is NftSetKind.Records or NftSetKind.Leases)
            writer.Struct(NFTA_SET_TIMEOUT, BinaryPrimitives.ReverseEndianness((ulong)set.Timeout.TotalMilliseconds));
        if (set.Kind is not (NftSetKind.Flows or NftSetKind.Records))
            return;
        if (set.Kind == NftSetKind.Records)
            writer.Number(NFTA_SET_GC_INTERVAL, CollectionMilliseconds);
        var description = writer.Open(NFTA_SET_DESC);
        if (set.Kind == NftSetKind.Records)
            writer.Number(NFTA_SET_DESC_SIZE, set.MaxSize);
        else
            WriteFields(ref writer, [length, sizeof(byte), sizeof(ushort)]);
        writer.Close(description);
    }

    /// <summary>Concatenates the fields' types as nft does, with six bits for each.</summary>
    private static uint GetRecordType(RecordFields fields, uint address)
    {
        (RecordFields Field, uint Type)[] types =
        [
            (RecordFields.Source, address),
            (RecordFields.Destination, address),
            (RecordFields.Protocol, ProtocolType),
            (RecordFields.Port, PortType),
        ];
        return types.Where(t => fields.HasFlag(t.Field)).Aggregate(0u, (all, next) => (all << 6) | next.Type);
    }

    private static void WriteFields(ref NetlinkWriter writer, scoped ReadOnlySpan<uint> lengths)
    {
        var fields = writer.Open(NFTA_SET_DESC_CONCAT);
        foreach (var length in lengths)
        {
            var field = writer.Open(NFTA_LIST_ELEM);
            writer.Number(NFTA_SET_FIELD_LEN, length);
            writer.Close(field);
        }

        writer.Close(fields);
    }

    private sealed record Difference(HashSet<NftElement> Next, List<NftElement> Removed, List<NftElement> Added);
}
