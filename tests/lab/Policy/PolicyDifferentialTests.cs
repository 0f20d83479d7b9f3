using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>
/// Probes every pair of generated containers under generated policies, and compares the result with an independent
/// evaluator. IPVLAND_SEED selects other cases, and IPVLAND_STEPS sets the number of policies per topology.
/// </summary>
[Trait("run", "full")]
public sealed class PolicyDifferentialTests(ThreeHostCluster cluster) : IClassFixture<ThreeHostCluster>
{
    internal const string PodOptions = "-o nat=on -o ipvlan_mode=l3 -o ipvlan_flag=vepa";

    private const string IsolatedOptions = "-o nat=on";
    private const string MachineAddresses = "10.0.0.100,fd00::100";

    private static int Steps => GetSetting("IPVLAND_STEPS", 4);

    [NatFact]
    public Task Random_rules_hold_in_L2_mode() => CheckRules(cluster, "", 1, Steps);

    [KernelFact(Needs.Ipvlan | Needs.SharedGroups)]
    public Task Random_rules_hold_in_L2_mode_with_shared_groups() => CheckRules(cluster, "", 1, Steps, bystanders: 32);

    [NatFact]
    public Task Random_rules_hold_in_L3_mode() => CheckRules(cluster, "-o ipvlan_mode=l3", 2, Steps);

    [NatFact]
    public Task Random_rules_hold_in_L3S_mode() => CheckRules(cluster, "-o ipvlan_mode=l3s", 3, Steps);

    [NatFact]
    public Task Random_rules_hold_with_NAT() => CheckRules(cluster, IsolatedOptions, 4, Steps);

    [NatFact]
    public Task Random_rules_hold_with_NAT_on_private_links_that_nat_allow_opens() =>
        CheckRules(cluster, $"{PodOptions} -o nat_allow=red,blue,{MachineAddresses}", 5, Steps);

    /// <summary>
    /// The daemons create the pod network. The test takes the place of the API server and applies the filters.
    /// </summary>
    [NatFact]
    public async Task Random_NetworkPolicies_hold_on_a_pod_network()
    {
        var random = new Random(GetSetting("IPVLAND_SEED", 0) + 6);
        await using var lab = await PolicyLab.Create(cluster, $"{PodOptions} -o nat_allow={MachineAddresses}", "pods");
        await AddContainers(lab, random, "pods");
        var tables = lab.Hosts.ToDictionary(h => h, h => h.Namespace.Enter(() => new FilterTables()));
        try
        {
            for (var step = 0; step < 2 * Steps; step++)
            {
                var oracle = KubernetesOracle.Generate(random, lab.Matrix.Parties);
                Apply(lab, oracle.ToWorkloads("pods", lab.Matrix.Parties), tables);
                await lab.Matrix.AssertEventually(Flow.Between(lab.Matrix.Parties), oracle.Allows, oracle);
            }
        }
        finally
        {
            foreach (var table in tables.Values)
            {
                table.Apply(HostFilter.Empty, FilterMode.Update);
                table.Dispose();
            }
        }
    }

