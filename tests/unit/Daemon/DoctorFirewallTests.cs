using IpvlanActors.Daemon.Health;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the firewall check of <c>doctor</c> with statements in the format of nft 1.0.6.</summary>
public sealed class DoctorFirewallTests : DoctorTestBase
{
    private const string Nat = "nat=on";
    private const string Accept = "{'accept':null}";
    private const string Drop = "{'drop':null}";
    private const string Jump = "{'jump':{'target':'other'}}";
    private const string Ssh =
        "{'match':{'op':'==','left':{'payload':{'protocol':'tcp','field':'dport'}},'right':22}},";
    private const string To = "{'match':{'op':'==','left':{'payload':{'protocol':'ip','field':'daddr'}},'right':";
    private const string Source = "{'match':{'op':'==','left':{'payload':{'protocol':'ip','field':'saddr'}},'right':";
    private const string NotTo = "{'match':{'op':'!=','left':{'payload':{'protocol':'ip','field':'daddr'}},'right':";
    private const string Subnet = "{'prefix':{'addr':'10.1.0.0','len':16}}}},";
    private const string From = "{'match':{'op':'==','left':{'meta':{'key':'iifname'}},'right':";
    private const string Out = "{'match':{'op':'==','left':{'meta':{'key':'oifname'}},'right':";
    private const string Gateways = "'ipvnat-*'}},";
    private const string Conntrack = "{'xt':{'type':'match','name':'conntrack'}},";
    private const string Status = "{'match':{'op':'in','left':{'ct':{'key':'status'}},'right':";
    private const string State = "{'match':{'op':'in','left':{'ct':{'key':'state'}},'right':";

    [Theory]
    [InlineData("", true)]
    [InlineData("{'counter':{'packets':0}}," + Accept, false)]
    [InlineData(Ssh + Accept, true)]
    [InlineData(State + "['established','related']}}," + Accept, true)]
    [InlineData(State + "'new'}}," + Accept, false)]
    [InlineData(Status + "'dnat'}}," + Accept, true)]
    [InlineData(Conntrack + Accept, true)]
    [InlineData(From + "'lo'}}," + Accept, true)]
    [InlineData(From + "'eth*'}}," + Accept, false)]
    [InlineData(From + "{'set':['eth0','eth1']}}}," + Accept, false)]
    [InlineData(To + Subnet + Accept, false)]
    [InlineData(Ssh + To + Subnet + Accept, false)]
    [InlineData(To + "'10.1.0.5'}}," + Accept, false)]
    [InlineData(To + "'10.2.0.5'}}," + Accept, true)]
    [InlineData(To + "'@containers'}}," + Accept, false)]
    [InlineData(NotTo + Subnet + Accept, true)]
    [InlineData(NotTo + "'10.0.0.1'}}," + Accept, false)]
    [InlineData("{'match':{'op':'==','left':{'meta':{'key':'nfproto'}},'right':'ipv6'}}," + Accept, true)]
    public void Drop_policy_applies_unless_a_rule_accepts_the_subnet(string rule, bool drops) =>
        Assert.Equal(drops, Drops(Ruleset("drop", ("input", rule))));

    [Theory]
    [InlineData("", false)]
    [InlineData(Drop, true)]
    [InlineData("{'log':null},{'reject':{'type':'icmpx','expr':'admin-prohibited'}}", true)]
    [InlineData("{'xt':{'type':'match','name':'comment'}},{'xt':{'type':'target','name':'REJECT'}}", true)]
    [InlineData(Ssh + Drop, false)]
    [InlineData("{'limit':{'rate':5,'inv':true}}," + Drop, false)]
    [InlineData(State + "'invalid'}}," + Drop, false)]
    [InlineData(To + Subnet + Drop, true)]
    [InlineData(To + "'10.1.0.5'}}," + Drop, false)]
    [InlineData("{'vmap':{'key':{'ct':{'key':'state'}},'data':{'set':[['invalid'," + Drop + "]]}}}", false)]
    [InlineData("{'vmap':{'key':{'meta':{'key':'iifname'}},'data':{'set':[['eth0'," + Drop + "]]}}}", true)]
    public void Rule_drops_only_if_it_covers_every_new_connection(string rule, bool drops) =>
        Assert.Equal(drops, Drops(Ruleset("accept", ("input", rule))));

    [Theory]
    [InlineData(Jump, Accept, false)]
    [InlineData(Jump, "{'return':null}", true)]
    [InlineData(Ssh + Jump, Accept, true)]
    [InlineData("{'goto':{'target':'other'}}", "", false)]
    public void Jump_continues_in_the_calling_chain_and_goto_does_not(string call, string called, bool drops) =>
        Assert.Equal(drops, Drops(Ruleset("accept", ("input", call), ("input", Drop), ("other", called))));

