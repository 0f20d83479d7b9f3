using System.Runtime.InteropServices;
using IpvlanActors.Netlink.Traffic;
using static IpvlanActors.Netlink.Uapi.TrafficControl;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// A filter that redirects large IPv4 packets without the DF flag to the fragmenter link. A tunnel over IPv6 would drop
/// them without an error. flower cannot match that flag, so the filter is a classic BPF program, which lists the hosts.
/// </summary>
/// <param name="Program">The instructions in hexadecimal, which makes filters comparable by value.</param>
/// <param name="Target">The index of the link that it redirects to.</param>
internal sealed record UnfragmentedFilter(Filter Filter, string Program, int Target)
{
    public const string Kind = "bpf";

    /// <summary>Keeps a request below the size limit, and every jump within its 8-bit range.</summary>
    private const int MaxHosts = 200;

    /// <summary>The largest frame that fits into a tunnel on every IPv6 path.</summary>
    private const uint MaxFrameLength = 14 + 1210;

    private const uint FlagsOffset = 14 + 6;
    private const uint DontFragment = 0x4000;
    private const uint MacPrefix = 0x4A76;

    // linux/bpf_common.h
    private const ushort LoadWord = 0x20;
    private const ushort LoadHalfWord = 0x28;
    private const ushort LoadLength = 0x80;
    private const ushort JumpIfEqual = 0x15;
    private const ushort JumpIfGreater = 0x25;
    private const ushort Return = 0x06;

    /// <summary>The instructions that start every program. They also identify a filter as ipvland's.</summary>
    private static readonly string Preamble = Encode([
        Instruction(LoadHalfWord, FlagsOffset),
        Instruction(JumpIfEqual, DontFragment, ifTrue: 4),
        Instruction(LoadLength, 0),
        Instruction(JumpIfGreater, MaxFrameLength, ifFalse: 2),
        Instruction(LoadHalfWord, 0),
        Instruction(JumpIfEqual, MacPrefix, ifTrue: 1),
        Instruction(Return, 0),
        Instruction(LoadWord, 2),
    ]);

    /// <summary>Returns the filters that a parent needs for the given host numbers.</summary>
    public static IEnumerable<UnfragmentedFilter> Create(int parent, IEnumerable<uint> hosts, int fragmenter) =>
        hosts
            .Distinct()
            .Order()
            .Chunk(MaxHosts)
            .Select(
                (chunk, n) =>
                    new UnfragmentedFilter(
                        new(parent, Filter.Egress, 0, ParentFilters.UnfragmentedPriority, ETH_P_IP, (uint)n + 1),
                        Preamble + MatchHosts(chunk),
                        fragmenter
                    )
            );

    /// <returns>The filter, or null if it is of another kind or belongs to another program.</returns>
    public static UnfragmentedFilter? From(FilterReply reply) =>
        reply.Filter is { Chain: 0, Priority: ParentFilters.UnfragmentedPriority }
        && reply.Program.StartsWith(Preamble, StringComparison.Ordinal)
            ? new(reply.Filter, reply.Program, reply.Target)
            : null;

    /// <summary>Adds the filter, or atomically replaces the one with the same handle.</summary>
    public void Add(ref NetlinkWriter writer, uint sequence)
    {
        var program = Convert.FromHexString(Program);
        var options = FilterMessages.Begin(ref writer, sequence, Filter, Kind);
        writer.U16(TCA_BPF_OPS_LEN, (ushort)MemoryMarshal.Cast<byte, sock_filter>(program.AsSpan()).Length);
        writer.Bytes(TCA_BPF_OPS, program);
        writer.U32(TCA_BPF_FLAGS_GEN, TCA_CLS_FLAGS_SKIP_HW);
        TunnelFilters.WriteRedirect(ref writer, TCA_BPF_ACT, TCA_EGRESS_REDIR, Target);
        FilterMessages.End(ref writer, options);
    }

    private static string MatchHosts(uint[] hosts) =>
        Encode([
            .. hosts.Select((host, n) => Instruction(JumpIfEqual, host, ifTrue: hosts.Length - n)),
            Instruction(Return, 0),
            Instruction(Return, uint.MaxValue),
        ]);

    /// <summary>Creates an instruction. A jump skips the given number of instructions.</summary>
    private static sock_filter Instruction(ushort code, uint operand, int ifTrue = 0, int ifFalse = 0) =>
        new()
        {
            code = code,
            jt = (byte)ifTrue,
            jf = (byte)ifFalse,
            k = operand,
        };

    private static string Encode(ReadOnlySpan<sock_filter> program) =>
        Convert.ToHexString(MemoryMarshal.AsBytes(program));
}
