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
        KernelBench.RunIp("link add eth0 type veth peer name peer0");
        KernelBench.RunIp("link set peer0 up");
        KernelBench.RunIp("link set eth0 up");
        KernelBench.RunIp("addr add 10.0.0.1/24 dev eth0");
        using var kernel = new LinuxKernel();
        TimeApply(kernel, CreateSetTunnels(1)); // Warm up: load kernel modules and JIT-compile.
        TimeApply(kernel, new SetTunnels(null));

        var before = ReadKernelMemory();
        Report($"add tunnels to {hosts} hosts", TimeApply(kernel, CreateSetTunnels(hosts)));
        Report("add one route per host", TimeApply(kernel, [.. Routes(hosts).Select(r => new AddRoute(r))]));
        Report("add one more host", TimeApply(kernel, CreateSetTunnels(hosts + 1)));
        var started = Stopwatch.GetTimestamp();
        var observed = kernel.Observe([]);
        Report("read kernel state", Stopwatch.GetElapsedTime(started));
        Console.Out.WriteLine($"{observed.Tunnels?.Hops.Count} hosts and {observed.Routes.Length} routes installed");
        Console.Out.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{ReadKernelMemory() - before} kB of additional kernel memory")
        );
        Report("delete all routes", TimeApply(kernel, [.. Routes(hosts).Select(r => new DeleteRoute(r))]));
        Report("delete all tunnels", TimeApply(kernel, new SetTunnels(null)));
    }

    private static SetTunnels CreateSetTunnels(int hosts) =>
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

    private static TimeSpan TimeApply(LinuxKernel kernel, params KernelOp[] ops)
    {
        var started = Stopwatch.GetTimestamp();
        if (kernel.Apply(ops).FirstOrDefault(f => f is not null) is { } fault)
            throw new InvalidOperationException(fault.Text);
        return Stopwatch.GetElapsedTime(started);
    }

    private static void Report(string label, TimeSpan time) =>
        Console.Out.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"{label, -28} {time.TotalMilliseconds, 8:0.0} ms")
        );

    private static long ReadKernelMemory() =>
        File.ReadLines("/proc/meminfo")
            .Where(l =>
                l.StartsWith("Slab:", StringComparison.Ordinal) || l.StartsWith("Percpu:", StringComparison.Ordinal)
            )
            .Sum(l => long.Parse(l.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture));
}
