using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using IpvlanActors.Netlink;
using Tmds.Linux;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Measures CNI ADD and DEL latency, including process startup, for our plugin and for the reference plugin with
/// host-local. The two alternate on the same parent. Runs sequentially and with eight concurrent calls, with no
/// existing leases and with thousands. Both create macvlan links if the kernel lacks ipvlan. Arguments: container count
/// (default 100), lease count (default 4000).
/// </summary>
internal static class CniBench
{
    private const string ReferencePluginDirectory = "/usr/lib/cni";
    private const int Concurrency = 8;

    /// <summary>
    /// Number of warm-up calls. A newly started node is slower until shortly after its first 30 or so calls.
    /// </summary>
    private const int WarmUpCalls = 200;

    private static readonly string[] HostSetupCommands =
    [
        "link add eth0 type veth peer name peer0",
        "link set peer0 up",
        "link set eth0 up",
        "addr add 10.0.0.1/24 dev eth0",
    ];

    public static async Task<int> Run(string[] arguments)
    {
        var containers = arguments.Length > 0 ? int.Parse(arguments[0], CultureInfo.InvariantCulture) : 100;
        var leases = arguments.Length > 1 ? int.Parse(arguments[1], CultureInfo.InvariantCulture) : 4000;
        if (!File.Exists($"{ReferencePluginDirectory}/host-local"))
        {
            Console.Out.WriteLine("CNI reference plugins not found. Run 'apt install containernetworking-plugins'.");
            return 1;
        }

        var kind = HasIpvlan() ? "ipvlan" : "macvlan";
        Console.Out.WriteLine($"{containers} containers, {kind} links; ms, median (p99)");
        Console.Out.WriteLine($"{"", -32}{kind + " + host-local", 22}{"ipvland", 22}{"ratio", 9}");
        foreach (var leaseCount in new[] { 0, leases })
        {
            var folder = Directory.CreateTempSubdirectory("cni-bench-").FullName;
            await Compare(folder, kind, containers, leaseCount);
            Directory.Delete(folder, recursive: true);
        }

        return 0;
    }

    private static async Task Compare(string folder, string kind, int count, int leaseCount)
    {
        WriteHostLocalLeases(Path.Combine(folder, "leases", "pods"), leaseCount);
        await BenchJournalWriter.WriteLeases(Path.Combine(folder, "data"), leaseCount);
        await using var node = await BenchNode.Start(
            Path.GetFullPath("out/bin/ipvland"),
            Path.Combine(folder, "data"),
            HostSetupCommands,
            kind == "macvlan" ? "macvlan" : ""
        );
        var namespaces = Enumerable.Range(0, count).Select(n => $"{node.Netns}-{n}").ToArray();
        BenchNode.Ip([.. namespaces.Select(s => $"netns add {s}")], netns: null);
        try
        {
            var reference = new CniCaller(
                0,
                $"{ReferencePluginDirectory}/{kind}",
                BuildConfig(
                    kind,
                    $$"""{"type":"host-local","dataDir":"{{folder}}/leases","subnet":"10.9.0.0/16","routes":[{"dst":"0.0.0.0/0"}]}""",
                    ""
                ),
                node.Netns
            );
            var ipvland = new CniCaller(
                node.ProcessId,
                Path.GetFullPath("out/bin/cni/ipvland"),
                BuildConfig(
                    "ipvland",
                    """{"type":"ipvland","subnet":"10.9.0.0/16"}""",
                    $", \"socket\": \"{node.Socket}\""
                ),
                node.Netns
            );
            foreach (var caller in new[] { reference, ipvland })
            {
                // Exclude first-use costs from the measurement, since a real node runs for months.
                for (var n = 0; n < (caller == ipvland ? WarmUpCalls : 1); n++)
                {
                    caller.Call("ADD", namespaces[0]);
                    caller.Call("DEL", namespaces[0]);
                }
            }

            Alternate($"{leaseCount} leases, one at a time", namespaces, 1, reference, ipvland);
            Alternate($"{leaseCount} leases, {Concurrency} at a time", namespaces, Concurrency, reference, ipvland);
        }
        finally
        {
            BenchNode.Ip([.. namespaces.Select(s => $"netns del {s}")], netns: null);
        }
    }

