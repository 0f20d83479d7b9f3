using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker.Long;

/// <summary>
/// Compares the latency of Docker commands with the built-in ipvlan driver and with ours, alternating between them.
/// Prints medians and ratios without asserting on them, because they are only reliable on an idle machine.
/// <c>IPVLAND_ROUNDS</c> sets the number of rounds (default 5).
/// </summary>
[Trait("run", "by name")]
public class DockerDriverLatencyBenchmark(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private static readonly string[] Drivers = ["ipvlan", "ipvland"];

    [DockerFact]
    public async Task Reports_network_and_container_command_latency_for_both_drivers()
    {
        var rounds = int.Parse(
            Environment.GetEnvironmentVariable("IPVLAND_ROUNDS") ?? "5",
            CultureInfo.InvariantCulture
        );
        var times = new Dictionary<(string What, string Driver), List<double>>();
        for (var round = -1; round < rounds; round++) // Round -1 is a warm-up.
        {
            foreach (var driver in Drivers)
            {
                await Measure(
                    "network create",
                    driver,
                    $"network create -d {driver} --subnet=10.66.0.0/24 -o parent=eth0.66 net"
                );
                await Measure("run", driver, "run -id --net=net --name=web alpine /bin/sh");
                await Measure("rm -f", driver, "rm -f web");
                await Measure("network rm", driver, "network rm net");
            }

            async Task Measure(string operation, string driver, string line)
            {
                var started = Stopwatch.GetTimestamp();
                await Docker.RunChecked(line);
                if (round >= 0)
                {
                    (times.TryGetValue((operation, driver), out var list) ? list : times[(operation, driver)] = []).Add(
                        Stopwatch.GetElapsedTime(started).TotalMilliseconds
                    );
                }
            }
        }

        foreach (var operation in times.Keys.Select(k => k.What).Distinct())
        {
            var (builtIn, ipvland) = (Median(times[(operation, Drivers[0])]), Median(times[(operation, Drivers[1])]));
            await Console.Out.WriteLineAsync(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"docker {operation}: {Drivers[0]} {builtIn:0} ms, {Drivers[1]} {ipvland:0} ms, ratio "
                        + $"{ipvland / builtIn:0.00} (medians of {rounds})"
                )
            );
        }
    }

    private static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);
}
