using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink;
using Tmds.Linux;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Measures the time and kernel memory needed for tunnels and routes to many hosts behind a router. Runs in a private
/// network namespace. Requires root, cls_flower and act_tunnel_key. Argument: host count (default 1000).
/// </summary>
internal static class TunnelBench
{
    private static readonly LinkName Eth0 = LinkName.Parse("eth0");

    public static int Run(string[] arguments)
    {
        var hosts = arguments.Length > 0 ? int.Parse(arguments[0], CultureInfo.InvariantCulture) : 1000;
        // Network namespaces are per thread, so use a dedicated thread. The namespace is destroyed when it exits.
        var thread = new Thread(() => Measure(hosts));
        thread.Start();
        thread.Join();
        return 0;
    }

    private static void Measure(int hosts)
    {
        if (LibC.unshare(LibC.CLONE_NEWNET) != 0)
            throw new InvalidOperationException($"unshare: errno {LibC.errno}");
        KernelBench.Iproute("link add eth0 type veth peer name peer0");
        KernelBench.Iproute("link set peer0 up");
        KernelBench.Iproute("link set eth0 up");
        KernelBench.Iproute("addr add 10.0.0.1/24 dev eth0");
        using var kernel = new LinuxKernel();
        Do(kernel, Set(1)); // Warm up: load kernel modules and JIT-compile.
        Do(kernel, new SetTunnels(null));

        var before = KernelMemory();
        Tell($"add tunnels to {hosts} hosts", Do(kernel, Set(hosts)));
        Tell("add one route per host", Do(kernel, [.. Routes(hosts).Select(r => new AddRoute(r))]));
        Tell("add one more host", Do(kernel, Set(hosts + 1)));
        var started = Stopwatch.GetTimestamp();
        var seen = kernel.Observe([]);
        Tell("read kernel state", Stopwatch.GetElapsedTime(started));
        Console.Out.WriteLine($"{seen.Tunnels?.Hops.Count} hosts and {seen.Routes.Length} routes installed");
        Console.Out.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{KernelMemory() - before} kB of additional kernel memory")
        );
        Tell("delete all routes", Do(kernel, [.. Routes(hosts).Select(r => new DeleteRoute(r))]));
        Tell("delete all tunnels", Do(kernel, new SetTunnels(null)));
    }

    private static SetTunnels Set(int hosts) =>
        new(HostTunnels.Create(new(Ip.Parse("10.0.0.1"), 4055), Routes(hosts), [(Prefix.Parse("10.64.0.0/10"), Eth0)]));

    private static IEnumerable<Route> Routes(int hosts) =>
        Enumerable
            .Range(0, hosts)
            .Select(i =>
                Route.ViaTunnel(
                    Prefix.Parse("10.64.0.0/10").GetSubnet(26, (ulong)i),
                    Ip.Parse("10.2.0.1").Offset((ulong)i),
                    Eth0
                )
            );

    private static TimeSpan Do(LinuxKernel kernel, params KernelOp[] ops)
    {
        var started = Stopwatch.GetTimestamp();
        if (kernel.Apply(ops).FirstOrDefault(f => f is not null) is { } fault)
            throw new InvalidOperationException(fault.Text);
        return Stopwatch.GetElapsedTime(started);
    }

    private static void Tell(string what, TimeSpan time) =>
        Console.Out.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{what, -28} {time.TotalMilliseconds, 8:0.0} ms")
        );

    private static long KernelMemory() =>
        File.ReadLines("/proc/meminfo")
            .Where(l =>
                l.StartsWith("Slab:", StringComparison.Ordinal) || l.StartsWith("Percpu:", StringComparison.Ordinal)
            )
            .Sum(l => long.Parse(l.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture));
}
