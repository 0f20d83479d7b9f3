using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace IpvlanActors.Tests.Lab.Generated.Plan;

/// <summary>
/// Draws a schedule from a seed. Each seed uses only some of the faults, so that those meet each other often. Add the
/// steps of a new feature to <see cref="Moves"/>.
/// </summary>
public sealed partial class ScheduleGenerator
{
    private const Traits Unenrolled = Traits.Files | Traits.Postgres;

    private static readonly Move[] Moves =
    [
        .. Of(Kind.Work, "Update W N", "Update W N", "Update X N", "Update X N", "Allow W N", "Disallow W N"),
        .. Of(Kind.Work, "Create W N", "RemoveNetwork W N", "Join W N", "Join W N", "JoinAt W N", "Connect W N"),
        .. Of(Kind.Work, "Remove W N", "Die W N", "Bogus W N", "Noise X Y N"),
        new(Kind.Work, "Revoke W N", Without: Unenrolled),
        .. Only(Traits.Docker, Of(Kind.Work, "Up W N", "RunOnce W N", "RunOnce W N", "Redeploy W N", "Redeploy W N")),
        .. Of(Kind.Procedure, "Promote X", "Recreate X", "Renumber X N"),
        new(Kind.Procedure, "Misfit F1", With: Traits.OneVoter),
        .. Of(Kind.Outage, "Restart X N", "Restart L N", "Restart Y N", "Stop X"),
        .. Unless(Traits.Docker, Of(Kind.Outage, "PowerOff X", "PowerOff X", "Reboot X N")),
        new(Kind.Outage, "Reload X", With: Traits.Traffic),
        .. Of(Kind.Fault, "Kill X", "Pause X", "Start X", "Meddle X N", "StepClock X N", "StepClock * N"),
        .. Of(Kind.Fault, "Cut X", "Mute X", "Deafen X", "Split X Y", "OneWay X Y", "SplitDaemons X Y"),
        .. Of(Kind.Fault, "Lossy X 55", "BlackHole X Y", "Unplug X", "Flap X", "Heal"),
        .. Unless(Traits.Docker, Of(Kind.Fault, "PowerOff *; Start X Y", "LoseParent X", "Add N")),
        .. Unless(Traits.Traffic, Of(Kind.Fault, "Stall X", "Slow X 3000", "Slow X 600000", "Fill X")),
        .. Unless(Traits.Traffic, Of(Kind.Fault, "Slow * 300", "Slow * 1000")),
        new(Kind.Fault, "FailOver 3", With: Traits.Postgres),
        .. Unless(Traits.Docker, Of(Kind.Damage, "Destroy D", "PowerOff D; Forget D", "Leave D |")),
        new(Kind.Damage, "Add | PowerOff D; Seat; Destroy D", Without: Traits.Traffic),
        // A revert stays within the guarantee only if both other voters have seen the host write since the snapshot.
        new(Kind.Damage, "Snapshot D; Sync | Revert D; Start D", Without: Traits.Traffic),
        .. Unless(Traits.Traffic, Of(Kind.Damage, "Backup D | Restore D N; Start D", "Lose D", "Clone D N")),
        .. Only(Unenrolled, Of(Kind.Damage, "Lose X Y", "Lose *", "Restore X Y 1", "Backup * | Restore * 1")),
    ];

    /// <summary>Fixed schedules cover these in the ci tier, because they take long or disable other checks.</summary>
    private static readonly Move[] LongRunMoves =
    [
        .. Of(Kind.Fault, "Flicker X N", "Promote W"),
        .. Of(Kind.Fault, "Compact W", "Compact *"),
        new(Kind.Fault, "Renumber W N", Without: Unenrolled),
        new(Kind.Damage, "Leave D", Without: Traits.Docker),
        .. Unless(Traits.Postgres | Traits.Old, Of(Kind.Procedure, "Secede F1", "Secede Y", "Secede X Y")),
        new(Kind.Damage, "Secede Y D 1 |", Without: Traits.Postgres | Traits.Old | Traits.Docker),
        .. Unless(Traits.Traffic, Of(Kind.Fault, "Backup *")),
        .. Unless(Traits.Traffic, Of(Kind.Damage, "Restore D N; Start D", "Restore D N; Start D")),
    ];

