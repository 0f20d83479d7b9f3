using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Tracing;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests how host A, with the address 10.0.0.1, treats the container db on host B.</summary>
public sealed class MasqueradeTests
{
    private static readonly DirectoryEntry Db = new(
        HostB,
        Endpoint(1),
        Network('1'),
        "db",
        new()
        {
            Pod = "db",
            Namespace = "a",
            PodUid = "db",
        },
        [new(I("10.1.0.2"), 16)],
        IsJoined: true
    );

    [Theory]
    [InlineData("10.0.0.0/24 shop 80/tcp", true)]
    [InlineData("10.0.0.1 10.1.0.2 80/tcp", true)]
    [InlineData("10.0.0.1 other 80/tcp", false)]
    [InlineData("10.0.0.2 shop 80/tcp", false)]
    [InlineData("any shop 80/tcp", false)]
    public void Host_checks_its_clients_if_a_rule_admits_its_address(string rule, bool isChecked) =>
        Assert.Equal(isChecked, new DesiredFilters(CreateCompiler("closed", [rule])).ForOtherHosts().Any());

    [Theory]
    [InlineData("10.0.0.0/24", "10.0.0.2/32", true)]
    [InlineData("0.0.0.0/0", "192.0.2.0/24", true)]
    [InlineData("0.0.0.0/0", "10.0.0.0/8", false)]
    public void Host_checks_its_clients_if_an_ipBlock_admits_its_address(string block, string except, bool isChecked)
    {
        var peer = new PodPeer { Block = P(block), Except = [P(except)] };
        var workloads = new Workloads("shop")
        {
            Policies = [new("a", "nodes", new([]), [new([peer], [])], Egress: null)],
            Pods = Workloads.None.Pods.Add("a/db", new([], []) { Uid = "db" }),
        };

        Assert.Equal(isChecked, new DesiredFilters(CreateCompiler("open", [], workloads)).ForOtherHosts().Any());
    }

    [Theory]
    [InlineData("10.0.0.1 shop/cache 80/tcp", true)]
    [InlineData("10.0.0.1 nat 80/tcp", false)]
    public void Host_checks_every_address_of_a_closed_NAT_network_in_which_a_rule_admits_it(string rule, bool isChecked)
    {
        var filters = new DesiredFilters(CreateCompiler("closed nat=on", [rule])).ForOtherHosts();

        Assert.Equal(
            isChecked ? [(P("10.1.0.2/32"), false), (P("10.1.0.0/16"), true)] : [],
            filters.Select(f => (f.Addresses.Single().Local, f.IsFallback))
        );
    }

    [Theory]
    [InlineData("shop shop 80/tcp", FilterVerdict.Deny)]
    [InlineData("shop any@outside 80/tcp", FilterVerdict.Allow)]
    [InlineData("shop 10.1.0.1 80/tcp", FilterVerdict.Allow)]
    public void Gateway_of_a_NAT_network_is_the_host_and_no_member(string rule, FilterVerdict expected)
    {
        var compiler = CreateCompiler("closed nat=on", [rule]);
        var (db, gateway) = (new FlowEnd(I("10.1.0.2"), Db with { Host = HostA }), new FlowEnd(I("10.1.0.1"), null));

        Assert.Equal(expected, compiler.Explain(db, gateway, PortRange.Of(6, 80)).Verdict);
        Assert.Equal(FilterVerdict.Allow, compiler.Explain(gateway, db, PortRange.Of(6, 22)).Verdict);
    }

    [Fact]
    public void Rule_towards_an_open_NAT_network_has_a_note_about_its_isolation()
    {
        var notes = new RuleNotes(CreateCompiler("closed", []));

        Assert.Contains("Add shop to its nat_allow", Assert.Single(Find("shop nat 80/tcp")), StringComparison.Ordinal);
        Assert.Empty(Find("nat shop 80/tcp"));

        IReadOnlyList<string> Find(string rule) => notes.Find(RuleSet.Create(1, 1, [rule]).Parse().Single());
    }

    [Fact]
    public void Host_is_exempt_only_at_its_own_containers()
    {
        Assert.Equal((FilterVerdict.Deny, FilterVerdict.Allow), (Explain(Db), Explain(Db with { Host = HostA })));

        static FilterVerdict Explain(DirectoryEntry target) =>
            CreateCompiler("closed", [])
                .Explain(new(I("10.0.0.1"), null), new(I("10.1.0.2"), target), PortRange.Of(6, 80))
                .Verdict;
    }

    [Theory]
    [InlineData("10.0.0.9", StepStatus.Broken, "h1 masquerades the connection")]
    [InlineData("10.0.0.1", StepStatus.Ok, "allowed by the rule 10.2.0.2")]
    public void Trace_of_a_masqueraded_client_also_needs_a_rule_for_its_host(
        string host,
        StepStatus status,
        string text
    )
    {
        var web = new DirectoryEntry(HostA, Endpoint(2), Network('2'), "web", new(), [new(I("10.2.0.2"), 16)], true);
        var report = new TraceReport(
            new("web", "h1", "nat", I("10.2.0.2")) { State = new() { IsTranslated = true } },
            new("db", "h2", "shop", I("10.1.0.2")),
            [new(StepNames.Link, StepStatus.Ok, "", ""), new(StepNames.Port, StepStatus.Broken, "", "")]
        );
        var compiler = CreateCompiler("closed", ["10.2.0.2 shop 80/tcp", $"{host} shop 80/tcp"]);

        var step = PolicyStep
            .AddTo(report, compiler, new(web, I("10.2.0.2"), Db, I("10.1.0.2")), 80, [I("10.0.0.1")])
            .Steps[1];

        Assert.Equal(status, step.Status);
        Assert.StartsWith(text, step.Text, StringComparison.Ordinal);
    }

    private static PolicyCompiler CreateCompiler(string policy, string[] rules, Workloads? workloads = null)
    {
        var networks = PolicyNetworks
            .Empty.With(Network('1'), Spec("10.1.0.0/16", $"parent=eth0 policy={policy}", name: "shop"))
            .With(Network('2'), Spec("10.2.0.0/16", "parent=eth1 nat=on", name: "nat"));
        return new(
            new(new(RuleSet.Create(1, 1, rules)), networks, networks.GetNames(_ => null), [Db])
            {
                Host = HostA,
                HostAddresses = [I("10.0.0.1")],
                Workloads = workloads ?? Workloads.None,
            }
        );
    }
}
