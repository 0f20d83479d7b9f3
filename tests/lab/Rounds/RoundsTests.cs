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
    public Task Cluster_recovers_from_faults_with_the_registry_in_SQLite() => MustHold("sqlite", withDatabase: false);

    [PostgresKernelFact]
    public Task Cluster_recovers_from_faults_with_the_registry_in_PostgreSQL() =>
        MustHold("postgresql", withDatabase: true);

    private static async Task MustHold(string profile, bool withDatabase)
    {
        var diary = new Diary(profile);
        var minutes = Number("IPVLAND_ROUNDS_MINUTES", 1);
        var seed = Number("IPVLAND_SEED", Seed);
        var running = Stopwatch.StartNew();
        while (true)
        {
            var rounds = Rounds(seed, withDatabase);
            await using var lab = await RoundsLab.Make(withDatabase);
            diary.Begin($"{profile}, seed {seed}");
            foreach (var round in rounds.TakeWhile(_ => running.Elapsed.TotalMinutes < minutes))
            {
                if (!diary.Note(await lab.Run(round), lab))
                    break;
            }

            if (running.Elapsed.TotalMinutes >= minutes || Words.Length > 0)
                break;
            seed++;
        }

        Assert.True(diary.Failed == 0, diary.Summary);
        Console.Out.WriteLine(diary.Summary);
    }

    private static string Words => Environment.GetEnvironmentVariable("IPVLAND_SCHEDULE") ?? "";

    private static IEnumerable<Round> Rounds(int seed, bool withDatabase)
    {
        if (Words.Length > 0)
            return Round.Parse(Words, RoundsLab.Hosts);
        var without = (Environment.GetEnvironmentVariable("IPVLAND_WITHOUT") ?? "")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(w => Enum.Parse<Act>(w, ignoreCase: true));
        var dice = new Dice(seed, RoundsLab.Hosts, withDatabase, [.. without]);
        return Enumerable.Range(0, int.MaxValue).Select(_ => dice.Next());
    }

    private static int Number(string variable, int otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture)
            : otherwise;
}