    /// <summary>Alternates between the plugins in rounds, so that changes in machine load affect both.</summary>
    private static void Alternate(
        string label,
        string[] namespaces,
        int concurrency,
        CniCaller reference,
        CniCaller ipvland
    )
    {
        var times = new Dictionary<string, List<double>>();
        var cpuTimes = new Dictionary<string, double>();
        foreach (var round in namespaces.Chunk(Math.Max(Concurrency * 2, namespaces.Length / 5)))
        {
            foreach (var (name, caller) in new[] { ("their", reference), ("our", ipvland) })
            {
                foreach (var command in new[] { "ADD", "DEL" })
                    times.TryAdd($"{name} {command}", []);
                var before = caller.GetCpuTime();
                times[$"{name} ADD"].AddRange(caller.CallAll("ADD", round, concurrency));
                times[$"{name} DEL"].AddRange(caller.CallAll("DEL", round, concurrency));
                cpuTimes[name] =
                    cpuTimes.GetValueOrDefault(name)
                    + (caller.GetCpuTime() - before).TotalMilliseconds / namespaces.Length;
            }
        }

        foreach (var command in new[] { "ADD", "DEL" })
        {
            var (a, b) = (times[$"their {command}"].Order().ToList(), times[$"our {command}"].Order().ToList());
            Console.Out.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{label + ", " + command, -32}{FormatLatency(a), 22}{FormatLatency(b), 22}"
                        + $"{b[b.Count / 2] / a[a.Count / 2], 9:0.00}"
                )
            );
        }

        Console.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{"  CPU time of ADD + DEL", -32}{cpuTimes["their"], 22:0.0}{cpuTimes["our"], 22:0.0}"
                    + $"{cpuTimes["our"] / cpuTimes["their"], 9:0.00}"
            )
        );
    }

    private static string FormatLatency(List<double> sorted) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{sorted[sorted.Count / 2]:0.0} ({sorted[Math.Min(sorted.Count - 1, sorted.Count * 99 / 100)]:0.0})"
        );

    /// <summary>
    /// Writes leases in host-local's format: one file per address, containing the container and interface.
    /// </summary>
    private static void WriteHostLocalLeases(string folder, int leases)
    {
        Directory.CreateDirectory(folder);
        for (var n = 2; n < leases + 2; n++)
        {
            File.WriteAllText(
                Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"10.9.{n >> 8}.{n & 255}")),
                $"held{n}\r\neth0"
            );
        }

        if (leases > 0)
        {
            File.WriteAllText(
                Path.Combine(folder, "last_reserved_ip.0"),
                string.Create(CultureInfo.InvariantCulture, $"10.9.{(leases + 1) >> 8}.{(leases + 1) & 255}")
            );
        }
    }

    private static string BuildConfig(string type, string ipam, string extraFields) =>
        $$"""{"cniVersion": "1.0.0", "name": "pods", "type": "{{type}}", "master": "eth0", "mode": "{{(type == "macvlan" ? "bridge" : "l2")}}", "ipam": {{ipam}}{{extraFields}} }""";

    private static bool HasIpvlan()
    {
        using var kernel = new LinuxKernel();
        return kernel.Probe().IpvlanProblem is null;
    }
}

/// <summary>Invokes a CNI plugin from the host's network namespace, as a container runtime does.</summary>
/// <param name="node">The PID of the daemon that serves the plugin, or 0 if there is none.</param>
internal sealed class CniCaller(int node, string program, string conf, string host)
{
    /// <summary>
    /// Returns the user and system CPU time of the plugins, their children and the node. CPU time is less sensitive to
    /// machine load than elapsed time.
    /// </summary>
    public TimeSpan GetCpuTime() =>
        GetChildCpuTime() + (node == 0 ? TimeSpan.Zero : Process.GetProcessById(node).TotalProcessorTime);

    /// <summary>
    /// Returns the CPU time of exited descendants: cutime plus cstime from proc_pid_stat(5), which are in 10 ms ticks.
    /// </summary>
    private static TimeSpan GetChildCpuTime()
    {
        var fields = File.ReadAllText("/proc/self/stat").Split(") ")[1].Split(' ');
        return TimeSpan.FromMilliseconds(10 * fields[13..15].Sum(f => long.Parse(f, CultureInfo.InvariantCulture)));
    }

    /// <returns>The duration of each call in milliseconds.</returns>
    public IEnumerable<double> CallAll(string command, string[] containers, int concurrency)
    {
        var times = new double[containers.Length];
        var next = -1;
        var threads = Enumerable
            .Range(0, concurrency)
            .Select(_ => new Thread(() =>
            {
                EnterNamespace(host);
                for (
                    var i = Interlocked.Increment(ref next);
                    i < containers.Length;
                    i = Interlocked.Increment(ref next)
                )
                {
                    times[i] = Time(command, containers[i]);
                }
            }))
            .ToList();
        threads.ForEach(t => t.Start());
        threads.ForEach(t => t.Join());
        return times;
    }

    public void Call(string command, string container) => _ = CallAll(command, [container], 1).First();

    private double Time(string command, string container)
    {
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment =
            {
                ["CNI_COMMAND"] = command,
                ["CNI_CONTAINERID"] = container,
                ["CNI_NETNS"] = $"/run/netns/{container}",
                ["CNI_IFNAME"] = "eth0",
                ["CNI_PATH"] = "/usr/lib/cni",
            },
        };
        var started = Stopwatch.GetTimestamp();
        using var process = Process.Start(start)!;
        process.StandardInput.Write(conf);
        process.StandardInput.Close();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        var elapsedMs = Stopwatch.GetElapsedTime(started).TotalMilliseconds;
        if (process.ExitCode != 0 || (command == "ADD" && !JsonElement.Parse(output).TryGetProperty("ips", out _)))
        {
            throw new InvalidOperationException($"{program} {command} {container}: {output}");
        }

        return elapsedMs;
    }

    /// <summary>Moves the calling thread into a network namespace, which processes it starts then inherit.</summary>
    private static void EnterNamespace(string netns)
    {
        using var file = File.OpenHandle($"/run/netns/{netns}");
        if (LibC.setns((int)file.DangerousGetHandle(), LibC.CLONE_NEWNET) != 0)
            throw new InvalidOperationException($"setns {netns}: errno {LibC.errno}");
    }
}