    [Theory]
    [InlineData("'hook':'input'", "'hook':'prerouting'", true)]
    [InlineData("'hook':'input'", "'hook':'forward'", false)]
    [InlineData("'inet'", "'ip6'", false)]
    [InlineData("'inet'", "'bridge'", false)]
    [InlineData("'flags':[]", "'flags':['dormant']", false)]
    public void Only_active_chains_on_the_path_count(string text, string replacement, bool drops) =>
        Assert.Equal(drops, Drops(Ruleset("drop").Replace(text, replacement, StringComparison.Ordinal)));

    [Fact]
    public async Task Warning_has_the_command_that_accepts_each_subnet()
    {
        var findings = await Check(Ruleset("drop"));
        Assert.Collection(
            findings,
            f => AssertFinding([f], "warning", "nft insert rule inet filter input ip daddr 10.1.0.0/16 accept"),
            f => AssertFinding([f], "warning", "ip6 daddr 2001:db8::/64 accept")
        );

        var iptables = Ruleset("drop")
            .Replace("'inet'", "'ip6'", StringComparison.Ordinal)
            .Replace("'name':'input'", "'name':'INPUT'", StringComparison.Ordinal);
        AssertFinding(await Check(iptables), "warning", "ip6tables -t filter -I INPUT -d 2001:db8::/64");
        AssertFinding(await Check(Ruleset("accept")), "ok", "no nftables chain drops");
    }

    [Theory]
    [InlineData("", "", "outbound connections, replies to outbound connections, connections between hosts")]
    [InlineData(From + Gateways + Accept, "", "replies to outbound connections, connections between hosts")]
    [InlineData(From + Gateways + Accept, State + "'established'}}," + Accept, "connections between hosts")]
    [InlineData(Source + Subnet + Accept, Conntrack + Accept, null)]
    [InlineData(Out + Gateways + Conntrack + Accept, "", "outbound connections, connections between hosts")]
    [InlineData(From + Gateways + Accept, Out + Gateways + Accept, null)]
    [InlineData(From + Gateways + Ssh + Accept, Out + Gateways + Accept, null)]
    public async Task Forward_chain_must_accept_each_kind_of_NAT_traffic(string first, string second, string? dropped)
    {
        var ruleset = Forward(Ruleset("drop", ("input", first), ("input", second)), "ip");

        var findings = await FindForwardDrops(ruleset);

        Assert.Equal(dropped, findings.SingleOrDefault()?.Text.Split("by default: ")[1]);
    }

    [Theory]
    [InlineData(
        "",
        "'nft add rule inet filter input iifname \\\"ipvnat-*\\\" accept' and 'nft add rule inet filter input oif"
    )]
    [InlineData(Drop, "'nft insert rule inet filter input index 1 iifname")]
    public async Task Advice_for_a_forward_chain_keeps_earlier_bans_in_force(string last, string advice)
    {
        var ruleset = Forward(Ruleset("drop", ("input", Ssh + Drop), ("input", last)), "inet");
        AssertFinding(await FindForwardDrops(ruleset), "warning", advice);
    }