    private readonly Random _random;
    private readonly int _hosts;
    private readonly Traits _traits;
    private readonly ILookup<Kind, Move> _moves;
    private readonly int[] _waits;
    private string? _x;

    private ScheduleGenerator(int seed, Limits limits)
    {
        _random = new(seed);
        (_hosts, _traits) = limits.HasTraffic ? DrawTrafficCluster() : DrawControlCluster();
        (_hosts, _traits) = (limits.Hosts ?? _hosts, _traits & ~limits.WithoutTraits);
        if (limits is { HasTraffic: true, IsLong: true })
            _traits |= DrawProfile(new(seed), _traits.HasFlag(Traits.Docker));
        _waits = [.. new[] { 0, 0, 1, 3, 15, 15, 20, 40 }.Where(w => w <= limits.LongestWait)];
        var possible = Moves
            .Concat(limits.IsLong ? LongRunMoves : [])
            .Where(m =>
                (m.With == Traits.None || (m.With & _traits) != Traits.None) && (m.Without & _traits) == Traits.None
            )
            .Where(m => !limits.WithoutActs.Any(act => Regex.IsMatch(m.Text, $@"\b{act}\b")));
        _moves = possible.Where(m => m.Kind is Kind.Work or Kind.Outage || Chance(35)).ToLookup(m => m.Kind);
    }

    private enum Kind
    {
        Work,

        /// <summary>Needs a healthy cluster, so it starts a round.</summary>
        Procedure,
        Fault,

        /// <summary>Every seed has these, because they start the elections that other faults spoil.</summary>
        Outage,

        /// <summary>
        /// Loses data. A round has at most one, since the loss of most voters starts a forced recovery.
        /// </summary>
        Damage,
    }

    public static Schedule Generate(int seed, Limits limits)
    {
        var generator = new ScheduleGenerator(seed, limits);
        var rounds = Enumerable.Range(0, limits.Rounds).Select(generator.DrawRound).Prepend(generator.DrawWorkload());
        return new(
            generator._hosts,
            generator._traits,
            [.. rounds.Select(r => Schedule.ParseRound(string.Join(';', r)))]
        );
    }

    private static IEnumerable<Move> Of(Kind kind, params string[] texts) => texts.Select(text => new Move(kind, text));

    private static IEnumerable<Move> Only(Traits any, IEnumerable<Move> moves) =>
        moves.Select(m => m with { With = any });

    private static IEnumerable<Move> Unless(Traits any, IEnumerable<Move> moves) =>
        moves.Select(m => m with { Without = any });

    private (int, Traits) DrawTrafficCluster() =>
        Chance(30)
            ? (2, Traits.Traffic | Traits.Docker)
            : (3, Traits.Traffic | Maybe(Traits.Racks, 30) | Maybe(Traits.Old, 20));

    /// <summary>Has a generator of its own, so that a seed has the same steps with and without a profile.</summary>
    private static Traits DrawProfile(Random random, bool hasDocker)
    {
        Traits[][] choices =
        [
            [Traits.None, Traits.Bridge, Traits.Bond],
            [Traits.None, Traits.StrictPaths],
            [Traits.None, Traits.SecondLink],
            hasDocker ? [Traits.None, Traits.Vpn] : [Traits.None],
            hasDocker ? [Traits.None, Traits.Ufw, Traits.Firewalld, Traits.RejectForward] : [Traits.None],
        ];
        return choices.Aggregate(Traits.None, (all, options) => all | options[random.Next(options.Length)]);
    }

    private (int, Traits) DrawControlCluster()
    {
        var formation = Pick(Traits.Files, Traits.Files | Traits.OneVoter, Traits.Postgres);
        var (hosts, traits) = Chance(75) ? (Pick(2, 3, 3, 3, 4, 5, 9), Traits.None) : (3, formation);
        return (hosts, traits | Maybe(Traits.Used, 20) | Maybe(Traits.Load, hosts <= 5 ? 40 : 0));
    }

