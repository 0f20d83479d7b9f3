using System.Collections.Immutable;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Generates random sequences of operations and faults for cluster tests.</summary>
public sealed partial record Schedule
{
    /// <summary>
    /// Generates random steps that are valid in the current state, such as starting only a stopped host.
    /// </summary>
    private sealed class Generator(int seed, int hosts, ImmutableDictionary<Act, int> weights)
    {
        private readonly Random _random = new(seed);
        private readonly HashSet<int> _killed = [];
        private readonly HashSet<int> _off = [];
        private readonly HashSet<int> _parentless = [];
        private readonly HashSet<int> _full = [];
        private readonly HashSet<int> _copied = [];

        /// <summary>The original of each running clone.</summary>
        private readonly Dictionary<int, int> _clones = [];
        private readonly HashSet<int> _misconfigured = [];
        private int _partitions;

        public Schedule Generate(int length)
        {
            // Create networks and endpoints first, so that faults have state to affect.
            List<Step> steps = [new(Act.Create, 0), new(Act.Create, 1 % hosts, Number: 2)];
            steps.AddRange(Enumerable.Range(0, hosts).Select(h => new Step(Act.Join, h, Number: h % 2)));
            while (steps.Count < length)
            {
                if (TryGenerateStep() is { } step)
                    steps.Add(step);
            }

            return new(hosts, [.. steps]);
        }

        private Step? TryGenerateStep()
        {
            var act = Pick();
            var (host, number) = (_random.Next(hosts), _random.Next(1, 1000));
            var other = (host + 1 + _random.Next(hosts - 1)) % hosts;
            if (
                !IsPossible(act, host)
                || (act == Act.Clone && !(IsHealthy(other) && other > 0 && !_clones.ContainsValue(other)))
                || (act == Act.Forget && !_off.Contains(other))
                || (act == Act.Noise && !IsUp(other))
            )
            {
                return null;
            }

            Apply(act, host, other);
            return Step.NeedsTwoHosts(act)
                ? new(act, host, other, act == Act.Noise ? number : 0)
                : new(act, host, Number: number);
        }

        private Act Pick()
        {
            var acts = weights.OrderBy(w => w.Key).ToList();
            var left = _random.Next(acts.Sum(w => w.Value));
            foreach (var (act, weight) in acts)
            {
                if ((left -= weight) < 0)
                    return act;
            }

            return acts[^1].Key;
        }

        private bool IsPossible(Act act, int host) =>
            act switch
            {
                // These clones have their original's machine IDs, so they take its place once it is no longer a member.
                Act.Kill or Act.Stop or Act.PowerOff or Act.Restart or Act.Renumber when _clones.ContainsValue(host) =>
                    false,
                Act.Start => _killed.Contains(host),
                Act.Boot => _off.Contains(host),
                Act.Mend => _partitions > 0,
                Act.ParentBack => _parentless.Contains(host) && IsUp(host),
                Act.FreeDisk => _full.Contains(host),
                Act.RestoreDisk => _copied.Contains(host) && IsHealthy(host),
                Act.Part or Act.Isolate or Act.PartOneWay or Act.PartAgents => _partitions == 0,
                Act.Unclone => _clones.ContainsKey(host) && IsUp(host),
                Act.Fit => _misconfigured.Contains(host) && IsUp(host),
                Act.Misfit => host > 0 && AreAllHealthy() && _partitions == 0, // A peer must detect the mismatch.
                Act.Blackout => AreAllHealthy(),
                Act.Kill or Act.Stop or Act.PowerOff => IsHealthy(host) && _killed.Count + _off.Count == 0,
                Act.Restart
                or Act.LoseParent
                or Act.FillDisk
                or Act.Renumber
                or Act.CopyDisk
                or Act.Flap
                or Act.Clone => IsHealthy(host),
                _ => IsUp(host),
            };

        private bool IsUp(int host) => !_killed.Contains(host) && !_off.Contains(host);

        private bool IsHealthy(int host) =>
            IsUp(host)
            && !_parentless.Contains(host)
            && !_full.Contains(host)
            && !_clones.ContainsKey(host)
            && !_misconfigured.Contains(host);

        private bool AreAllHealthy() => Enumerable.Range(0, hosts).All(IsHealthy);

        private void Apply(Act act, int host, int other)
        {
            _ = act switch
            {
                Act.Kill or Act.Stop => _killed.Add(host),
                Act.Start => _killed.Remove(host),
                Act.PowerOff => _off.Add(host),
                Act.Boot => _off.Remove(host),
                Act.LoseParent => _parentless.Add(host),
                Act.ParentBack => _parentless.Remove(host),
                Act.FillDisk => _full.Add(host),
                Act.FreeDisk => _full.Remove(host),
                Act.CopyDisk => _copied.Add(host),
                Act.Clone => _clones.TryAdd(other, host),
                Act.Unclone => _clones.Remove(host),
                Act.Misfit => _misconfigured.Add(host),
                Act.Fit => _misconfigured.Remove(host),
                _ => false,
            };
            _partitions = act switch
            {
                Act.Part or Act.Isolate or Act.PartOneWay or Act.PartAgents => 1,
                Act.Mend => 0,
                _ => _partitions,
            };
        }
    }
}
