using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests the policy commands and the order of filters and links, on a node with a fake kernel.</summary>
public sealed partial class PolicyNodeTests : IAsyncLifetime
{
    private readonly string _file = Path.GetTempFileName();
    private HttpNode _api = null!;

    private TestNode Node => _api.Node;

    private FakeFilterTables Filters => _api.Host.Filters;

    public async Task InitializeAsync() => _api = await HttpNode.Start();

    public async Task DisposeAsync()
    {
        File.Delete(_file);
        await _api.DisposeAsync();
    }

    [Fact]
    public async Task Rules_are_added_listed_and_removed_and_survive_a_restart()
    {
        Assert.Equal(
            new(
                0,
                "allowed any shop/web 443/tcp\nallowed any shop/web 53/udp\n",
                "ipvlanctl: note: network shop does not exist yet\n"
            ),
            await Run("policy allow any shop/web 443 53/udp")
        );
        await Create("shop", "closed");
        Assert.Equal(new(0, "the rules are unchanged\n", ""), await Run("policy allow any shop/Web 443"));
        await Run("policy allow shop/router --as 10.9.0.0/16");
        await _api.Restart();
        await Node.WaitUntilConsistent();

        Assert.Matches(
            @"any +shop/web +443/tcp.*\n.*53/udp.*\nshop/router +--as 10.9.0.0/16",
            (await Run("policy ls")).Out
        );
        Assert.Matches(
            @"does not exist. There are rules for 443/tcp, 53/udp.*\[rule-unknown\]",
            (await Run("policy rm any shop/web 80")).Error
        );
        Assert.Matches(@"port '80/xtp'.*\[rule-invalid\]", (await Run("policy allow any shop 22 80/xtp")).Error);
        Assert.Equal(
            "removed any shop/web 443/tcp\nremoved any shop/web 53/udp\n",
            (await Run("policy rm any shop/web")).Out
        );
        Assert.Equal(["shop/router 10.9.0.0/16 source"], (await Node.Catalogue()).Policy.Rules);
    }

