using System.Collections.Immutable;

namespace IpvlanActors.Tests.Unit.Recovery;

public enum Act
{
    Create,
    Remove,
    Recover,
    Join,
    JoinFixed,
    Leave,
    ReleaseIdle,
    Revoke,
    Allow,
    Backup,
    Restore,
    Wipe,
    Failover,
    Promote,
    Forget,
    Cut,
    Heal,
    Merge,
    Report,
    Register,
    Receive,
    Settle,
}

/// <summary>A bug of version 0.9 that the simulation can reintroduce, to show that it would find it.</summary>
public enum Bug
{
    None,
    AbsenceDeletes,
    LoansNotDerived,
    BlockNotDerived,
    RecreatedNetworkSkipped,
}

internal readonly record struct HistoryStep(Act Act, int Host, int Choice)
{
    public override string ToString() => $"{Act} {Host} {Choice}";
}

/// <summary>
/// Generates, runs and minimizes histories: random sequences of operations and failures in a simulated cluster. Every
/// step is valid in every state, so any step can be dropped.
/// </summary>
internal static class History
{
    private static readonly Act[] Weighted =
    [
        .. Enum.GetValues<Act>()
            .SelectMany(act =>
                Enumerable.Repeat(
                    act,
                    act switch
                    {
                        Act.Join or Act.JoinFixed => 5,
                        Act.Settle => 4,
                        Act.Create or Act.Register or Act.Backup => 3,
                        Act.Leave or Act.Remove or Act.Restore or Act.Receive or Act.Merge => 2,
                        _ => 1,
                    }
                )
            ),
    ];

    private static readonly Act[] Standalone =
    [
        Act.Create,
        Act.Create,
        Act.Join,
        Act.JoinFixed,
        Act.JoinFixed,
        Act.Leave,
        Act.Remove,
        Act.Backup,
    ];

    /// <summary>
    /// Generates steps in three phases: hosts run standalone, most join the first host's cluster, and then random
    /// operations and failures follow.
    /// </summary>
    public static ImmutableArray<HistoryStep> Generate(int seed)
    {
        var random = new Random(seed);
        return
        [
            .. Steps(Standalone, random.Next(12)),
            .. Enumerable
                .Range(1, RecoveryWorld.HostCount - 1)
                .Where(_ => random.Next(5) > 0)
                .Select(h => new HistoryStep(Act.Merge, h, 0)),
            .. Steps([Act.Create], 1),
            .. Steps([Act.Settle], random.Next(4) > 0 ? 1 : 0),
            .. Steps(Weighted, random.Next(10, 40)),
        ];

        IEnumerable<HistoryStep> Steps(Act[] acts, int count) =>
            Enumerable
                .Range(0, count)
                .Select(_ => new HistoryStep(
                    acts[random.Next(acts.Length)],
                    random.Next(RecoveryWorld.HostCount),
                    random.Next(120)
                ));
    }

    public static ImmutableArray<HistoryStep> Parse(string text) =>
        [
            .. text.Split("; ")
                .Select(s => s.Split(' '))
                .Select(s => new HistoryStep(Enum.Parse<Act>(s[0]), int.Parse(s[1], null), int.Parse(s[2], null))),
        ];

    /// <returns>The message of the first failed assertion, or null if all invariants hold.</returns>
    public static string? Run(
        ImmutableArray<HistoryStep> steps,
        Bug bug = Bug.None,
        Dictionary<string, int>? counts = null
    )
    {
        try
        {
            var world = new RecoveryWorld(new(bug, counts ?? []));
            foreach (var step in steps)
                world.Apply(step);
            world.Finish();
            return null;
        }
        catch (Xunit.Sdk.XunitException e)
        {
            return e.Message;
        }
    }

    /// <summary>Minimizes a failing sequence by dropping steps. Returns the failure and the steps left.</summary>
    public static string Shrink(ImmutableArray<HistoryStep> steps, Bug bug = Bug.None)
    {
        for (var length = 0; length != steps.Length; )
        {
            length = steps.Length;
            for (var i = length - 1; i >= 0; i--)
                steps = Run(steps.RemoveAt(i), bug) is null ? steps : steps.RemoveAt(i);
        }

        return $"{Run(steps, bug)}: {string.Join("; ", steps)}";
    }
}
