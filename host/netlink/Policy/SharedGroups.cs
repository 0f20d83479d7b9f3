using System.Runtime.InteropServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Nftables;
using Microsoft.Win32.SafeHandles;

namespace IpvlanActors.Netlink.Policy;

/// <summary>
/// Keeps the members of groups in a BPF map, which unlike an nftables set is visible in every namespace. The rules that
/// use it keep it alive without the daemon. See actors/design/policy.md.
/// </summary>
internal sealed class SharedGroups : ISharedGroups, IDisposable
{
    /// <summary>A key has the group, the length of the address in four bytes, and the padded address.</summary>
    private const int KeyLength = 36;

    private const int AddressOffset = 20;

    /// <summary>The members of all groups together. They take 14 MiB of kernel memory.</summary>
    private const uint Capacity = 1 << 17;

    private readonly SafeFileHandle _map;
    private readonly uint _id;
    private readonly Dictionary<(GroupId Group, IpFamily, AddressField, bool), NftFilterProgram> _programs = [];

    /// <summary>The members that a previous process has added, and those of groups that have been dropped.</summary>
    private readonly Dictionary<GroupId, HashSet<Ip>> _unlisted = [];

    /// <summary>The members that the map lacks so far.</summary>
    private readonly HashSet<(GroupId Group, Ip Address)> _missing = [];

    private SharedGroups(SafeFileHandle map)
    {
        (_map, _id) = (map, BpfCalls.Describe(map).Id);
        foreach (var key in BpfCalls.ReadKeys(map, KeyLength))
        {
            GetUnlisted(new(BitConverter.ToUInt128(key), IsShareable: true))
                .Add(Ip.FromNetworkBytes(key.AsSpan(AddressOffset, key[AddressOffset - sizeof(uint)])));
        }
    }

    /// <summary>The members as of the last update.</summary>
    public GroupMembers Members { get; private set; } = GroupMembers.None;

    /// <summary>Returns the host's map, or null if it has none and none is to be created.</summary>
    public static SharedGroups? Open(HostId host, bool creates)
    {
        var name = $"ipvland_{host.ToString()[..7]}";
        var map = BpfCalls.FindMap(name, KeyLength) ?? (creates ? BpfCalls.CreateMap(name, KeyLength, Capacity) : null);
        return map is null ? null : new(map);
    }

    public KernelFault? Update(GroupMembers members, bool keepsPeers, bool keepsOthers)
    {
        foreach (var group in members.Groups.ChangedSince(Members.Groups).Where(id => id.IsShareable))
        {
            var before = Members.Groups.GetValueOrDefault(group) ?? SortedMap<Ip, bool>.Empty;
            if (!members.Groups.TryGetValue(group, out var after))
            {
                GetUnlisted(group).UnionWith(before.Keys);
                continue;
            }

            foreach (var address in after.ChangedSince(before))
            {
                _unlisted.GetValueOrDefault(group)?.Remove(address);
                if (after.ContainsKey(address))
                    _missing.Add((group, address));
                else
                    BpfCalls.Remove(_map, Encode(group, address));
            }
        }

        Members = members;
        foreach (var (group, addresses) in _unlisted)
        {
            var isUsed = members.Groups.ContainsKey(group);
            if (isUsed ? keepsPeers : keepsOthers)
                continue;
            foreach (var address in addresses)
                BpfCalls.Remove(_map, Encode(group, address));
            _unlisted.Remove(group);

            // A cached rule may still refer to such a program, so its finalizer closes it.
            foreach (var key in _programs.Keys.Where(key => !isUsed && key.Group == group))
                _programs.Remove(key);
        }

        KernelFault? fault = null;
        _missing.RemoveWhere(member =>
            members.Groups.GetValueOrDefault(member.Group)?.ContainsKey(member.Address) != true
            || (fault ??= BpfCalls.Add(_map, Encode(member.Group, member.Address))) is null
        );
        return fault;
    }

    /// <summary>Returns the program that matches the packets whose source or destination is a member.</summary>
    public NftFilterProgram GetProgram(GroupId group, IpFamily family, AddressField field, bool isNegated) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_programs, (group, family, field, isNegated), out _) ??= new(
            $"map {_id} group {group} {family} {field} {isNegated}",
            BpfCalls.LoadFilter(Assemble(group, family, field == AddressField.Source, isNegated))
        );

    public void Dispose()
    {
        foreach (var program in _programs.Values)
            program?.File.Dispose();
        _map.Dispose();
    }

    private static byte[] Encode(GroupId group, Ip address)
    {
        var key = new byte[KeyLength];
        BitConverter.TryWriteBytes(key, group.Hash);
        key[AddressOffset - sizeof(uint)] = (byte)(address.BitWidth / 8);
        address.WriteNetworkBytes(key.AsSpan(AddressOffset));
        return key;
    }

    private HashSet<Ip> GetUnlisted(GroupId group) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_unlisted, group, out _) ??= [];

    /// <summary>Builds the key on the stack, and looks it up. Register 1 holds the packet, and 10 the stack.</summary>
    private ulong[] Assemble(GroupId group, IpFamily family, bool isSource, bool isNegated)
    {
        const int Key = -40;
        const int LookUp = 1,
            LoadBytesRelative = 68;
        const int NetworkHeader = 1,
            MapDescriptor = 1;
        const byte Store = 0x62,
            Set = 0xb7,
            Copy = 0xbf,
            Add = 0x07,
            SetWide = 0x18;
        const byte Call = 0x85,
            SkipIfEqual = 0x15,
            Exit = 0x95;
        var words = Encode(group, Ip.FromBits(0, 0, family)).Chunk(sizeof(int));
        return
        [
            .. words.Select((word, n) => Op(Store, 10, BitConverter.ToInt32(word), offset: Key + (n * sizeof(int)))),
            Op(Set, 2, (int)RuleBuilder.GetOffset(family, isSource)),
            Op(Copy, 3, source: 10),
            Op(Add, 3, Key + AddressOffset),
            Op(Set, 4, family.BitWidth() / 8),
            Op(Set, 5, NetworkHeader),
            Op(Call, 0, LoadBytesRelative),
            Op(SetWide, 1, (int)BpfCalls.GetNumber(_map), source: MapDescriptor),
            0,
            Op(Copy, 2, source: 10),
            Op(Add, 2, Key),
            Op(Call, 0, LookUp),
            Op(SkipIfEqual, 0, 0, offset: 2),
            Op(Set, 0, isNegated ? 0 : 1),
            Op(Exit, 0),
            Op(Set, 0, isNegated ? 1 : 0),
            Op(Exit, 0),
        ];

        static ulong Op(byte code, uint target, int value = 0, uint source = 0, int offset = 0) =>
            unchecked(code | (target << 8) | (source << 12) | ((uint)offset << 16) | ((ulong)(uint)value << 32));
    }
}