    /// <summary>The first round gives the faults something to affect.</summary>
    private List<string> DrawWorkload()
    {
        var count = _traits.HasFlag(Traits.Docker) ? 1 : 3;
        IEnumerable<string> steps =
        [
            .. Enumerable.Repeat("Up W N", _traits.HasFlag(Traits.Docker) ? 4 : 0),
            .. Enumerable.Repeat("Create W N", count),
            .. Enumerable.Repeat("Join W N", 2 * count),
            .. Enumerable.Repeat("Allow W N", 4),
        ];
        return [.. steps.Select(Fill)];
    }

    private List<string> DrawRound(int index)
    {
        var (opening, moves) = (new List<string>(), new List<string>());
        _x = null;
        if (Chance(25) && Draw(Kind.Procedure) is { } procedure)
            opening.Add(procedure);
        var wait = _traits.HasFlag(Traits.Load) && Chance(50) ? "Try" : "Wait";
        for (var count = _random.Next(2, 6); count > 0; count--)
        {
            var fault = Draw(Chance(85) ? Kind.Fault : Kind.Outage);
            moves.Add(
                fault is null || Chance(45) ? Draw(Kind.Work)!
                : Pick(_waits) is > 0 and var s ? $"{fault}; {wait} {s}"
                : fault
            );
        }

        if (Chance(70))
            moves.Add(Draw(Kind.Outage) ?? "Heal");
        if (Chance(20) && Draw(Kind.Damage) is { } damage)
        {
            var parts = damage.Split('|');
            opening.AddRange(parts[..^1]);
            moves.Insert(_random.Next(moves.Count), parts[^1]);
        }

        if (index == 0 && _traits.HasFlag(Traits.Old))
        {
            var order = Enumerable.Range(1, _hosts).OrderBy(_ => _random.Next());
            moves = [.. order.Select(n => $"Upgrade h{n}; {Draw(Kind.Work)}")];
        }

        return [.. opening, .. moves, "Check"];
    }

    private string? Draw(Kind kind) => _moves.Contains(kind) ? Fill(Pick([.. _moves[kind]]).Text) : null;

    /// <summary>
    /// X is often the leader, and mostly the same within a round so that a majority stays healthy, and Y is another
    /// one. W is any host. D is like X, but never the only holder of the CA key. N is any number.
    /// </summary>
    private string Fill(string text)
    {
        string[] roles = ["L", .. Enumerable.Range(1, _hosts - 1).Select(n => $"F{n}")];
        _x = _x is not null && Chance(90) ? _x : Pick("L", Pick("L", "F1"), Pick(roles));
        var y = Pick([.. roles.Where(r => r != _x).Take(Pick(2, _hosts))]);
        return Placeholder()
            .Replace(text, match => match.Value switch
                {
                    "X" => _x,
                    "Y" => y,
                    "W" => Pick(roles),
                    "D" => _hosts < 3 ? "F1" : _x,
                    _ => $"{_random.Next(1, 1000)}",
                });
    }

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];

    private bool Chance(int percent) => _random.Next(100) < percent;

    private Traits Maybe(Traits trait, int percent) => Chance(percent) ? trait : Traits.None;

    [GeneratedRegex(@"\b[XYWDN]\b")]
    private static partial Regex Placeholder();

    /// <param name="Text">Steps with placeholders. Those before a bar start the round.</param>
    /// <param name="With">The traits of which the cluster needs one.</param>
    private sealed record Move(Kind Kind, string Text, Traits With = Traits.None, Traits Without = Traits.None);
}

/// <summary>What a generated schedule may contain.</summary>
/// <param name="Rounds">The number of rounds with faults.</param>
public sealed record Limits(bool HasTraffic, int Rounds = 5)
{
    /// <summary>The number of hosts, or null to draw it.</summary>
    public int? Hosts { get; init; }

    public int LongestWait { get; init; } = int.MaxValue;

    public Traits WithoutTraits { get; init; }

    /// <summary>Whether to draw further steps, and host profiles, which need further kernel modules.</summary>
    public bool IsLong { get; init; }

    public ImmutableArray<Act> WithoutActs { get; init; } = [];
}