    [Theory]
    [InlineData("", "", null)]
    [InlineData("", "{'counter':null},{'xt':{'type':'target','name':'REJECT'}}", null)]
    [InlineData("", From + "'eth0'}}," + Drop, "-I FORWARD 2 -o ipvnat-+ -m comment --comment containers -j ACCEPT")]
    [InlineData(Drop, "", "'iptables -t filter -I DOCKER-USER -o ipvnat-+ -j RETURN'")]
    public void Default_of_the_FORWARD_chain_is_left_to_the_daemon(string user, string last, string? advice)
    {
        var json = Forward(
                Ruleset("drop", ("input", JumpTo("DOCKER-USER")), ("input", last), ("DOCKER-USER", user)),
                "ip"
            )
            .Replace("'input'", "'FORWARD'", StringComparison.Ordinal)
            .Replace('\'', '"');
        var flow = new FirewallFlow(P("10.1.0.0/16"), Traffic.Published, "eth0", "ipvnat-1");
        var ruleset = FirewallRuleset.Parse(json, hasIptables: true);

        var drops = ruleset.FindDroppingChains(flow).ToList();

        Assert.NotEmpty(FirewallRuleset.Parse(json, hasIptables: false).FindDroppingChains(flow));
        Assert.Equal(advice is null, drops.Count == 0);
        if (advice is not null)
            Assert.Contains(advice, FirewallAdvice.AcceptGateways(ruleset, drops), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forward_chain_of_firewalld_is_reported_only_by_doctor()
    {
        var ruleset = Forward(Ruleset("drop"), "inet").Replace("'filter'", "'firewalld'", StringComparison.Ordinal);

        Assert.Empty(await FindForwardDrops(ruleset));
        AssertFinding(await Check(ruleset, Nat), "warning", "ipvnat-* in firewalld");
    }

    [Fact]
    public async Task Input_chain_that_keeps_NAT_containers_from_the_host_is_named_without_a_warning()
    {
        var findings = await Check(Ruleset("drop"), Nat);

        AssertFinding([Assert.Single(findings)], "ok", "chain inet filter input keeps", "tcp dport PORT accept'");
    }

    [Theory]
    [InlineData("'owner'")]
    [InlineData("['owner','persist']")]
    [InlineData("'Lester Gooch #5'")]
    public async Task Advice_for_an_owned_table_has_no_command(string flags)
    {
        var findings = await Check(Ruleset("drop").Replace("'flags':[]", $"'flags':{flags}", StringComparison.Ordinal));
        AssertFinding([findings[0]], "warning", "the program that owns table inet filter");
        Assert.DoesNotContain("nft", findings[0].Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "filter_IN_work",
        "--permanent --zone=work --add-rich-rule=\"rule family=ipv4 destination address=10.1"
    )]
    [InlineData("filter_IN_policy_x", "'firewall-cmd --permanent --add-rich-rule=")]
    public async Task Advice_for_firewalld_names_the_zone_that_the_connection_enters(string chain, string text)
    {
        var ruleset = Ruleset(
            "drop",
            ("input", From + "'eth1'}}," + JumpTo("filter_IN_dmz")),
            ("input", JumpTo(chain))
        );
        var findings = await Check(ruleset.Replace("'filter'", "'firewalld'", StringComparison.Ordinal));
        AssertFinding([findings[0]], "warning", text);
    }

    [Theory]
    [InlineData(Drop, "'-I ufw-not-local -d 10.1.0.0/16 -j RETURN' before")]
    [InlineData("{'return':null}", "them, run 'ufw allow to 10.1.0.0/16'.")]
    [InlineData(null, "run 'nft insert rule")]
    public async Task Advice_for_ufw_exempts_the_subnet_from_its_check_for_local_addresses(
        string? notLocal,
        string text
    )
    {
        (string, string)[] enabled = notLocal is null
            ? []
            :
            [
                ("ufw-before-input", JumpTo("ufw-not-local")),
                ("ufw-not-local", notLocal),
                ("input", JumpTo("ufw-after-input")),
            ];
        var findings = await Check(Ruleset("drop", [("input", JumpTo("ufw-before-input")), .. enabled]));
        AssertFinding([findings[0]], "warning", text);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("{'nftables': [")]
    public async Task Unreadable_ruleset_is_reported_as_not_checked(string? output) =>
        AssertFinding(await Check(output), "ok", "not checked");

    [Fact]
    public async Task Ruleset_is_not_read_without_an_L3S_or_NAT_network() =>
        Assert.Empty(await FirewallChecks.Run(Scene.View, () => throw new InvalidOperationException()));

    private Task<IReadOnlyList<HealthCondition>> Check(string? ruleset, string option = "ipvlan_mode=l3s") =>
        FirewallChecks.Run(
            new RouteScene($"parent=eth0 {option}").View,
            () => Task.FromResult(ruleset?.Replace('\'', '"')),
            Machine
        );

    private Task<IReadOnlyList<HealthCondition>> FindForwardDrops(string ruleset) =>
        FirewallChecks.FindForwardDrops(
            new RouteScene($"parent=eth0 {Nat}").View,
            hasPeers: true,
            () => Task.FromResult<string?>(ruleset.Replace('\'', '"')),
            Machine
        );

    private static string Forward(string ruleset, string family) =>
        ruleset
            .Replace("'hook':'input'", "'hook':'forward'", StringComparison.Ordinal)
            .Replace("'inet'", $"'{family}'", StringComparison.Ordinal);

    private static string JumpTo(string chain) => "{'jump':{'target':'" + chain + "'}}";

    private static bool Drops(string ruleset) =>
        FirewallRuleset
            .Parse(ruleset.Replace('\'', '"'))
            .FindDroppingChains(new(P("10.1.0.0/16"), Traffic.Routed, "eth0"))
            .Any();

    private static string Ruleset(string policy, params (string Chain, string Statements)[] rules)
    {
        const string Table = "'family':'inet','table':'filter'";
        string[] items =
        [
            "{'table':{'family':'inet','name':'filter','flags':[]}}",
            "{'set':{" + Table + ",'name':'containers','elem':[{'elem':{'val':{'range':['10.0.0.0','10.3.0.0']}}}]}}",
            "{'chain':{" + Table + ",'name':'input','hook':'input','policy':'" + policy + "'}}",
            .. rules.Select(r => "{'rule':{" + Table + ",'chain':'" + r.Chain + "','expr':[" + r.Statements + "]}}"),
        ];
        return "{'nftables':[" + string.Join(',', items) + "]}";
    }
}
