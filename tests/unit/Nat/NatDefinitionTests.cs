using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Runtimes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests how a NAT network's definition is validated, stored, compared and updated.</summary>
public sealed class NatDefinitionTests
{
    private const string Subnet = "10.9.0.0/24";
    private const string Pods = "nat=on ipvlan_mode=l3 ipvlan_flag=vepa";
    private static readonly string[] Spellings =
    [
        "nat=on",
        "nat=TRUE ipvlan_mode=l3s",
        "nat=full",
        "nat=only ipvlan_mode=l3",
    ];
    private static readonly ParentLink Eth0 = ParentLink.Given(Link("eth0"));

    [Theory]
    [InlineData("nat=on", "L3S Bridge", false)]
    [InlineData("nat=full", "L3 Vepa", false)]
    [InlineData("nat=only", "L3 Vepa", false)]
    [InlineData(Pods, "L3 Vepa", true)]
    public void Stored_mode_is_that_of_version_1_2_and_only_an_explicit_vepa_changes_the_links(
        string options,
        string mode,
        bool isPrivate
    )
    {
        var spec = Create(options);
        Assert.Equal((mode, isPrivate), ($"{spec.Mode} {spec.Flag}", spec.LinkType.IsPrivate));
        Assert.Equal(options.Split(' ')[0], $"nat={spec.Options["nat"]}");
    }

    [Theory]
    [InlineData("ipvlan_mode=l2", "combined with ipvlan_mode=l2")]
    [InlineData("ipvlan_flag=private", "combined with ipvlan_flag=private")]
    [InlineData("within_rack=tunnel between_racks=routed", "between_racks=routed disables tunnels")]
    [InlineData("parent_in=container", "with parent_in=container")]
    [InlineData("host_access=true", "Remove the host_access option")]
    [InlineData("nat_allow=192.0.2.1", "invalid option nat_allow=192.0.2.1", true)]
    [InlineData("com.docker.network.host_ipv4=192.0.2.1", "reaches only its members", true)]
    public void NAT_is_refused_where_it_cannot_work(string options, string reason, bool isInternal = false)
    {
        var (_, refusals) = NetworkSpecReader.Read(Request(Subnet, $"nat=on {options}") with { Internal = isInternal });
        Refused(RefusalCodes.OptionInvalid, Assert.Single(refusals), reason);
    }

    [Theory]
    [InlineData("nat=on", "dns=on nat=on parent=auto")]
    [InlineData("nat=on dns=off parent=eth1", "dns=off nat=on parent=eth1")]
    [InlineData("nat=on parent@h1=eth1", "dns=on nat=on parent=auto parent@h1=eth1")]
    [InlineData("parent=eth0", "parent=eth0")]
    public void New_network_records_the_defaults_of_NAT(string options, string stored)
    {
        var spec = Create(options);
        Assert.Equal(stored, Format(spec));
        Assert.Equal(spec.Options["parent"], spec.Parents.Name);
    }

    [Fact]
    public void Allowed_name_without_a_network_is_reported()
    {
        var shop = Spec(Request(Subnet, "nat=on nat_allow=blog,blgo,wiki,192.0.2.7"));
        var networks = PolicyNetworks
            .Empty.With(Network('1'), shop with { Name = "blog" })
            .With(Network('2'), shop with { Name = "docker-222222222222" });
        var known = new PolicyInput(new(RuleSet.Empty), networks, networks.GetNames(_ => "wiki"), []);

        Assert.Equal(
            [
                "blgo, which does not exist",
                "wiki, which has that name only in Docker. Use nat_allow=docker-222222222222 until it is re-created, "
                    + "or create it again with 'name: wiki' in Compose or -o network=wiki",
            ],
            NatAllowOption.FindIneffectiveNames(shop, known).Select(text => text.Split("for network ")[1])
        );
    }

    [Fact]
    public void Pod_network_has_private_links_and_no_DNS_and_keeps_its_label_while_it_has_pods()
    {
        var labels = Texts((NatDefinition.PodNetworkLabel, "pod-network"));
        var pods = NatDefinition.WithDefaults(Spec(Request(Subnet, "nat=only") with { Labels = labels }));

        Assert.Equal((true, false), (pods.LinkType.IsPrivate, pods.HasDns));
        Assert.False(UpdateImpact.Of(pods, Replace(pods, "nat=only"), "h1").IsEmpty);
    }

    [Fact]
    public void Every_spelling_matches_every_other_and_replaces_it_without_a_change()
    {
        foreach (var (stored, typed) in Spellings.SelectMany(_ => Spellings.Append(Pods), (a, b) => (a, b)))
        {
            var (existing, request) = (Spec(Subnet, $"parent=eth0 {stored}"), Request(Subnet, $"parent=eth0 {typed}"));
            var next = Replace(existing, $"parent=eth0 {typed}");

            Assert.Empty(NetworkComparison.Compare(request, existing, "h1"));
            Assert.Empty(NetworkEquivalence.FindDifferences(request, Spec(request), existing, ("eth0", "eth0")));
            Assert.Equal(
                typed == Pods ? ["ipvlan_flag"] : [],
                SpecChange.Between(existing, next).Select(c => c.Subject)
            );
            Assert.Equal(typed != Pods, UpdateImpact.Of(existing, next, "h1").IsEmpty);
        }
    }

