using System.Diagnostics;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using IpvlanActors.Netlink.Uapi;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

/// <summary>Uses a C compiler to check the managed structs and constants against the kernel headers.</summary>
public class UapiTests
{
    private const string Headers = """
        #include <stddef.h>
        #include <sched.h>
        #include <sys/socket.h>
        #include <linux/netlink.h>
        #include <linux/rtnetlink.h>
        #include <linux/if.h>
        #include <linux/if_arp.h>
        #include <linux/if_link.h>
        #include <linux/if_addr.h>
        #include <linux/fib_rules.h>
        #include <linux/filter.h>
        #include <linux/if_ether.h>
        #include <linux/neighbour.h>
        #include <linux/net_namespace.h>
        #include <linux/netconf.h>
        #include <linux/pkt_sched.h>
        #include <linux/pkt_cls.h>
        #include <linux/tc_act/tc_ct.h>
        #include <linux/tc_act/tc_gact.h>
        #include <linux/tc_act/tc_mirred.h>
        #include <linux/tc_act/tc_skbedit.h>
        #include <linux/tc_act/tc_tunnel_key.h>
        #include <linux/tc_act/tc_vlan.h>
        #include <linux/genetlink.h>
        #include <linux/veth.h>
        #include <linux/wireguard.h>
        #include <linux/netfilter.h>
        #include <linux/netfilter/nf_conntrack_tuple_common.h>
        #include <linux/netfilter/nf_tables.h>
        #include <linux/netfilter/nf_tables_compat.h>
        #include <linux/netfilter/nfnetlink.h>
        #include <linux/ip.h>
        #include <linux/ipv6.h>
        #define LOOPBACK_IFINDEX 1 /* include/net/flow.h, not for user space */

        """;

    private static readonly Type[] Structs =
    [
        typeof(nlmsghdr),
        typeof(nlattr),
        typeof(nlmsgerr),
        typeof(sockaddr_nl),
        typeof(ifinfomsg),
        typeof(ifaddrmsg),
        typeof(rtmsg),
        typeof(ndmsg),
        typeof(rtgenmsg),
        typeof(sock_filter),
        typeof(sock_fprog),
        typeof(tcmsg),
        typeof(tc_ratespec),
        typeof(tc_tbf_qopt),
        typeof(tc_police),
        typeof(tc_gact),
        typeof(tc_mirred),
        typeof(tc_tunnel_key),
        typeof(tc_vlan),
        typeof(genlmsghdr),
    ];

    private static readonly Type[] ConstantTypes =
    [
        typeof(Nl),
        typeof(Rtnetlink),
        typeof(FibRules),
        typeof(IfLink),
        typeof(IfAddr),
        typeof(Neigh),
        typeof(NetNs),
        typeof(NfFilters),
        typeof(NfTables),
        typeof(Packets),
        typeof(TrafficControl),
        typeof(WireGuard),
    ];

    [NeedsGccFact]
    public void Struct_layouts_match_the_kernel_headers()
    {
        var program = new StringBuilder(Headers);
        foreach (var type in Structs)
        {
            program.AppendLine(
                $"_Static_assert(sizeof(struct {type.Name}) == {Marshal.SizeOf(type)}, \"size of {type.Name}\");"
            );
            foreach (var field in type.GetFields())
            {
                program.AppendLine(
                    $"_Static_assert(offsetof(struct {type.Name}, {field.Name}) == "
                        + $"{Marshal.OffsetOf(type, field.Name)}, \"{type.Name}.{field.Name}\");"
                );
            }
        }

        Compile(program);
    }

    [NeedsGccFact]
    public void Constants_match_the_kernel_headers()
    {
        var program = new StringBuilder(Headers);
        foreach (var field in ConstantTypes.SelectMany(t => t.GetFields(BindingFlags.Public | BindingFlags.Static)))
        {
            program.AppendLine(
                $"_Static_assert(({CType(field.FieldType)})({field.Name}) == {field.GetRawConstantValue()}, "
                    + $"\"{field.Name}\");"
            );
        }

        Compile(program);
    }

    // Constants need a cast: NLA_TYPE_MASK is a complemented int, but an attribute type has only the low 16 bits.
    private static string CType(Type type) =>
        type == typeof(ushort) ? "unsigned short"
        : type == typeof(byte) ? "unsigned char"
        : type == typeof(uint) ? "unsigned"
        : "int";

    private static void Compile(StringBuilder program)
    {
        using var gcc = Process.Start(
            new ProcessStartInfo("gcc", "-x c -fsyntax-only -")
            {
                RedirectStandardInput = true,
                RedirectStandardError = true,
            }
        )!;
        gcc.StandardInput.Write(program);
        gcc.StandardInput.Close();
        Assert.Equal("", gcc.StandardError.ReadToEnd());
        gcc.WaitForExit();
        Assert.Equal(0, gcc.ExitCode);
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class NeedsGccFactAttribute : FactAttribute
    {
        public NeedsGccFactAttribute() =>
            Skip =
                File.Exists("/usr/bin/gcc") && File.Exists("/usr/include/linux/rtnetlink.h")
                    ? null
                    : "requires gcc and the Linux kernel headers";
    }
}
