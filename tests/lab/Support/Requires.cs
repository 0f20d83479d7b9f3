using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Namespaces;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Flags]
public enum Needs
{
    /// <summary>CAP_SYS_ADMIN, and iproute2 for independent verification.</summary>
    Root = 0,
    Ipvlan = 1,
    Vlan = 2,
    Dummy = 4,

    /// <summary>The tc filters and actions that redirect packets into a tunnel.</summary>
    Tunnels = 8,

    /// <summary>tc filters with a classic BPF program.</summary>
    BpfFilters = 16,

    /// <summary>bpf(2), and nftables rules that run its programs.</summary>
    SharedGroups = 32,
}

/// <summary>A test against the real kernel, skipped if a required feature is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class KernelFactAttribute : FactAttribute
{
    public KernelFactAttribute(Needs needs = Needs.Root) => Skip = Requires.GetSkipReason(needs);
}

/// <summary>The theory variant of <see cref="KernelFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class KernelTheoryAttribute : TheoryAttribute
{
    public KernelTheoryAttribute(Needs needs = Needs.Root) => Skip = Requires.GetSkipReason(needs);
}

public static class Requires
{
    private static readonly Lazy<bool> CanTunnel = new(TryTunnel);

    private static readonly Lazy<bool> HasBpfFilters = new(TryBpfFilter);

    private static readonly Lazy<KernelFeatures> Features = new(KernelProbe.Run);

    /// <summary>Returns the reason to skip a test with these requirements, or null if it can run.</summary>
    public static string? GetSkipReason(Needs needs)
    {
        if (Environment.UserName != "root")
            return "needs root";
        var (available, required) = (Features.Value, needs);
        var missing =
            (required.HasFlag(Needs.Ipvlan) && available.IpvlanProblem is not null)
            || (required.HasFlag(Needs.Vlan) && available.VlanProblem is not null)
            || (required.HasFlag(Needs.Dummy) && available.DummyProblem is not null);
        return missing ? $"needs a kernel with {required}: {string.Join(" ", available.Problems)}"
            : required.HasFlag(Needs.Tunnels) && !CanTunnel.Value ? "needs a kernel with cls_flower and act_tunnel_key"
            : required.HasFlag(Needs.BpfFilters) && !HasBpfFilters.Value ? "needs a kernel with cls_bpf"
            : required.HasFlag(Needs.SharedGroups) && !HasBpfMatch() ? "needs a kernel with bpf(2) and xt_bpf loaded"
            : required.HasFlag(Needs.SharedGroups) ? Nat.NatFactAttribute.NatSkipReason
            : null;
    }

    private static bool HasBpfMatch() =>
        File.Exists("/proc/sys/kernel/unprivileged_bpf_disabled")
        && (
            Directory.Exists("/sys/module/xt_bpf")
            || File.ReadLines("/proc/kallsyms").Any(l => l.EndsWith(" bpf_mt_v1", StringComparison.Ordinal))
        );

    private static bool TryBpfFilter()
    {
        using var host = new KernelHost();
        return host.TryTc("qdisc add dev eth0 clsact", out _)
            && host.TryTc("filter add dev eth0 egress bpf bytecode \"1,6 0 0 0\"", out _);
    }

    private static bool TryTunnel()
    {
        using var host = new KernelHost();
        return host.TryTc("qdisc add dev eth0 clsact", out _)
            && host.TryTc(
                "filter add dev eth0 egress flower dst_mac 02:00:00:00:00:01 action tunnel_key set id 1 "
                    + "src_ip 10.0.0.1 dst_ip 10.0.0.2 dst_port 4055 action mirred egress redirect dev peer0",
                out _
            );
    }
}
