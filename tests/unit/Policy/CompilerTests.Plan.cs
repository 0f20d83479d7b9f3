using System.Collections.Immutable;
using System.Net;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Policy.Model;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Compares incremental compilation with compiling everything again, and counts its work.</summary>
public sealed partial class CompilerTests
{
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Updating_only_the_reported_endpoints_gives_the_filters_of_a_new_compiler(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 20; round++)
        {
            var isKubernetes = round % 2 == 0;
            var networks = isKubernetes ? ["pods"] : Networks;
            var mode = isKubernetes ? "l3" : random.Pick("l2", "l3");
            var world = new World(Generate().Input);
            for (var step = 0; step < 25; step++)
            {
                // Each step takes one thing from another random cluster.
                var (other, input) = (Generate().Input, world.Input);
                var (entry, pods) = (random.Pick([.. other.Endpoints]), input.Workloads);
                var pod = entry.Names.QualifiedPod;
                switch (random.Next(8))
                {
                    case 0:
                        world.Input = input with
                        {
                            Rules = other.Rules,
                            Workloads = pods with { Policies = other.Workloads.Policies },
                        };
                        break;
                    case 5 when !isKubernetes:
                        var rule = random.Pick([
                            .. other.Rules.Rules.Rules,
                            .. input.Rules.Rules.Rules,
                            "any any 1/tcp",
                        ]);
                        world.Input = Toggle(input, rule);
                        break;
                    case 1:
                        world.Set(entry.Endpoint, null);
                        break;
                    case 2 or 3 when isKubernetes:
                        var changed =
                            random.Next(4) > 0
                                ? pods.Pods.SetItem(pod, other.Workloads.Pods[pod])
                                : pods.Pods.Remove(pod);
                        world.Input = input with { Workloads = pods with { Pods = changed } };
                        break;
                    case 4 when isKubernetes:
                        var labels = other.Workloads.Namespaces[random.Pick("a", "b")];
                        world.Input = input with
                        {
                            Workloads = pods with { Namespaces = pods.Namespaces.SetItem("a", labels) },
                        };
                        break;
                    default:
                        world.Set(entry.Endpoint, entry with { IsJoined = random.Next(5) > 0 });
                        break;
                }

                world.Update();
                world.AssertSameAsNewCompiler();
            }

            PolicyCompiler Generate()
            {
                var parties = GenerateParties(random, networks, mode);
                var modes = networks.ToDictionary(
                    n => n,
                    _ => isKubernetes ? "open" : random.Pick("open", "closed", "audit")
                );
                var workloads = isKubernetes
                    ? KubernetesOracle.Generate(random, parties).ToWorkloads("pods", parties)
                    : Workloads.None;
                var typed = isKubernetes ? [] : Oracle.Generate(random, parties).Rules;
                return CreateCompiler(parties, modes, mode, typed, workloads).Item1;
            }
        }
    }

    [Theory]
    [InlineData(200)]
    [InlineData(2000)]
    public void Work_for_a_pod_does_not_depend_on_the_number_of_others(int count)
    {
        var parties = Enumerable
            .Range(0, count + 1)
            .Select(n => new Party($"p{n}", "pods", [IPAddress.Parse($"10.1.{n / 200}.{(n % 200) + 1}")])
            {
                Namespace = n < 40 || n == count ? "a" : "b",
                Labels = [n < 10 ? "tier=back" : "tier=front"],
            })
            .ToList();
        var front = new PodPeer { Pods = new([new("tier", ["front"], IsNegated: false)]) };
        var policy = new PodPolicy("a", "back", new([new("tier", ["back"], false)]), [new([front], [])], Egress: null);
        var workloads = new KubernetesOracle([]).ToWorkloads("pods", parties) with { Policies = [policy] };
        var input = CreateCompiler(parties, new() { ["pods"] = "open" }, "l3", [], workloads).Item1.Input;
        var (started, other) = (input.Endpoints.Last(), input.Endpoints.SkipLast(1).Last());
        var world = new World(input with { Endpoints = input.Endpoints.SkipLast(1) }, localPods: 20);

        world.Input = world.Input with
        {
            Workloads = workloads with { Pods = workloads.Pods.Add("a/pending", new([], [])) },
        };
        Assert.Equal((0, 0), world.Update());
        world.Set(other.Endpoint, null);
        Assert.Equal((0, 0), world.Update());
        world.Set(started.Endpoint, started);
        Assert.Equal((10, 1), world.Update());
        world.AssertSameAsNewCompiler();
    }

    [Fact]
    public void Work_for_a_rule_does_not_depend_on_the_number_of_others()
    {
        var (few, many) = (Measure(400), Measure(4000));

        Assert.InRange(many, 0, 2 * few);

        static long Measure(int count)
        {
            List<Party> parties = [new("db", Networks[0], [IPAddress.Parse("10.1.0.2")])];
            var modes = new Dictionary<string, string> { [Networks[0]] = "closed" };
            var input = CreateCompiler(parties, modes, "l3", [], Workloads.None).Item1.Input;
            var others = Enumerable.Range(0, count).Select(n => $"172.16.{n / 200}.{n % 200} {Networks[0]} 22/tcp");
            var world = new World(input with { Rules = new(RuleSet.Create(1, 1, others)) });
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var n = 0; n < 20; n++)
            {
                world.Input = Toggle(world.Input, $"{Networks[0]}/db 192.0.2.{n % 10} 443/tcp");
                Assert.Equal(1, world.Update().Endpoints);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    /// <summary>Adds or removes a rule as the registry does, and updates the index.</summary>
    private static PolicyInput Toggle(PolicyInput input, string rule)
    {
        var state = RegistryDecider.Initial with { Policy = input.Rules.Rules };
        var change = state.Policy.Rules.Contains(rule)
            ? new ChangePolicy(At(), [], [rule], false)
            : new(At(), [rule], [], false);
        var changed = (PolicyChanged)
            ((Decision<RegistryEvent>.Accepted)PolicyRules.Decide(change, state)).Events.Single();
        return input with { Rules = new(PolicyRules.Apply(state.Policy, changed), input.Rules) };
    }

    /// <summary>Two hosts, and the filters that a reconciler on the first would have installed.</summary>
    private sealed class World
    {
        private readonly Dictionary<EndpointId, (ContainerFilter? Container, EndpointFilter? Host)> _installed = [];
        private readonly HashSet<EndpointId> _local;
        private readonly FilterPlan _plan;
        private EndpointDirectory _directory = EndpointDirectory.Empty;
        private HostView _view = HostView.Empty;

        public World(PolicyInput input, int localPods = 3)
        {
            Input = input with { Host = HostA, HostAddresses = [I("203.0.113.9")] };
            _local = [.. input.Endpoints.Take(localPods).Select(e => e.Endpoint)];
            _view = _view.With(_view.Host with { Id = HostA, BootId = "boot" });
            foreach (var (id, spec) in input.Networks.All)
                _view = _view.With(id, HostNetworkDecider.Initial with { Network = id, Spec = spec });
            _plan = new(Input, _directory, _view);
            foreach (var entry in input.Endpoints)
                Set(entry.Endpoint, entry);
            Update();
        }

        public PolicyInput Input { get; set; }

        public void Set(EndpointId id, DirectoryEntry? entry)
        {
            var host = _local.Contains(id) ? HostA : HostB;
            var feed = _directory.FindFeed(host) ?? Feed.Start(new(1, 0), []);
            var change = entry is null ? DirectoryItems.Drop(id) : DirectoryItems.Put(entry);
            _directory = _directory.With(host, feed.Advance(feed.Mark.Version + 1, [change]).Next);
            if (host != HostA)
                return;
            var stage =
                entry is null ? EndpointStage.Removed
                : entry.IsJoined ? EndpointStage.Joined
                : EndpointStage.Created;
            var (network, name, addresses) = (entry?.Network ?? default, entry?.Name ?? "", entry?.Addresses ?? []);
            var state = new EndpointState(
                id,
                network,
                name,
                addresses,
                stage,
                new("/ns", 0, "boot"),
                Link("eth0"),
                "",
                Noon
            );
            _view = _view.With(id, state with { Names = entry?.Names ?? EndpointNames.None });
        }

        /// <returns>The numbers of endpoints to update, and of endpoints that were tested against a selector.</returns>
        public (int Endpoints, long Comparisons) Update()
        {
            var before = _plan.Comparisons;
            var changed = _plan.Update(Input with { Endpoints = _directory.All }, _directory, _view);
            foreach (var id in changed)
                _installed[id] = _view.Endpoints.GetValueOrDefault(id) is { } endpoint ? _plan.For(endpoint) : default;
            _plan.DropUnusedGroups(_plan.ForOtherHosts());
            return (changed.Count, _plan.Comparisons - before);
        }

        public void AssertSameAsNewCompiler()
        {
            var fresh = new DesiredFilters(
                new(Input with { Endpoints = _directory.All, Rules = new(Input.Rules.Rules) })
            );
            foreach (var (id, endpoint) in _view.Endpoints)
            {
                var (expected, actual) = (fresh.For(endpoint, _view), _installed[id]);
                Assert.Equal(
                    Describe(expected.Container?.Filter, expected.Container?.Members),
                    Describe(actual.Container?.Filter, actual.Container?.Members)
                );
                Assert.Equal(Describe(expected.Container?.Dns), Describe(actual.Container?.Dns));
                Assert.Equal(
                    Describe(expected.Host, fresh.Compiler.Members),
                    Describe(actual.Host, _plan.Compiler.Members)
                );
            }

            Assert.Equal(
                fresh
                    .ForOtherHosts()
                    .OrderBy(f => f.Endpoint)
                    .ToList()
                    .SelectMany(f => Describe(f, fresh.Compiler.Members)),
                _plan.ForOtherHosts().SelectMany(f => Describe(f, _plan.Compiler.Members))
            );
        }

        private static List<string> Describe(DnsFilter? filter) =>
            filter is null ? [] : [.. Describe(filter.V4, filter.Members), .. Describe(filter.V6, filter.Members)];

        private static List<string> Describe(EndpointFilter? filter, GroupMembers? members) =>
            [
                .. (filter?.Addresses ?? []).SelectMany(a =>
                    (ImmutableArray<string>)
                        [
                            $"{a.Local} {filter!.IsClosed}",
                            .. new[] { a.Inbound, a.Outbound }.SelectMany(d => Describe(d, members!)),
                            .. new[] { a.ClosedPeers, a.AuditedPeers, a.ClusterAddresses }.Select(p =>
                                Describe(p, members!)
                            ),
                        ]
                ),
            ];

        /// <summary>Omits empty groups, because the number of a named port may remain after its last pod.</summary>
        private static IEnumerable<string> Describe(DirectionFilter filter, GroupMembers members) =>
            filter
                .Grants.Where(g => !g.Peers.Fixed.Ranges.IsEmpty || !members.Groups[g.Peers.Group!.Value].IsEmpty)
                .Select(g => $"{Describe(g.Peers, members)} {string.Join(',', g.Ports.Ranges)}")
                .Append($"{filter.Default}");

        private static string Describe(PeerSet peers, GroupMembers members) =>
            string.Join(',', peers.Fixed.Ranges)
            + string.Concat(peers.Groups.Select(id => $" {id}={string.Join(',', members.Groups[id].Keys)}"));
    }
}
