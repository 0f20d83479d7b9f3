using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text.Json;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Benchmarks the daemon built by <c>host/build</c> in a private network namespace. Measures startup time (with 0 and
/// 10,000 journal events) and idle memory use. If the kernel has ipvlan, also times connecting and disconnecting
/// containers through the API.
/// </summary>
internal static class NodeBench
{
    private const int EventCount = 10_000;
    private static readonly TimeSpan IdleDelay = TimeSpan.FromSeconds(10);

    public static async Task<int> Run(string[] arguments)
    {
        var program = Path.GetFullPath(arguments.Length > 0 ? arguments[0] : "out/bin/ipvland");
        var joins = arguments.Length > 1 ? int.Parse(arguments[1], CultureInfo.InvariantCulture) : 100;
        var runs = arguments.Length > 2 ? int.Parse(arguments[2], CultureInfo.InvariantCulture) : 5;
        var folder = Directory.CreateTempSubdirectory("ipvland-bench-").FullName;
        try
        {
            await MeasureStartup("empty journal", program, runs, () =>
                Directory.CreateTempSubdirectory("run-").FullName
            );
            var filled = await BenchJournalWriter.WriteHistory(Path.Combine(folder, "filled"), EventCount);
            await MeasureStartup($"journal of {filled} events", program, runs, () =>
                CopyDirectory(Path.Combine(folder, "filled"))
            );
            await MeasureJoins(program, folder, joins);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        return 0;
    }

    private static async Task MeasureStartup(string label, string program, int runs, Func<string> data)
    {
        var (ready, memory) = (new List<double>(), new List<double>());
        for (var run = 0; run < runs; run++)
        {
            var folder = data();
            await using (var node = await BenchNode.Start(program, folder))
            {
                ready.Add(node.ReadySeconds);
                await Task.Delay(IdleDelay);
                memory.Add(node.ResidentMiB);
            }

            Directory.Delete(folder, recursive: true);
        }

        Report($"start to ready, {label}: s", ready);
        Report($"idle RSS, {label}: MiB", memory);
    }

    private static string CopyDirectory(string folder)
    {
        var copy = Directory.CreateTempSubdirectory("run-").FullName;
        foreach (var file in Directory.EnumerateFiles(folder))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        return copy;
    }

    private static async Task MeasureJoins(string program, string folder, int count)
    {
        await using var node = await BenchNode.Start(program, Path.Combine(folder, "joins"));
        node.Ip(
            "link add eth0 type veth peer name peer0",
            "link set peer0 up",
            "link set eth0 up",
            "addr add 10.0.0.1/24 dev eth0"
        );
        if (!await node.CreateNetwork())
        {
            Console.Out.WriteLine("joins: skipped, this kernel has no ipvlan");
            return;
        }

        var sandboxes = Enumerable.Range(0, count).Select(n => $"bench{Environment.ProcessId}-{n}").ToArray();
        BenchNode.Ip([.. sandboxes.Select(s => $"netns add {s}")], netns: null);
        try
        {
            Report("join, sequential: ms", await TimeEach(sandboxes, node.Join));
            Report("remove, sequential: ms", await TimeEach(sandboxes, node.Remove));
            var stopwatch = Stopwatch.StartNew();
            await Task.WhenAll(sandboxes.Select(node.Join));
            Report($"join, {count} concurrent: per second", [count / stopwatch.Elapsed.TotalSeconds]);
            stopwatch.Restart();
            await Task.WhenAll(sandboxes.Select(node.Remove));
            Report($"remove, {count} concurrent: per second", [count / stopwatch.Elapsed.TotalSeconds]);
        }
        finally
        {
            BenchNode.Ip([.. sandboxes.Select(s => $"netns del {s}")], netns: null);
        }
    }

    private static async Task<List<double>> TimeEach(string[] names, Func<string, Task> action)
    {
        var times = new List<double>();
        foreach (var name in names)
        {
            var started = Stopwatch.GetTimestamp();
            await action(name);
            times.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        return times;
    }

    private static void Report(string label, List<double> values)
    {
        var sorted = values.Order().ToList();
        Console.Out.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{label, -52} {sorted[sorted.Count / 2], 9:0.00}   ({sorted[0]:0.00} to {sorted[^1]:0.00}, p99 "
                    + $"{sorted[Math.Min(sorted.Count - 1, sorted.Count * 99 / 100)]:0.00})"
            )
        );
    }
}

/// <summary>A daemon process in a private namespace, with a minimal API client for benchmarks.</summary>
internal sealed class BenchNode : IAsyncDisposable
{
    private readonly Process _process;
    private readonly HttpClient _api;
    private readonly string _netns;

    private BenchNode(Process process, string socket, string netns, double ready)
    {
        (_process, _netns, ReadySeconds) = (process, netns, ready);
        _api = new(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, cancellationToken) =>
                {
                    var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), cancellationToken);
                    return new NetworkStream(connection, ownsSocket: true);
                },
            }
        )
        {
            BaseAddress = new("http://node"),
        };
    }

    public double ReadySeconds { get; }

    public int ProcessId => _process.Id;

    public double ResidentMiB =>
        long.Parse(
            File.ReadLines($"/proc/{_process.Id}/status")
                .First(l => l.StartsWith("VmRSS", StringComparison.Ordinal))[6..^2]
                .Trim(),
            CultureInfo.InvariantCulture
        ) / 1024.0;

    public string Socket { get; private init; } = "";

    /// <summary>The name of the node's namespace, as used by <c>ip netns</c>.</summary>
    public string Netns => _netns;

    /// <param name="setupCommands">The <c>ip</c> commands that set up the host before the node starts.</param>
    /// <param name="faults">The faults to inject, passed in the IPVLAND_BREAK variable.</param>
    public static async Task<BenchNode> Start(
        string program,
        string data,
        string[]? setupCommands = null,
        string faults = ""
    )
    {
        var netns = $"bench{Environment.ProcessId}";
        Ip([$"netns add {netns}"], netns: null);
        Ip(["link set lo up", .. setupCommands ?? []], netns);
        var socket = Path.Combine(Path.GetTempPath(), $"bench{Environment.ProcessId}.sock");
        var process = Process.Start(
            new ProcessStartInfo("nsenter", [$"--net=/run/netns/{netns}", program, "--data", data, "--socket", socket])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment = { ["IPVLAND_BREAK"] = faults },
            }
        )!;
        process.ErrorDataReceived += static (_, _) => { };
        process.BeginErrorReadLine();
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("ready in ", StringComparison.Ordinal))
            {
                return new(process, socket, netns, double.Parse(line.Split(' ')[2], CultureInfo.InvariantCulture))
                {
                    Socket = socket,
                };
            }
        }

        throw new InvalidOperationException($"{program} exited before it was ready");
    }

    public void Ip(params string[] lines) => Ip(lines, _netns);

    public static void Ip(string[] lines, string? netns)
    {
        string[] arguments = netns is null ? ["-batch", "-"] : ["-n", netns, "-batch", "-"];
        using var ip = Process.Start(new ProcessStartInfo("ip", arguments) { RedirectStandardInput = true })!;
        foreach (var line in lines)
            ip.StandardInput.WriteLine(line);
        ip.StandardInput.Close();
        ip.WaitForExit();
        if (ip.ExitCode != 0)
            throw new InvalidOperationException($"ip: {string.Join("; ", lines)}");
    }

    /// <returns>False if the kernel does not support the parent link or its slaves.</returns>
    public async Task<bool> CreateNetwork()
    {
        var response = await _api.PostAsJsonAsync(
            "/v1/networks",
            new
            {
                name = "bench",
                subnets = (string[])["10.9.0.0/16", "2001:db8:9::/64"],
                ipv4 = true,
                options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
            }
        );
        if (!response.IsSuccessStatusCode)
            throw new InvalidOperationException(await response.Content.ReadAsStringAsync());
        var report = await _api.GetFromJsonAsync<JsonElement>("/v1/doctor");
        return report
                .GetProperty("findings")
                .EnumerateArray()
                .First(f => f.GetProperty("check").GetString() == "kernel")
                .GetProperty("level")
                .GetString() == "ok";
    }

    public async Task Join(string name) =>
        EnsureSuccess(
            await _api.PostAsJsonAsync(
                "/v1/endpoints",
                new
                {
                    network = "bench",
                    netns = name,
                    name,
                    ifName = "eth0",
                }
            )
        );

    public async Task Remove(string name) =>
        EnsureSuccess(await _api.DeleteAsync(new Uri($"/v1/endpoints/{name}", UriKind.Relative)));

    public async ValueTask DisposeAsync()
    {
        _api.Dispose();
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        Ip([$"netns del {_netns}"], netns: null);
    }

    private static void EnsureSuccess(HttpResponseMessage response)
    {
        if (!response.IsSuccessStatusCode)
            throw new InvalidOperationException($"{(int)response.StatusCode} {response.RequestMessage!.RequestUri}");
    }
}