    /// <param name="bystanders">The number of further containers on the first host, which are not probed.</param>
    internal static async Task CheckRules(
        ThreeHostCluster cluster,
        string options,
        int seed,
        int steps,
        int bystanders = 0
    )
    {
        var random = new Random(GetSetting("IPVLAND_SEED", 0) + seed);
        await using var lab = await PolicyLab.Create(cluster, options, "red", "blue");
        await AddContainers(lab, random, "red", "blue");
        for (var n = 0; n < bystanders; n++)
        {
            var path = (await lab.Hosts[0].NewContainer()).Namespace.Path;
            await lab.Hosts[0]
                .Ctl.Post<EndpointDetail>("v1/endpoints", new JoinEndpointRequest("red", path, $"b{n}", null));
        }

        var flows = Flow.Between(lab.Matrix.Parties);
        await lab.Matrix.AssertEventually(flows, IsOpen, "without a policy", lab.Hosts);
        for (var step = 0; step < steps; step++)
        {
            var oracle = Oracle.Generate(random, lab.Matrix.Parties);
            await lab.SetRules(step % lab.Hosts.Length, oracle.Rules);
            foreach (var (network, mode) in oracle.Modes)
                await lab.Hosts[0].Ctl.RunChecked($"network update -o policy={mode} {network}");
            await lab.Matrix.AssertEventually(
                flows,
                f => oracle.Allows(f) && (IsOpen(f) || oracle.Modes[f.To.Network!] == "closed"),
                oracle,
                lab.Hosts
            );
        }

        if (bystanders > 0)
        {
            await lab.Hosts[0].Ctl.RunChecked("network update -o policy=closed red");
            await lab.SetRules(0, [new("red", "red", "80")]);
            var last = await lab.Hosts[0].RunContainer("red");
            Assert.Contains("bpf", (await last.Namespace.Run("nft", "list", "ruleset")).Out, StringComparison.Ordinal);
        }

        bool IsOpen(Flow flow) =>
            options != IsolatedOptions || flow.To.Network is null || flow.To.Network == flow.From.Network;
    }

    private static int GetSetting(string name, int fallback) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : fallback;

    /// <summary>Every topology has siblings in one network and in two, and containers on several hosts.</summary>
    private static async Task AddContainers(PolicyLab lab, Random random, params string[] networks)
    {
        (int Host, string Network)[] places = [(0, networks[0]), (0, networks[0]), (0, networks[^1])];
        foreach (
            var (number, (host, network)) in places
                .Append((1, random.Pick(networks)))
                .Append((random.Next(lab.Hosts.Length), random.Pick(networks)))
                .Index()
        )
        {
            await lab.Run(
                host,
                new Party($"c{number}", network, [])
                {
                    Aliases = random.Pick<string[]>([], ["web"], ["db", "web"]),
                    Labels = random.Pick<string[]>([], ["tier=front"], ["tier=back", "zone=1"]),
                    Namespace = random.Pick("a", "b"),
                    NamedPort = random.Pick(Flow.Ports),
                }
            );
        }
    }

    private static void Apply(PolicyLab lab, Workloads workloads, Dictionary<LabHost, FilterTables> tables)
    {
        var entries = lab.Endpoints.ToDictionary(
            e => e.Key,
            e => new DirectoryEntry(
                default,
                EndpointId.Parse(e.Value.Endpoint.Id),
                NetworkId.Parse(e.Value.Endpoint.NetworkId),
                e.Key.Name,
                new()
                {
                    Pod = e.Key.Name,
                    PodUid = e.Key.Name,
                    Namespace = e.Key.Namespace,
                },
                [.. e.Value.Endpoint.Addresses.Select(InterfaceAddress.Parse)],
                IsJoined: true
            )
        );
        var spec = NetworkSpecReader.Read(new() { Name = "pods", Subnets = ["10.1.0.0/24", "fd01::/64"] }).Spec;
        var networks = PolicyNetworks.Empty.With(entries.Values.First().Network, spec);
        var compiler = new PolicyCompiler(
            new(new(RuleSet.Empty), networks, networks.GetNames(_ => null), entries.Values) { Workloads = workloads }
        );
        foreach (var pods in entries.GroupBy(e => lab.Endpoints[e.Key].Host))
        {
            foreach (var (party, entry) in pods)
            {
                var filter = compiler.Compile(entry, FilterPlace.ContainerBehindHost);
                var container = new ContainerFilter(
                    entry.Network,
                    entry.Endpoint,
                    new(lab.Matrix[party].Path, 0, ""),
                    filter
                )
                {
                    Members = compiler.Members.Restrict(filter.Groups),
                };
                Assert.Null(
                    tables[pods.Key].Apply(container with { FiltersOutbound = false }, FilterMode.Update).Fault
                );
            }

            var host = new HostFilter(
                [.. pods.Select(p => compiler.Compile(p.Value, FilterPlace.Host))],
                KeepsOthers: false
            )
            {
                Members = compiler.Members,
            };
            Assert.Null(tables[pods.Key].Apply(host, FilterMode.Update).Fault);
        }
    }
}