    [Theory]
    [InlineData("allow shop/wbe shop 80", "no container matches shop/wbe")]
    [InlineData("allow shop www.example.org 443", "cannot select a DNS name")]
    [InlineData("allow web db 80", "use NETWORK/web")]
    [InlineData("allow shop/web 80", "'80' looks like a port")]
    [InlineData("allow shop/web 80 443", "'80' looks like a port")]
    [InlineData("allow shop/web 53/udp", "'53/udp' looks like a port")]
    [InlineData("allow shop/web icmp", "'icmp' looks like a port")]
    [InlineData("allow 0.0.0.0/0 0.0.0.0/0", "allows every connection")]
    [InlineData("allow any any", "allows every connection")]
    [InlineData("allow shop/web vrrp", "To select the protocol, add a destination")]
    [InlineData("allow shop/web 80,443", "'80,443' looks like a port")]
    [InlineData("allow shop/web shop/db tcp 5432", "Write '5432/tcp'")]
    [InlineData("allow 192.0.2.9 any 80", "'any' includes the containers of every closed network")]
    [InlineData("allow bank any 80", "'any' does not open shop")]
    [InlineData("allow 10.0.0.1 shop 80", "also admits the clients that it masquerades")]
    [InlineData("allow shop internet 80", "use any@internet")]
    [InlineData("allow any@outside any@internet", "neither end")]
    [InlineData("rm shop shop/db", "there is no rule from shop to shop/db")]
    public async Task Probable_mistakes_are_explained(string command, string note)
    {
        await Create("shop", "closed");

        Assert.Contains(note, (await Run($"policy {command}")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task File_is_applied_as_a_whole_or_not_at_all()
    {
        const string Rules = "allow:\n  - {from: any, to: shop/web, ports: [443]}\n";
        await Run("policy allow any any");

        var invalid = await Apply(
            "policy apply",
            Rules + "  - {from: shop/web, to: shop/db, ports: []}\n  - {from: shop}\n"
        );

        Assert.Matches(@":3: ports is empty.*\n.*:4: invalid rule: to ''", invalid.Error);
        Assert.Equal(
            "would allow any shop/web 443/tcp\nwould remove any any all\n",
            (await Apply("policy apply --prune --dry-run", "complete: true\n" + Rules)).Out
        );
        Assert.Equal(1, (await Apply("apply", Rules + "networks: {shop: {driver_opts: {policy: shut}}}")).Code);
        Assert.Equal(["any any all"], (await Node.Catalogue()).Policy.Rules);
        Assert.Equal(0, (await Apply("apply", Rules + "networks: {shop: {driver_opts: {policy: closed}}}")).Code);
        Assert.Equal(["any any all", "any shop/web 443/tcp"], (await Node.Catalogue()).Policy.Rules);
        await Apply("policy apply --prune", "{complete: true, allow: []}");
        Assert.Empty((await Node.Catalogue()).Policy.Rules);
    }

    [Fact]
    public async Task Filters_precede_the_link_and_end_with_it()
    {
        await Create("shop", "closed");
        var wasFiltered = new List<bool>();
        Node.KernelGate.BeforeApply = ops =>
            wasFiltered.AddRange(
                ops.OfType<PlugSlave>()
                    .Select(o => Filters.Containers.ContainsKey(o.Slave.Endpoint) && Filters.Host.Endpoints.Count > 0)
            );

        var web = await Node.Join("shop", _api.Host.Container("web"));
        await Run("policy allow any shop/web 443");

        Assert.NotEmpty(wasFiltered);
        Assert.DoesNotContain(false, wasFiltered);
        var filter = Filters.Containers[web.Endpoint];
        Assert.Equal(FilterVerdict.Allow, filter.Inbound(I("192.0.2.1"), 443));
        Assert.Equal(FilterVerdict.Deny, filter.Inbound(I("192.0.2.1"), 22));
        Assert.Equal(FilterVerdict.Allow, filter.Inbound(I("10.0.0.1"), 22));
        await Run("endpoint leave web");
        Assert.Empty(Filters.Containers);
    }

    [Fact]
    public async Task Join_gets_its_filters_before_a_slow_change_has_reached_all_containers()
    {
        await Create("shop", "closed");
        foreach (var number in Enumerable.Range(0, 40))
            await Node.Join("shop", _api.Host.Container($"c{number}"));
        using var joined = new ManualResetEventSlim();
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Filters.OnApply = _ =>
        {
            started.TrySetResult();
            joined.Wait(TimeSpan.FromMilliseconds(200));
        };

        var change = Run("policy allow any shop 443");
        await started.Task;
        var web = await Node.Join("shop", _api.Host.Container("web"));
        var verdicts = GetVerdicts();
        joined.Set();

        Assert.Equal(FilterVerdict.Allow, verdicts[web.Endpoint]);
        Assert.Contains(FilterVerdict.Deny, verdicts.Values);
        Assert.Equal(0, (await change).Code);
        Assert.DoesNotContain(FilterVerdict.Deny, GetVerdicts().Values);

        Dictionary<Domain.Addressing.EndpointId, FilterVerdict> GetVerdicts() =>
            Filters.Containers.ToDictionary(c => c.Key, c => c.Value.Inbound(I("192.0.2.1"), 443));
    }

    [Fact]
    public async Task No_link_is_created_while_filters_cannot_be_written()
    {
        await Create("shop", "closed");
        var web = await Node.Join("shop", _api.Host.Container("web"));
        Filters.Fault = new(FaultClass.Unsupported, 0, "no nftables");

        var refusal = await Node.AssertRefused(TestNode.BuildJoin("shop", _api.Host.Container("db")));
        Assert.Contains(
            "failed to apply it: no nftables",
            (await Run("policy allow any shop")).Error,
            StringComparison.Ordinal
        );
        _api.Host.Kernel.Apply([new UnplugSlave(web.Network, web.Endpoint, web.Sandbox!)]);
        await Node.Reconcile();

        Refused(RefusalCodes.KernelLacks, refusal, "no nftables");
        Assert.All(_api.Host.Kernel.Observe(_api.Host.Sandboxes).Sandboxes, s => Assert.Empty(s.Slaves));
        Assert.Contains(NodeHealth.Evaluate(Node.Context.ReadModels), c => c.Code == HealthCodes.PolicyUnenforced);
        Filters.Fault = null;
        await Eventually.NoProblems(() =>
            NodeHealth
                .Evaluate(Node.Context.ReadModels)
                .Where(c => c.Code == HealthCodes.PolicyUnenforced)
                .Select(c => c.Text)
        );
    }

    [Fact]
    public async Task Open_networks_get_filters_only_while_they_share_a_parent_with_a_closed_one()
    {
        _api.Host.Kernel.AddLink("eth1");
        await Create("shop", "open");
        await Node.Create("sibling", "10.2.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"));
        await Node.Create("apart", "10.3.0.0/24", ("parent", "eth1"));
        var (web, sibling) = (
            await Node.Join("shop", _api.Host.Container("a")),
            await Node.Join("sibling", _api.Host.Container("b"))
        );
        await Node.Join("apart", _api.Host.Container("c"));
        Assert.Empty(Filters.Containers);

        await Run("network update -o policy=closed shop");
        Assert.Equal(new[] { web.Endpoint, sibling.Endpoint }.Order(), Filters.Containers.Keys.Order());
        await Run("network update -o policy=open shop");

        Assert.Empty(Filters.Containers);
        Assert.Empty(Filters.Host.Endpoints);
    }

    [Fact]
    public async Task Open_NAT_network_gets_filters_only_if_a_rule_selects_some_of_its_addresses()
    {
        await Node.Create("shop", "10.1.0.0/24", ("parent", "eth0"), ("nat", "on"), ("policy", "closed"));
        await Node.Create("blog", "10.2.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await Node.Create("lan", "10.3.0.0/24", ("parent", "eth0"));
        var blog = await Node.Join("blog", _api.Host.Container("a"));
        var lan = await Node.Join("lan", _api.Host.Container("b"));
        await Run("policy allow 10.2.0.0/24 shop 80");
        Assert.Equal([lan.Endpoint], Filters.Containers.Keys);

        await Run("policy allow 10.2.0.9 shop 81");

        Assert.Contains(blog.Endpoint, Filters.Containers.Keys);
    }

    [Fact]
    public async Task Docker_container_that_starts_late_gets_its_filters_before_its_link()
    {
        var (clock, id) = (new SkewedClock(), Domain.Addressing.EndpointId.From(Guid.NewGuid()));
        _api.Host.Clock = clock;
        await _api.Restart();
        await Create("shop", "closed");
        await Node.AssertSuccess<EndpointReply>(new CreateEndpointCommand("shop", id, "10.1.0.9", null));
        await Node.AssertSuccess<HandOverReply>(new HandOverEndpointCommand(id, "/run/netns/late"));

        clock.Skew = TimeSpan.FromMinutes(1);
        await Run("policy allow any shop 80"); // runs the periodic check, so that the next one is 30 s away
        await Eventually.True(IsUnenforced, "the missing namespace is reported");
        _api.Host.Container("late");

        await Eventually.True(() => Filters.Containers.ContainsKey(id), "the namespace has its filters", seconds: 10);
        await Eventually.True(() => !IsUnenforced(), "the error ends");

        bool IsUnenforced() =>
            Node.Context.ReadModels.Reported.Get("policy").Any(c => c.Code == HealthCodes.PolicyUnenforced);
    }

    [Fact]
    public async Task Host_without_nftables_is_healthy_while_no_network_needs_filters()
    {
        await Run("policy allow any shop 80");
        Filters.Fault = new(FaultClass.Unsupported, 0, "no nftables");

        await _api.Restart();
        await Node.WaitUntilConsistent();

        Assert.Equal(0, (await Run("policy allow --require-all any shop 81")).Code);
        Assert.Empty(Node.Context.ReadModels.Reported.Get("policy"));
    }

    [Fact]
    public async Task Closed_network_is_degraded_before_any_join_if_the_kernel_lacks_nftables()
    {
        const string Reason = "no nftables. Install it.";
        Filters.Fault = new(FaultClass.Unsupported, 0, "no nftables") { SuggestedFix = "Install it." };
        var open = await Node.Create("open", "10.2.0.0/24");

        var created = await Run("network create --subnet 10.1.0.0/24 -o parent=eth0 -o policy=closed shop");

        var (models, shop) = (Node.Context.ReadModels, Node.Context.ReadModels.FindNetworksByName("shop").Single());
        Assert.Contains(
            $"no container can join the network on host h1. {Reason}",
            created.Error,
            StringComparison.Ordinal
        );
        Assert.Equal(("degraded", Reason), StateItems.GetNetworkState(shop, models));
        Assert.Equal(("ready", ""), StateItems.GetNetworkState(open, models));
        Assert.Contains(NodeHealth.Evaluate(models), c => c.Code == HealthCodes.PolicyUnenforced);

        await Run("network update -o policy=open shop");
        await Eventually.True(
            () => StateItems.GetNetworkState(shop, models).State == "ready" && models.Reported.Get("policy").IsEmpty,
            "the open network is ready"
        );
    }

    [Fact]
    public async Task Caller_that_is_restricted_to_some_networks_cannot_change_rules()
    {
        var command = new ChangePolicyCommand([new("mine", "any", [])], []);

        Refused(
            RefusalCodes.Forbidden,
            command.Authorize(new Principal("ci") { Networks = ["mine"] }, Node.Context.ReadModels)
        );
        Assert.Null(command.Authorize(new Principal("ci") { Role = CallerRole.Client }, Node.Context.ReadModels));
        var many = Enumerable.Range(1, RuleSet.MaxRules + 1).Select(port => $"{port}");
        Refused(
            RefusalCodes.RuleInvalid,
            await Node.AssertRefused(command with { Allow = [new("any", "any", [.. many])] }),
            "5000"
        );
    }

    private Task<Domain.Addressing.NetworkId> Create(string name, string policy) =>
        Node.Create(name, "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"), ("policy", policy));

    private Task<CtlRunResult> Run(string line) => Tool.Run(line, _api.Socket);

    private async Task<CtlRunResult> Apply(string command, string text)
    {
        await File.WriteAllTextAsync(_file, text);
        return await Run($"{command} -f {_file}");
    }

    private sealed class SkewedClock : TimeProvider
    {
        public TimeSpan Skew { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Skew.TotalSeconds * TimestampFrequency);
    }
}
