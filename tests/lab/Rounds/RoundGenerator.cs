using System.Collections.Immutable;

namespace IpvlanActors.Tests.Lab.Rounds;

/// <summary>Generates random rounds, reproducibly for a given seed.</summary>
/// <param name="hasDatabase">The registry is in PostgreSQL.</param>
/// <param name="excluded">The actions to exclude.</param>
internal sealed class RoundGenerator(int seed, int hosts, bool hasDatabase, IReadOnlyCollection<Act> excluded)
{
    private static readonly ImmutableArray<(Act Act, int Weight)> DefaultWeights =
    [
        (Act.Restart, 20),
        (Act.Kill, 20),
        (Act.Reboot, 8),
        (Act.Cut, 14),
        (Act.Restore, 8),
        (Act.Lose, 6),
        (Act.Replace, 6),
        (Act.Retire, 5),
        (Act.Backup, 10),
        (Act.Revert, 10),
        (Act.Recreate, 6),
        (Act.Merge, 5),
        (Act.Promote, 5),
    ];

    private static readonly ImmutableArray<(Act Act, int Weight)> DatabaseWeights =
    [
        (Act.Part, 12),
        (Act.FailOver, 10),
    ];

    private readonly ImmutableArray<(Act Act, int Weight)> _acts =
    [
        .. DefaultWeights.Concat(hasDatabase ? DatabaseWeights : []).Where(a => !excluded.Contains(a.Act)),
    ];

    private readonly Random _random = new(seed);
    private int? _retiredHost;

    /// <summary>The host that stores the registry's data, which cannot simply be replaced with an empty disk.</summary>
    private int? _registry = hasDatabase ? null : 0;

    public Round Next()
    {
        if (_retiredHost is { } returning)
        {
            _retiredHost = null;
            var others = NextActions(_random.Next(2)).Where(d => !IsProcedure(d) && !d.Hosts.Contains(returning));
            return new([new(Act.Return, [returning], 0), .. others]);
        }

        var actions = NextActions(
            _random.Next(6) switch
            {
                < 3 => 1,
                < 5 => 2,
                _ => 3,
            }
        );
        if (actions.Find(IsProcedure) is not { } procedure)
            return new([.. actions]);
        switch (procedure.Act)
        {
            case Act.Recreate:
                return new([.. actions.Where(d => d.Act == Act.FailOver), procedure]);
            case Act.Promote when !hasDatabase:
                _registry = procedure.Hosts[0];
                break;
            case Act.Retire:
                _retiredHost = procedure.Hosts[0];
                if (_registry == _retiredHost)
                    _registry = (_registry + 1) % hosts;
                break;
        }

        return new([procedure]);
    }

    /// <summary>Operator procedures require the other hosts to be up, so they get a round of their own.</summary>
    private static bool IsProcedure(RoundAction action) =>
        action.Act is Act.Retire or Act.Recreate or Act.Merge or Act.Promote;

    private List<RoundAction> NextActions(int count)
    {
        var actions = new List<RoundAction>();
        while (actions.Count < Math.Min(count, _acts.Length))
        {
            var action = NextAction();
            if (actions.TrueForAll(d => d.Act != action.Act))
                actions.Add(action);
        }

        return actions;
    }

    private RoundAction NextAction()
    {
        var act = Pick();
        return act switch
        {
            Act.FailOver => new(act, [], _random.Next(1, 5)),
            Act.Restart or Act.Kill or Act.Reboot => new(
                act,
                PickHosts(),
                _random.Next(3) == 0 ? 0 : _random.Next(1, 9)
            ),
            Act.Cut or Act.Part => new(act, [_random.Next(hosts)], _random.Next(1, 16)),
            Act.Restore => new(act, PickHosts(), _random.Next(1, 5)),
            Act.Lose or Act.Backup or Act.Revert => new(act, PickHosts(), 0),
            Act.Replace or Act.Merge => new(act, [PickNonRegistryHost()], 0),
            _ => new(act, [_random.Next(hosts)], 0),
        };
    }

    private int PickNonRegistryHost() =>
        _registry is { } registry ? (registry + _random.Next(1, hosts)) % hosts : _random.Next(hosts);

    /// <summary>Picks random hosts: usually one, sometimes two or all.</summary>
    private ImmutableArray<int> PickHosts()
    {
        var all = Enumerable.Range(0, hosts).ToArray();
        _random.Shuffle(all);
        var count = _random.Next(8) switch
        {
            < 5 => 1,
            < 7 => 2,
            _ => hosts,
        };
        return [.. all.Take(count).Order()];
    }

    private Act Pick()
    {
        var left = _random.Next(_acts.Sum(a => a.Weight));
        return _acts.First(a => (left -= a.Weight) < 0).Act;
    }
}
