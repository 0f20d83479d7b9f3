using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using Tmds.Linux;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Measures route add and delete throughput in a private network namespace, compared with <c>ip -batch</c> and a C
/// program that sends batches of 64. Requires root and the tools built by <c>tests/bench/run</c>, but not ipvlan.
/// Arguments: route count (default 10000), round count (default 5).
/// </summary>
internal static class KernelBench
{
    private const int SandboxCount = 50;

    private static readonly LinkName Eth0 = LinkName.Parse("eth0");

    public static int Run(string[] arguments)
    {
        var count = arguments.Length > 0 ? int.Parse(arguments[0], CultureInfo.InvariantCulture) : 10_000;
        var rounds = arguments.Length > 1 ? int.Parse(arguments[1], CultureInfo.InvariantCulture) : 5;
        // Network namespaces are per thread, so use a dedicated thread. The namespace is destroyed when it exits.
        var thread = new Thread(() => Measure(count, rounds));
        thread.Start();
        thread.Join();
        return 0;
    }

    private static void Measure(int count, int rounds)
    {
        if (LibC.unshare(LibC.CLONE_NEWNET) != 0)
            throw new InvalidOperationException($"unshare: errno {LibC.errno}");
        RunIp("link add eth0 type veth peer name peer0");
        RunIp("link set peer0 up");
        RunIp("link set eth0 up");
        RunIp("addr add 10.0.0.1/24 dev eth0");
        Console.Out.WriteLine($"{count} routes, medians of {rounds} rounds, routes per second");
        Report("LinuxKernel.Apply", RunRounds(rounds, () => MeasureLinuxKernel(count)), count);
        Report(
            "C (batch 64)",
            RunRounds(rounds, () => (MeasureCBaseline("add", count), double.NaN, MeasureCBaseline("del", count))),
            count
        );
        Report("ip -batch", RunRounds(rounds, () => MeasureIpBatch(count)), count);
        MeasureSlaves();
    }

    /// <summary>
    /// Times batched creation and deletion of ipvlan links, one per namespace. Skipped if the kernel lacks ipvlan.
    /// </summary>
    private static void MeasureSlaves()
    {
        using var kernel = new LinuxKernel();
        if (kernel.Probe().IpvlanProblem is not null)
        {
            Console.Out.WriteLine("slaves: skipped, this kernel has no ipvlan");
            return;
        }

        var paths = Enumerable.Range(0, SandboxCount).Select(i => $"bench{Environment.ProcessId}-{i}").ToArray();
        Array.ForEach(paths, p => RunIp($"netns add {p}"));
        KernelOp[] plugs =
        [
            .. paths.Select((p, i) => new PlugSlave(CreateSlave(i, kernel.ResolveSandbox($"/run/netns/{p}").Sandbox!))),
        ];
        KernelOp[] unplugs =
        [
            .. plugs.Cast<PlugSlave>().Select(p => new UnplugSlave(p.Slave.Network, p.Slave.Endpoint, p.Slave.Sandbox)),
        ];
        var times = RunRounds(5, () =>
            (
                Time(() => ThrowIfFailed(kernel.Apply(plugs))),
                double.NaN,
                Time(() => ThrowIfFailed(kernel.Apply(unplugs)))
            )
        );
        Report($"{SandboxCount} slaves", times, SandboxCount);
        Array.ForEach(paths, p => RunIp($"netns del {p}"));
    }

    private static Slave CreateSlave(int i, Sandbox sandbox) =>
        new(
            NetworkId.From(Guid.Empty),
            EndpointId.From(new Guid(i, 0, 0, new byte[8])),
            sandbox,
            Eth0,
            Eth0,
            new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge),
            null,
            [InterfaceAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"10.1.0.{i + 2}/16"))],
            [Route.Default(IpFamily.V4, null, Eth0)]
        );

    private static (double Add, double Observe, double Delete) MeasureLinuxKernel(int count)
    {
        using var kernel = new LinuxKernel();
        var routes = Enumerable.Range(0, count).Select(CreateRoute).ToArray();
        KernelOp[] adds = [.. routes.Select(r => new AddRoute(r))];
        KernelOp[] deletes = [.. routes.Select(r => new DeleteRoute(r))];
        var add = Time(() => ThrowIfFailed(kernel.Apply(adds)));
        var observe = Time(() => kernel.Observe([]));
        return (add, observe, Time(() => ThrowIfFailed(kernel.Apply(deletes))));
    }

    private static (double Add, double Observe, double Delete) MeasureIpBatch(int count)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllLines(file, Enumerable.Range(0, count).Select(i => $"route add {CreateRoute(i)}"));
            var add = Time(() => RunIp($"-batch {file}"));
            var observe = Time(() => RunIp("route show proto 213"));
            File.WriteAllLines(file, Enumerable.Range(0, count).Select(i => $"route del {CreateRoute(i)}"));
            return (add, observe, Time(() => RunIp($"-batch {file}")));
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <returns>The elapsed seconds, excluding process startup.</returns>
    private static double MeasureCBaseline(string verb, int count)
    {
        var output = RunProcess(
            "out/bench/bin/rtbatch",
            string.Create(CultureInfo.InvariantCulture, $"-w 64 -g 10.0.0.2 -d eth0 -B {verb} 11.0.0.0/26 {count}")
        );
        return JsonElement.Parse(output).GetProperty("s").GetDouble();
    }

    private static Route CreateRoute(int i) =>
        Route.ToPeer(
            Prefix.Create(Ip.FromBits(0, 0x0B00_0000 + ((ulong)i << 6), IpFamily.V4), 26),
            Ip.Parse("10.0.0.2"),
            Eth0
        );

    private static void ThrowIfFailed(IEnumerable<KernelFault?> faults)
    {
        if (faults.FirstOrDefault(f => f is not null) is { } fault)
            throw new InvalidOperationException(fault.Text);
    }

    private static double[][] RunRounds(int rounds, Func<(double Add, double Observe, double Delete)> round)
    {
        round();
        var times = Enumerable.Range(0, rounds).Select(_ => round()).ToArray();
        return
        [
            [.. times.Select(t => t.Add)],
            [.. times.Select(t => t.Observe)],
            [.. times.Select(t => t.Delete)],
        ];
    }

    private static void Report(string label, double[][] seconds, int count)
    {
        var medians = seconds.Select(s => count / s.Order().ElementAt(s.Length / 2)).ToArray();
        Console.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{label, -20} add {medians[0], 9:N0}  delete "
                    + $"{medians[2], 9:N0}{(double.IsNaN(medians[1]) ? "" : $"  read {medians[1], 9:N0}")}"
            )
        );
    }

    private static double Time(Action work)
    {
        var start = Stopwatch.GetTimestamp();
        work();
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    internal static void RunIp(string arguments) => RunProcess("ip", arguments);

    private static string RunProcess(string program, string arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0
            ? output
            : throw new InvalidOperationException($"{program} {arguments} exited with code {process.ExitCode}");
    }
}
