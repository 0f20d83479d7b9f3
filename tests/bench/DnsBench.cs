using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Akka.Event;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.State;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Compares ipvland's DNS server with dnsmasq, using dnsperf over loopback. The server runs in this process, on a
/// directory of simulated hosts. Each name is a separate endpoint with one address.
/// </summary>
internal static partial class DnsBench
{
    private const string Zone = "shop.ipvland.internal";
    private const int EndpointsPerHost = 500;
    private const int Rounds = 3;
    private const double MiB = 1024 * 1024;

    private static readonly Ip FirstAddress = Ip.Parse("10.0.0.2");

    public static async Task<int> Run(string[] args)
    {
        var names = args is [var count, ..] ? int.Parse(count, CultureInfo.InvariantCulture) : 100_000;
        var seconds = args is [_, var duration, ..] ? int.Parse(duration, CultureInfo.InvariantCulture) : 10;
        var folder = Directory.CreateTempSubdirectory("dns-bench-").FullName;
        try
        {
            await Compare(names, seconds, folder);
            return 0;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static async Task Compare(int names, int seconds, string folder)
    {
        var (hosts, queries) = (Path.Combine(folder, "hosts"), Path.Combine(folder, "queries"));
        var warmUp = Path.Combine(folder, "warm-up");
        var order = Enumerable.Range(0, names).ToArray();
        await File.WriteAllLinesAsync(hosts, order.Select(n => $"{FirstAddress.Offset((ulong)n)} {GetName(n)}.{Zone}"));
        await File.WriteAllTextAsync(warmUp, $"{GetName(0)}.{Zone} A\n");
        new Random(1).Shuffle(order);
        await File.WriteAllLinesAsync(queries, order.Select(n => $"{GetName(n)}.{Zone} A"));

        var (ourPort, theirPort) = FindFreePorts();
        var models = new ReadModels(new(HostView.Empty));
        var network = AddNetwork(models);
        using var self = Process.GetCurrentProcess();
        using var stop = new CancellationTokenSource();
        var serving = new DnsService(models, new([Ip.Parse("127.0.0.1")], ourPort, 0), NoLogger.Instance).Run(
            stop.Token
        );
        using var dnsmasq = StartDnsmasq(theirPort, hosts);
        try
        {
            // Serve one name first, so that the memory figures exclude the JIT compiler and the loaded libraries.
            AddEndpoints(models, network, [0]);
            await Measure(ourPort, warmUp, seconds: 3);
            await Measure(theirPort, warmUp, seconds: 1);
            var (heapBefore, residentBefore) = MeasureMemory(self);
            AddEndpoints(models, network, Enumerable.Range(1, names - 1));
            var (ours, theirs) = (new List<double>(), new List<double>());
            var allocated = GC.GetTotalAllocatedBytes(precise: true);
            for (var round = 0; round < Rounds; round++)
            {
                ours.Add(await Measure(ourPort, queries, seconds));
                theirs.Add(await Measure(theirPort, queries, seconds));
            }

            allocated = GC.GetTotalAllocatedBytes(precise: true) - allocated;
            var (heap, resident) = MeasureMemory(self);
            dnsmasq.Refresh();
            Print($"{names} names, {Rounds} rounds of {seconds} s");
            Print($"ipvland: {FormatRates(ours)}, {allocated / ours.Sum() / seconds:0.00} bytes allocated per query");
            Print($"dnsmasq: {FormatRates(theirs)}");
            Print($"ipvland: heap grew by {(heap - heapBefore) / MiB:0.0} MiB");
            Print($"ipvland: RSS grew by {(resident - residentBefore) / MiB:0.0} MiB");
            Print($"dnsmasq: RSS is {dnsmasq.WorkingSet64 / MiB:0.0} MiB");
        }
        finally
        {
            dnsmasq.Kill();
            await stop.CancelAsync();
            await serving;
            foreach (var failure in models.Reported.All)
                await Console.Error.WriteLineAsync(failure.Message);
        }
    }

    private static string GetName(int n) => string.Create(CultureInfo.InvariantCulture, $"service-{n}");

    private static NetworkId AddNetwork(ReadModels models)
    {
        var request = new NetworkRequest { Name = "shop", Subnets = ["10.0.0.0/8"] };
        var (spec, _) = NetworkSpecReader.Read(request with { Options = request.Options.Add("parent", "eth0") });
        var id = NetworkId.From(Guid.NewGuid());
        var entry = new CatalogueEntry(spec!, DateTimeOffset.UtcNow, PrefixMap<BlockOwner>.Empty);
        models.Writers.Catalogue.Update(c => c with { Networks = c.Networks.Add(id, entry) });
        return id;
    }

    private static void AddEndpoints(ReadModels models, NetworkId network, IEnumerable<int> endpoints)
    {
        foreach (var numbers in endpoints.Chunk(EndpointsPerHost))
        {
            var host = new HostId(Guid.NewGuid());
            var entries = numbers.Select(n => new DirectoryEntry(
                host,
                EndpointId.From(Guid.NewGuid()),
                network,
                GetName(n),
                EndpointNames.None,
                [new(FirstAddress.Offset((ulong)n), 8)],
                IsJoined: true
            ));
            var feed = Feed.Start(new(1, 1), [.. entries.Select(DirectoryItems.Put)]);
            models.Writers.Catalogue.Update(c => c with { Hosts = c.Hosts.Add(host, new(host.ToString(), 1)) });
            models.Writers.Directory.Update(directory => directory.With(host, feed));
        }
    }

    /// <summary>Returns the managed heap's size and the resident set size, after releasing all garbage.</summary>
    private static (long Heap, long Resident) MeasureMemory(Process process)
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        process.Refresh();
        return (GC.GetTotalMemory(forceFullCollection: false), process.WorkingSet64);
    }

    private static (int First, int Second) FindFreePorts()
    {
        using var first = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        using var second = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        return (((IPEndPoint)first.Client.LocalEndPoint!).Port, ((IPEndPoint)second.Client.LocalEndPoint!).Port);
    }

    private static Process StartDnsmasq(int port, string hosts) =>
        Process.Start(
            "/usr/sbin/dnsmasq",
            [
                "--no-daemon",
                "--conf-file=/dev/null",
                "--no-resolv",
                "--no-hosts",
                "--bind-interfaces",
                "--listen-address=127.0.0.1",
                "--local=/ipvland.internal/",
                "--cache-size=10000", // sets the size of the hash table
                $"--port={port}",
                $"--addn-hosts={hosts}",
            ]
        );

    /// <summary>Returns the queries per second. Throws unless every response is NOERROR.</summary>
    private static async Task<double> Measure(int port, string queries, int seconds)
    {
        var start = new ProcessStartInfo(
            "dnsperf",
            ["-s", "127.0.0.1", "-p", $"{port}", "-d", queries, "-l", $"{seconds}"]
        )
        {
            RedirectStandardOutput = true,
        };
        using var dnsperf = Process.Start(start)!;
        var output = await dnsperf.StandardOutput.ReadToEndAsync();
        return ResultPattern().Match(output) is { Success: true } result
            ? double.Parse(result.Groups["rate"].ValueSpan, CultureInfo.InvariantCulture)
            : throw new InvalidOperationException($"The server on port {port} did not resolve every name:\n{output}");
    }

    private static string FormatRates(List<double> rates) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{rates.Order().ElementAt(rates.Count / 2):0} queries/s ({rates.Min():0} to {rates.Max():0})"
        );

    private static void Print(FormattableString line) => Console.Out.WriteLine(FormattableString.Invariant(line));

    [GeneratedRegex(@"NOERROR \d+ \(100.00%\)\n.*Queries per second: +(?<rate>[\d.]+)", RegexOptions.Singleline)]
    private static partial Regex ResultPattern();
}
