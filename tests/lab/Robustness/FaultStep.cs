using System.Collections.Immutable;
using System.Globalization;

namespace IpvlanActors.Tests.Lab.Robustness;

/// <summary>The steps of a round. tests/lab/Robustness/README.md describes each one.</summary>
internal enum Fault
{
    Cut,
    Unplug,
    Mute,
    Deafen,
    Split,
    Heal,
    Pause,
    Resume,
    Kill,
    PowerOff,
    Start,
    Stall,
    Fill,
    Snapshot,
    Revert,
    Backup,
    Restore,
    Clone,
    Promote,
    Leave,
    Destroy,
    Add,
    Seat,
    Sync,
    Serve,
    Try,
    Wait,
}

/// <summary>A host's role at the start of a round: leader, follower or spare machine.</summary>
internal enum Role
{
    L,
    F1,
    F2,
    S,
}

internal sealed record FaultStep(Fault Fault, ImmutableArray<Role> Roles, int Seconds)
{
    /// <summary>Parses a round such as "Cut L F1; Wait 3".</summary>
    public static List<FaultStep> ParseRound(string text) => [.. SplitAt(';', text).Select(Parse)];

    public static string[] SplitAt(char separator, string text) =>
        text.Split(separator, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static FaultStep Parse(string text)
    {
        var words = SplitAt(' ', text);
        var numbers = words[1..].Where(w => w.All(char.IsAsciiDigit)).ToList();
        return new(
            Enum.Parse<Fault>(words[0], ignoreCase: true),
            [.. words[1..].Except(numbers).Select(w => Enum.Parse<Role>(w, ignoreCase: true))],
            numbers.Sum(n => int.Parse(n, CultureInfo.InvariantCulture))
        );
    }
}

/// <summary>
/// Generates rounds from a seed. A round damages at most one voter's disk, because the loss of a majority's data starts
/// a forced recovery, which is not linearizable.
/// </summary>
internal static class FaultGenerator
{
    /// <summary>The first part of a round. X and Y are two voters.</summary>
    private static readonly string[] Openings =
    [
        "Cut X; Serve",
        "Unplug X; Serve",
        "Mute X; Try 6",
        "Deafen X; Try 6",
        "Split X Y; Wait 3; Try 6",
        "Pause X; Serve; Resume X",
        "Pause X; Cut X; Serve; Resume X; Wait 1",
        "Kill X; Serve",
        "PowerOff X; Serve",
        "PowerOff L F1 F2; Start X Y; Serve",
        "Cut Y; Stall X; Wait 2; PowerOff L F1 F2; Heal; Start X Y; Serve",
        "Fill X; Try 6",
        "Snapshot X; Sync; Revert X; Start X; Try 6",
        "Snapshot X; Sync; Cut Y; Try 6; PowerOff L F1 F2; Revert X; Heal; Start X Y; Try 6",
        "Backup X; Cut Y; Try 6; PowerOff L F1 F2; Restore X; Heal; Start X Y; Try 6",
        "Clone X; Wait 3; Serve",
        "Promote F1; Serve",
        "Leave X; Serve",
        "Destroy X; Serve",
        "Add S; Destroy X; Serve",
        "Add S; PowerOff X; Seat S; Destroy X",
    ];

    private static readonly string[] Interruptions =
    [
        "Cut X",
        "Unplug X",
        "Mute X",
        "Deafen X",
        "Split X Y",
        "Pause X",
        "Kill X",
        "PowerOff X",
        "Stall X",
        "Heal",
        "Start X",
    ];

    /// <summary>Yields rounds without end. Uses each opening once before it repeats any.</summary>
    public static IEnumerable<string> Generate(int seed, params Fault[] excluded)
    {
        var random = new Random(seed);
        var (openings, interruptions) = (Filter(Openings), Filter(Interruptions));
        while (true)
        {
            random.Shuffle(openings);
            foreach (var opening in openings)
            {
                var rest = random.GetItems(interruptions, random.Next(3)).Select(i => $"{i}; Wait {random.Next(1, 4)}");
                yield return string.Join("; ", rest.Prepend(opening).Select(text => AssignRoles(text, random)));
            }
        }

        string[] Filter(string[] rounds) =>
            Array.FindAll(rounds, r => !excluded.Any(f => r.Contains($"{f}", StringComparison.Ordinal)));
    }

    /// <summary>Chooses the leader as X in half of all cases, because its failures matter most.</summary>
    private static string AssignRoles(string text, Random random)
    {
        var x = random.Next(2) == 0 ? 0 : random.Next(1, 3);
        var y = (x + random.Next(1, 3)) % 3;
        return text.Replace("X", $"{(Role)x}", StringComparison.Ordinal)
            .Replace("Y", $"{(Role)y}", StringComparison.Ordinal);
    }
}
