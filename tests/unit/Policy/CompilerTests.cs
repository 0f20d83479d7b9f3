using System.Net;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Policy.Model;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>
/// Compares the compiled filters with independent evaluators. The lab repeats this with real packets.
/// </summary>
public sealed partial class CompilerTests
{
    private static readonly string[] Networks = ["red", "blue", "green"];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 4)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Ends_reach_the_verdict_of_the_oracle_for_random_rules(int seed)
    {
        var (random, counts) = (new Random(seed), new int[4]);
        for (var round = 0; round < 40; round++)
        {
            var mode = random.Pick("l2", "l3");
            var parties = GenerateParties(random, Networks, mode);
            var oracle = Oracle.Generate(random, parties);
            var (compiler, entries) = CreateCompiler(parties, oracle.Modes, mode, oracle.Rules, Workloads.None);
            var filters = entries.ToDictionary(e => e.Key, e => compiler.Compile(e.Value, FilterPlace.Container));
            foreach (var flow in Flow.Between(parties))
            {
                var expected =
                    !oracle.Allows(flow) ? FilterVerdict.Deny
                    : oracle.NeedsRule(flow, "audit") && !oracle.HasRule(flow) ? FilterVerdict.Audit
                    : FilterVerdict.Allow;

                // Only a closed end can tell that no matching rule names it. Otherwise each end knows the verdict.
                var isUnnamed = oracle.HasRule(flow) && !oracle.Allows(flow);
                var verdicts = GetVerdicts(flow, filters, compiler.Members).ToList();
                counts[isUnnamed ? 3 : (int)expected]++;
                if (
                    (isUnnamed ? !verdicts.Contains(expected) : verdicts.Exists(v => v != expected))
                    || Explain(compiler, entries, flow) != expected
                )
                {
                    Assert.Fail($"expected {expected} for {flow} in round {round}:\n{oracle}");
                }
            }
        }

        Assert.All(counts, count => Assert.True(count > 10));
    }

    [Theory]
    [InlineData("red any", false)]
    [InlineData("red 10.0.0.0/8", false)]
    [InlineData("any blue", false)]
    [InlineData("10.1.0.2 any", false)]
    [InlineData("red blue", true)]
    [InlineData("red 10.2.0.0/16", true)]
    [InlineData("red any, any blue", true)]
    [InlineData("any any", true)]
    public void Closed_networks_reach_each_other_only_if_a_rule_names_each(string rules, bool isAllowed)
    {
        var (red, blue) = (IPAddress.Parse("10.1.0.2"), IPAddress.Parse("10.2.0.2"));
        List<Party> parties = [new("web", "red", [red]), new("db", "blue", [blue])];
        var typed = rules.Split(", ").Select(rule => rule.Split(' ')).Select(r => new TypedRule(r[0], r[1], "80"));
        var modes = new Dictionary<string, string> { ["red"] = "closed", ["blue"] = "closed" };
        var (compiler, entries) = CreateCompiler(parties, modes, "l3", [.. typed], Workloads.None);

        var verdict = Explain(compiler, entries, new(parties[0], red, parties[1], blue, "tcp", 80));

        Assert.Equal(isAllowed ? FilterVerdict.Allow : FilterVerdict.Deny, verdict);
        Assert.Equal(isAllowed, compiler.HasRule(entries[parties[0]], entries[parties[1]]));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Both_ends_together_reach_the_verdict_of_the_oracle_for_random_NetworkPolicies(int seed)
    {
        var (random, counts) = (new Random(seed), new int[2]);
        for (var round = 0; round < 60; round++)
        {
            var parties = GenerateParties(random, ["pods"], "l3");
            var oracle = KubernetesOracle.Generate(random, parties);
            var (compiler, entries) = CreateCompiler(
                parties,
                new() { ["pods"] = "open" },
                "l3",
                [],
                oracle.ToWorkloads("pods", parties)
            );
            var filters = entries.ToDictionary(e => e.Key, e => compiler.Compile(e.Value, FilterPlace.Container));
            foreach (var flow in Flow.Between(parties))
            {
                var isAllowed = oracle.Allows(flow);
                counts[isAllowed ? 1 : 0]++;
                if (GetVerdicts(flow, filters, compiler.Members).All(v => v == FilterVerdict.Allow) != isAllowed)
                    Assert.Fail($"expected {isAllowed} for {flow} in round {round}:\n{oracle}");
            }
        }

        Assert.All(counts, count => Assert.True(count > 100));
    }

    [Fact]
    public void Pod_is_isolated_until_the_API_has_described_it()
    {
        List<Party> parties = [new("new", "pods", [IPAddress.Parse("10.1.0.2")]) { Namespace = "a" }];
        var policy = new PodPolicy("a", "db", new([new("tier", ["db"], false)]), Ingress: [], Egress: null);
        var known = new Workloads("pods") { Policies = [policy] };

        Assert.Equal((FilterVerdict.Deny, FilterVerdict.Deny), GetDefaults(new("pods") { IsLoading = true }));
        Assert.Equal((FilterVerdict.Deny, FilterVerdict.Allow), GetDefaults(known));
        Assert.Equal(
            (FilterVerdict.Allow, FilterVerdict.Allow),
            GetDefaults(new("pods") { IsLoading = true, Policies = [policy with { Namespace = "b" }] })
        );
        Assert.Equal(
            (FilterVerdict.Allow, FilterVerdict.Allow),
            GetDefaults(known with { Pods = known.Pods.Add("a/new", new([], []) { Uid = "new" }) })
        );

        (FilterVerdict, FilterVerdict) GetDefaults(Workloads workloads)
        {
            var (compiler, entries) = CreateCompiler(parties, new() { ["pods"] = "open" }, "l3", [], workloads);
            var filter = compiler.Compile(entries[parties[0]], FilterPlace.Container).Addresses.Single();
            return (filter.Inbound.Default, filter.Outbound.Default);
        }
    }

    [Fact]
    public void Sets_of_addresses_and_ports_are_the_union_of_their_ranges_without_overlaps()
    {
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            var ranges = Enumerable.Range(0, random.Next(5)).Select(_ => GenerateAddresses()).ToList();
            var services = Enumerable.Range(0, random.Next(5)).Select(_ => GeneratePorts()).ToList();
            var (addresses, ports) = (AddressSet.Create(IpFamily.V4, ranges), PortSet.Create(services));

            Assert.Equal(addresses, AddressSet.Create(IpFamily.V4, Enumerable.Reverse(ranges)));
            Assert.Equal(ports, PortSet.Create(Enumerable.Reverse(services)));
            foreach (var number in Enumerable.Range(1, 12))
            {
                var (peer, port) = (I($"255.255.255.{243 + number}"), PortRange.Of(PortRange.Tcp, (ushort)number));
                Assert.Equal(
                    ranges.Exists(r => r.Contains(peer)) ? 1 : 0,
                    addresses.Ranges.Count(r => r.Contains(peer))
                );
                Assert.Equal(services.Exists(r => r.Contains(port)) ? 1 : 0, ports.Ranges.Count(r => r.Contains(port)));
            }
        }

        AddressRange GenerateAddresses()
        {
            var host = random.Next(245, 256);
            return AddressRange.Parse($"255.255.255.{host}-255.255.255.{random.Next(host, 256)}")!.Value;
        }

        PortRange GeneratePorts()
        {
            var port = random.Next(1, 8);
            var text = random.Pick("all", "udp", $"{port}", $"{port}-{random.Next(port, 8)}", $"{port}-7");
            return PortRange.Parse(text)!.Value;
        }
    }

    [Theory]
    [InlineData("shop/Web", "2001:DB8::0/32", "53/UDP", "shop/web 2001:db8::/32 53/udp")]
    [InlineData("any", "shop/app.kubernetes.io/name=DB", "80-81", "any shop/app.kubernetes.io/name=DB 80-81/tcp")]
    [InlineData("pods/default/web", "192.0.2.53/32", "icmp", "pods/default/web 192.0.2.53 icmp")]
    [InlineData("any@outside", "any@internet", "proto/112", "any@outside any@internet vrrp")]
    [InlineData("internet", "any/outside", "PROTO/4", "internet any/outside proto/4")]
    [InlineData("shop", "shop", "proto/58", "shop shop icmp")]
    public void Rule_is_stored_in_a_canonical_form(string from, string to, string port, string stored)
    {
        var rule = Assert.Single(new RuleRequest(from, to, [port]).Read([]));

        Assert.Equal(stored, rule.Text);
        Assert.Equal(rule, AllowRule.Parse(stored));
    }

    [Theory]
    [InlineData("10.1.2.3/8", "shop", "80", "", "Use 10.0.0.0/8")]
    [InlineData("10.0.0.300", "shop", "80", "", "from '10.0.0.300'")]
    [InlineData("shop/", "shop", "80", "", "from 'shop/'")]
    [InlineData("shop", "shop/a b", "80", "", "to 'shop/a b'")]
    [InlineData("shop", "", "80", "", "to ''")]
    [InlineData("shop", "shop", "0", "", "port '0'")]
    [InlineData("shop", "shop", "90-80", "", "port '90-80'")]
    [InlineData("shop", "shop", "80/icmp", "", "port '80/icmp'")]
    [InlineData("shop", "shop", "source", "", "port 'source'")]
    [InlineData("10.0.0.1", "::1", "80", "", "another address family")]
    [InlineData("shop", "shop", "", "any", "no destination or ports")]
    [InlineData("any", "", "", "10.9.0.0/16", "applies to containers")]
    [InlineData("shop", "", "", "shop", "Use an address")]
    [InlineData("shop", "", "", "any@outside", "Use an address")]
    [InlineData("shop", "any@lan", "80", "", "any@internet, any@outside")]
    [InlineData("shop", "shop", "proto/0", "", "port 'proto/0'")]
    [InlineData("shop", "shop", "proto/256", "", "port 'proto/256'")]
    [InlineData("shop", "shop", "80/vrrp", "", "port '80/vrrp'")]
    [InlineData("shop", "shop", ",", "", "port ','")]
    [InlineData("shop", "shop", "tcp 5432", "", "every TCP port. Write '5432/tcp'")]
    [InlineData("shop", "shop", "53,udp", "", "every UDP port. Write '53/udp'")]
    [InlineData("shop", "shop", "53 tcp udp", "", "Write '53/tcp,53/udp'")]
    [InlineData("shop", "shop", "53/udp udp", "", "Write '53/udp'")]
    [InlineData("shop", "shop", "all 443", "", "all traffic. Write '443/tcp,443/udp'")]
    public void Invalid_rule_is_refused_with_the_value_and_a_fix(
        string from,
        string to,
        string port,
        string @as,
        string text
    )
    {
        var refusals = new List<Refusal>();

        Assert.Empty(new RuleRequest(from, to, port.Length > 0 ? [port] : []) { As = @as }.Read(refusals));
        Refused(RefusalCodes.RuleInvalid, Assert.Single(refusals), text);
    }

    [Theory]
    [InlineData("tcp udp", "tcp udp")]
    [InlineData("icmp 443", "icmp 443/tcp")]
    [InlineData("80,443", "80/tcp 443/tcp")]
    [InlineData("80, 443/tcp", "80/tcp 443/tcp")]
    [InlineData("80/tcp udp", "80/tcp udp")]
    public void Unambiguous_list_of_ports_is_accepted(string typed, string expected) =>
        Assert.Equal(
            expected,
            string.Join(' ', new RuleRequest("a", "b", [.. typed.Split(' ')]).Read([]).Select(r => r.Ports))
        );

    [Theory]
    [InlineData("203.0.113.9", "any@internet any@outside")]
    [InlineData("2001:db8:1::9", "any@internet any@outside")]
    [InlineData("2001:db8:0:1::9", "any@outside")] // the host's LAN
    [InlineData("198.51.100.9", "any@outside")] // a machine in the subnet of an L2 network
    [InlineData("198.51.100.2", "")] // a container there
    [InlineData("192.168.1.1", "any@outside")]
    [InlineData("100.64.0.1", "any@outside")]
    [InlineData("169.254.1.1", "any@outside")]
    [InlineData("fd00::1", "any@outside")]
    [InlineData("fe80::1", "")]
    public void Internet_excludes_private_ranges_and_a_LAN_with_public_addresses(string address, string expected)
    {
        var networks = PolicyNetworks.Empty.With(Network('1'), Spec("198.51.100.0/24", "parent=eth0"));
        var entry = new DirectoryEntry(
            HostA,
            Endpoint(1),
            Network('1'),
            "e",
            new(),
            [new(I("198.51.100.2"), 24)],
            true
        );
        var input = new PolicyInput(new(RuleSet.Empty), networks, [], [entry])
        {
            HostSubnets = [Prefix.Parse("2001:db8:0:1::/64")],
        };

        Assert.Equal(expected, string.Join(' ', new AddressScopes(input).Match(Prefix.Single(I(address)))));
    }

    private static List<Party> GenerateParties(Random random, string[] networks, string mode)
    {
        // In L2 mode, another machine can be in a network's subnet.
        List<Party> parties = [new("machine", null, GetAddresses(mode == "l2" ? 1 : 0, 100))];
        parties.Add(new("server", null, [IPAddress.Parse("203.0.113.9"), IPAddress.Parse("2001:db8::9")]));
        for (var number = 2; number < 8; number++)
        {
            var network = random.Next(networks.Length);
            parties.Add(
                new($"c{number}", networks[network], GetAddresses(network + 1, number)[..random.Pick(1, 2, 2, 3)])
                {
                    Aliases = random.Pick<string[]>([], ["web"], ["db", "web"]),
                    Labels = random.Pick<string[]>([], ["tier=front"], ["tier=back", "zone=1"]),
                    Subnets = [$"10.{network + 1}.0.0/16", $"fd0{network + 1}::/64"],
                    Namespace = networks is ["pods"] ? random.Pick("a", "b") : "",
                    NamedPort = random.Pick(Flow.Ports),
                }
            );
        }

        return parties;

        static IPAddress[] GetAddresses(int network, int host) =>
            [
                .. new[] { $"10.{network}.0.{host}", $"fd0{network}::{host}", $"10.{network}.1.{host}" }.Select(
                    IPAddress.Parse
                ),
            ];
    }

    [Theory]
    [InlineData(EndpointNames.Docker, "web", "cache", "red/web")]
    [InlineData(EndpointNames.Docker, "", "cache", "red/shop-web-1")]
    [InlineData(EndpointNames.Podman, "", "web", "red/web")]
    public void Suggestion_names_the_Compose_service(string runtime, string service, string alias, string expected)
    {
        var (compiler, _) = CreateCompiler([], new() { ["red"] = "audit" }, "l3", [], Workloads.None);
        var names = new EndpointNames
        {
            Runtime = runtime,
            Container = "shop-web-1",
            Service = service,
            Aliases = [alias],
        };
        var entry = new DirectoryEntry(HostA, Endpoint(1), Network('1'), "e1", names, [], IsJoined: true);

        Assert.Equal(expected, compiler.Suggest(new(I("10.1.0.2"), entry)).Text);
    }

    [Theory]
    [InlineData('a', false)]
    [InlineData('b', true)]
    public void Client_that_another_host_masquerades_is_noted_as_local_to_that_host(char recorder, bool isNoted)
    {
        var (compiler, _) = CreateCompiler([], new() { ["red"] = "audit" }, "l3", [], Workloads.None);
        var address = I("10.1.0.2");
        var server = new DirectoryEntry(Host('a'), Endpoint(1), Network('1'), "db", new(), [new(address, 16)], true);
        var evidence = new AddressEvidence(
            ip => ip == address ? server : null,
            Array.Empty<AddressPeriod>().ToLookup(period => period.Address),
            _ => false
        );
        var denial = new Denial(I("172.17.0.2"), address, PortRange.Of(6, 80), true, 1, TimeSpan.Zero);

        var row = new DenialResolver(compiler, evidence).DescribeConnection(new(Host(recorder), "h", denial, default));

        Assert.Equal(isNoted, row.Note.Contains("also admits that address on other hosts", StringComparison.Ordinal));
    }

    private static (PolicyCompiler, Dictionary<Party, DirectoryEntry>) CreateCompiler(
        List<Party> parties,
        Dictionary<string, string> modes,
        string mode,
        List<TypedRule> rules,
        Workloads workloads
    )
    {
        var networks = PolicyNetworks.Empty;
        foreach (var (name, policy) in modes)
        {
            var number = GetNumber(name);
            var spec = Spec($"10.{number}.0.0/16 fd0{number}::/64", $"parent=eth0 ipvlan_mode={mode}", name: name);
            networks = networks.With(
                Network(number),
                spec with
                {
                    Options = spec.Options.Add(PolicyOption.Option.Key, policy),
                }
            );
        }

        var entries = parties
            .Where(p => p.Network is not null)
            .ToDictionary(
                p => p,
                p => new DirectoryEntry(
                    HostA,
                    Endpoint(parties.IndexOf(p)),
                    Network(GetNumber(p.Network!)),
                    p.Name,
                    p.Namespace.Length > 0
                        ? new()
                        {
                            Pod = p.Name,
                            PodUid = p.Name,
                            Namespace = p.Namespace,
                        }
                        : new() { Aliases = [.. p.Aliases], Labels = [.. p.Labels] },
                    [.. p.Addresses.Select(a => new InterfaceAddress(I(a.ToString()), 16))],
                    IsJoined: true
                )
            );
        var stored = rules.Select(r => new RuleRequest(r.From, r.To, [r.Port]).Read([]).Single().Text);
        var input = new PolicyInput(
            new(RuleSet.Create(1, 1, stored)),
            networks,
            networks.GetNames(_ => null),
            entries.Values
        );
        return (new(input with { Workloads = workloads }), entries);

        static char GetNumber(string network) => (char)('1' + Math.Max(0, Array.IndexOf(Networks, network)));
    }

    private static IEnumerable<FilterVerdict> GetVerdicts(
        Flow flow,
        Dictionary<Party, EndpointFilter> filters,
        GroupMembers members
    )
    {
        var (source, destination) = (I(flow.Source.ToString()), I(flow.Destination.ToString()));
        if (filters.GetValueOrDefault(flow.From)?.Addresses.Single(a => a.Local.Contains(source)) is { } client)
            yield return client.Evaluate(client.Outbound, destination, GetPort(flow), members);
        if (filters.GetValueOrDefault(flow.To)?.Addresses.Single(a => a.Local.Contains(destination)) is { } server)
            yield return server.Evaluate(server.Inbound, source, GetPort(flow), members);
    }

    private static FilterVerdict Explain(
        PolicyCompiler compiler,
        Dictionary<Party, DirectoryEntry> entries,
        Flow flow
    ) =>
        compiler
            .Explain(
                new(I(flow.Source.ToString()), entries.GetValueOrDefault(flow.From)),
                new(I(flow.Destination.ToString()), entries.GetValueOrDefault(flow.To)),
                GetPort(flow)
            )
            .Verdict;

    private static PortRange GetPort(Flow flow) => PortRange.Parse($"{flow.Port}/{flow.Protocol}")!.Value;
}
