using System.Diagnostics;
using System.Globalization;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Recovery;
using Xunit;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>
/// Checks that a cluster recovers from rounds of faults and operator actions. Configured by IPVLAND_ROUNDS_MINUTES,
/// IPVLAND_SEED, IPVLAND_SCHEDULE (explicit rounds) and IPVLAND_WITHOUT (actions to exclude).
/// </summary>
[Trait("run", "by name")]
public class RoundsTests
{
    private const int Seed = 20261219;

    [KernelFact]
    public Task Cluster_recovers_from_faults_with_the_registry_in_SQLite() =>
        AssertRecovers("sqlite", withDatabase: false);

    [PostgresKernelFact]
    public Task Cluster_recovers_from_faults_with_the_registry_in_PostgreSQL() =>
        AssertRecovers("postgresql", withDatabase: true);

    private static async Task AssertRecovers(string profile, bool withDatabase)
    {
        var log = new RoundLog(profile);
        var minutes = ReadSetting("IPVLAND_ROUNDS_MINUTES", 1);
        var seed = ReadSetting("IPVLAND_SEED", Seed);
        var stopwatch = Stopwatch.StartNew();
        while (true)
        {
            var rounds = Rounds(seed, withDatabase);
            await using var lab = await RoundsLab.CreateAsync(withDatabase);
            log.Begin($"{profile}, seed {seed}");
            foreach (var round in rounds)
            {
                if (!log.Record(await lab.Run(round), lab))
                    break;
                if (ScheduleText.Length == 0 && stopwatch.Elapsed.TotalMinutes >= minutes)
                    break;
            }

            if (stopwatch.Elapsed.TotalMinutes >= minutes || ScheduleText.Length > 0)
                break;
            seed++;
        }

        Assert.True(log.Failed == 0, log.Summary);
        Console.Out.WriteLine(log.Summary);
    }

    private static string ScheduleText => Environment.GetEnvironmentVariable("IPVLAND_SCHEDULE") ?? "";

    private static IEnumerable<Round> Rounds(int seed, bool withDatabase)
    {
        if (ScheduleText.Length > 0)
            return Round.Parse(ScheduleText, RoundsLab.Hosts);
        var excluded = (Environment.GetEnvironmentVariable("IPVLAND_WITHOUT") ?? "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(w => Enum.Parse<Act>(w, ignoreCase: true));
        var generator = new RoundGenerator(seed, RoundsLab.Hosts, withDatabase, [.. excluded]);
        return Enumerable.Range(0, int.MaxValue).Select(_ => generator.Next());
    }

    private static int ReadSetting(string variable, int fallback) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture)
            : fallback;
}