    [Theory]
    [InlineData("nat=only parent=eth0", "nat=on parent=eth0 mtu=1400", "mtu=1400 nat=only parent=eth0")]
    [InlineData("nat=full parent=eth0", "nat=only parent=eth0", "nat=only parent=eth0")]
    [InlineData("nat=on parent@h1=eth0", "nat=on parent@h1=eth0", "nat=on parent@h1=eth0")]
    [InlineData("nat=on parent=auto dns=on", "nat=on", "dns=on nat=on parent=auto")]
    [InlineData("nat=on parent=auto dns=off", "nat=on", "dns=on nat=on parent=auto")]
    public void Update_adds_no_default_and_never_opens_the_ports_of_older_hosts(
        string stored,
        string typed,
        string next
    ) => Assert.Equal(next, Format(Replace(Spec(Subnet, stored), typed)));

    [Fact]
    public void Internal_network_does_not_stand_in_for_one_that_is_not()
    {
        var request = Request(Subnet, "nat=on");
        var existing = Spec(request with { Internal = true });

        Assert.Equal(
            ["is internal"],
            NetworkEquivalence.FindDifferences(request, Spec(request), existing, ("eth0", "eth0"))
        );
    }

    [Fact]
    public void Docker_definition_is_recognised_after_an_update_in_either_version()
    {
        var old = Spec(Subnet, "parent=eth0 nat=only mtu=1400") with
        {
            Labels = Texts((DockerOrigin.DefinitionLabel, "27bcf1fd7836-85060b617f9c")), // Without the MTU, from 1.2.
        };
        var current = DockerOrigin.RecordUpdate(Create("nat=on"), Create("nat=on mtu=1400"));

        Assert.True(DockerOrigin.HadDefinition(old, Spec(Subnet, "parent=eth0 nat=only")));
        Assert.True(DockerOrigin.HadDefinition(old, Spec(Subnet, "parent=eth0 nat=on")));
        Assert.False(DockerOrigin.HadDefinition(old, Spec(Subnet, "parent=eth1 nat=only")));
        Assert.True(DockerOrigin.HadDefinition(current, Spec(Subnet, "nat=on")));
        Assert.True(DockerOrigin.HadOptions(current, Texts(("nat", "on"))));
        Assert.False(DockerOrigin.HadOptions(current, Texts(("nat", "on"), ("dns", "off"))));
    }

    [Theory]
    [InlineData("", "nat=on", "only")]
    [InlineData("", "nat=on parent=eth0", "on")]
    [InlineData("", $"{Pods} parent=eth0", "on")]
    [InlineData("", "nat=on parent=eth0 nat_allow=192.0.2.0/24", "only")]
    [InlineData("nat=only", "nat=on parent=eth0", "only")]
    [InlineData("nat=on", "nat=on", "on")]
    [InlineData("ipvlan_mode=l2", "nat=on", "same parent as network other")]
    [InlineData("nat=only", "link=macvlan parent=eth0", "same parent as network other")]
    [InlineData("", "nat=only ipvlan_mode=l3s", "this combination")]
    [InlineData("", "nat=only nat_allow=monitoring", "a network's name")]
    [InlineData("", "nat=only nat_allow=0.0.0.0/0", "a /0 prefix")]
    [InlineData("", "nat=only com.docker.network.host_ipv4=192.0.2.1", "host_ipv4")]
    public void Older_host_gets_a_spelling_that_it_can_use_or_causes_a_refusal(
        string other,
        string options,
        string expected
    )
    {
        var view =
            other.Length == 0
                ? HostView.Empty
                : HostView.Empty.WithAttaching(
                    Network('2'),
                    Spec("10.8.0.0/24", $"parent=eth0 {other}", name: "other"),
                    Eth0
                );
        var rules = new OlderHostRules("host h2 runs version 1.2", view);

        var spec = rules.Adapt(Network('1'), Create(options), Eth0, Request(Subnet, options));

        Assert.Equal(spec.Options.GetValueOrDefault("nat") == "on", rules.GetWarning(spec) is not null);
        if (expected is "on" or "only")
            Assert.Equal((expected, null), (spec.Options["nat"], rules.Check(Network('1'), spec, Eth0)));
        else
            Refused(RefusalCodes.OptionInvalid, rules.Check(Network('1'), spec, Eth0), "h2 runs version 1.2", expected);
    }

    [Theory]
    [InlineData("nat=full", true, false)]
    [InlineData("nat=on", true, true)]
    [InlineData("nat=on", false, false)]
    public void Older_host_changes_to_nat_only_under_containers_only_in_L3_mode(
        string before,
        bool hasEndpoints,
        bool isRefused
    )
    {
        var current = Create(before);
        var next = Replace(current, "nat=only");

        var refusal = new OlderHostRules("", HostView.Empty).CheckUpdate(Network('1'), current, next, hasEndpoints);

        Assert.Equal(isRefused, refusal is not null);
        Assert.Equal("only", Assert.Single(OlderHostRules.GetSpellingChanges(current, next)).After);
    }

    private static NetworkSpec Create(string options) => NatDefinition.WithDefaults(Spec(Subnet, options));

    private static NetworkSpec Replace(NetworkSpec current, string options) =>
        NetworkEditor.Apply(current, NetworkChange.ReplaceWith(Request(Subnet, options))).Spec!;

    private static string Format(NetworkSpec spec) =>
        string.Join(' ', spec.Options.Select(o => $"{o.Key}={o.Value}").Order(StringComparer.Ordinal));
}
