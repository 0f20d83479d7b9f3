using System.Net;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests <c>apply</c> and <c>network export</c> against a node with a fake kernel.</summary>
public sealed class ApplyTests : IAsyncLifetime
{
    private const string Named = "name: shop\n";
    private const string Web = """
        networks:
          web:
            driver_opts: {parent: eth0}
            ipam:
              config:
                - subnet: 10.1.0.0/24

        """;

    private readonly string _file = Path.GetTempFileName();
    private HttpNode _api = null!;

    private TestNode Node => _api.Node;

    private string[] Names => [.. Node.View.Networks.Values.Select(n => n.Spec!.Name).Order()];

    public async Task InitializeAsync() => _api = await HttpNode.Start();

    public async Task DisposeAsync()
    {
        File.Delete(_file);
        await _api.DisposeAsync();
    }

    [Fact]
    public async Task Dry_run_prints_the_diff_that_apply_then_carries_out()
    {
        await Apply(Named + Web + "  old:\n");
        await Node.Join("web", _api.Host.Container("c1"));
        var next = Named + Web + "        - subnet: 10.2.0.0/24\n    labels: [tier=1]\n  new: {enable_ipv6: true}\n";
        const string Diff = """
            - network old
            ~ network web
                + subnet: 10.2.0.0/24 gateway 10.2.0.1
                + label tier: 1
            + network new
                + subnet: IPv4 from a default pool
                + subnet: IPv6 from a default pool
                + label ipvland.project: shop

            """;

        var before = await Export();
        Assert.Equal(
            new(0, Diff + "Dry run: 1 to create, 1 to update, 1 to remove, 0 unchanged.\n", ""),
            await Apply(next, "--prune --dry-run")
        );
        Assert.Equal(before, await Export());
        Assert.Equal(
            new(0, Diff + "1 created, 1 updated, 1 removed, 0 unchanged.\n", ""),
            await Apply(next, "--prune")
        );
        Assert.Equal(["new", "web"], Names);
        Assert.Equal("0 created, 0 updated, 0 removed, 2 unchanged.\n", (await Apply(next, "--prune")).Out);
    }

    [Fact]
    public async Task Apply_keeps_the_labels_of_container_runtimes_and_export_omits_the_users()
    {
        await Run(
            "network create web --subnet 10.1.0.0/24 -o parent=eth0 --label old=1 --label ipvland.cni=ipvland "
                + "--label ipvland.user.docker-1=h2 --label ipvland.released-by=h1"
        );

        Assert.Equal(0, (await Apply(Web)).Code);

        Assert.Equal(
            ["ipvland.cni", "ipvland.docker.definition", "ipvland.released-by", "ipvland.user.docker-1"],
            Assert.Single(Node.View.Networks).Value.Spec!.Labels.Keys
        );
        var exported = await Export();
        Assert.Contains("ipvland.cni", exported, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"ipvland\.(user|released)", exported);
    }

    [Fact]
    public async Task Export_changes_nothing_when_applied_and_re_creates_removed_networks()
    {
        string[] networks =
        [
            "a --subnet 10.1.0.0/24 --gateway 10.1.0.254 --ip-range 10.1.0.128/25 --aux-address nas=10.1.0.130 "
                + "--subnet fd00:1::/64 --gateway fe80::1 -o parent=eth0.10 -o mtu=1400 --label 'note=$HOME #1'",
            "b --internal --ipv6",
            "c --ipv4=false --subnet fd00:2::/64 -o gateway=none -o parent=eth0 -o ipvlan_mode=l3",
            "d --subnet 10.4.0.0/29 --subnet 10.5.0.0/29 --gateway 192.0.2.1 -o gateway=onlink -o parent=eth0.40",
        ];
        foreach (var network in networks)
            Assert.Equal("", (await Run($"network create {network}")).Error);
        var exported = await Export();

        Assert.Equal(new(0, "0 created, 0 updated, 0 removed, 4 unchanged.\n", ""), await Apply(exported));
        var original = GetSettings();
        await Run("network rm a b c d");
        await Node.WaitUntilConsistent();
        Assert.EndsWith(
            "4 created, 0 updated, 0 removed, 0 unchanged.\n",
            (await Apply(exported)).Out,
            StringComparison.Ordinal
        );
        Assert.Equal(original, GetSettings());

        string[] GetSettings() =>
            [
                .. Node
                    .View.Networks.Values.Select(n => n.Spec!.ToRequest())
                    .OrderBy(r => r.Name)
                    .Select(r =>
                        string.Join<object>(
                            ' ',
                            [
                                (r.Name, r.Internal),
                                .. r.Subnets.Concat(r.Gateways).Concat(r.Ranges),
                                .. r.AuxAddresses.Concat(r.Options).Concat(r.Labels.Remove("ipvland.project")),
                            ]
                        )
                    ),
            ];
    }

    [Fact]
    public async Task Export_prints_nothing_if_a_network_is_unknown()
    {
        await Apply(Web + "  other:\n");
        Assert.DoesNotContain("other", (await Run("network export web")).Out, StringComparison.Ordinal);
        var result = await Run("network export web typo");
        Assert.Equal((1, ""), (result.Code, result.Out));
    }

    [Fact]
    public async Task All_errors_are_reported_with_their_lines_and_nothing_is_changed()
    {
        await Apply(Web);
        var before = await Export();
        var result = await Apply(
            """
            networks:
              valid:
                driver_opts: {parent: eth0.5}
                ipam: {config: [{subnet: 10.5.0.0/24}]}
              overlapping:
                ipam:
                  config:
                    - subnet: 10.5.0.128/25
              typo:
                internall: true
                driver_opts:
                  mtu: 5
              values:
                driver_opts:
                  parent: eth0.6
                  ipvlan_mode: l9
                ipam:
                  config:
                    - subnet: 10.6.0.0/24
                      gateway: 10.7.0.1
              mode:
                driver_opts:
                  parent: eth0.5
                  ipvlan_mode: l3
              nic:
                driver_opts:
                  parent: eth7
              absent:
                external: true
              web:
                driver_opts: {parent: eth0}
                internal: true
            """
        );

        string[] expected =
        [
            "8 subnet-taken",
            "10 file",
            "12 option-invalid",
            "16 option-invalid",
            "20 gateway-invalid",
            "23 parent-in-use",
            "27 parent-missing",
            "28 network-unknown",
            "30 network-differs",
        ];
        var lines = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.True(
            expected.SequenceEqual(lines.Select(l => $"{l.Split(':')[2]} {l.Split('[')[^1].TrimEnd(']')}")),
            result.Error
        );
        Assert.DoesNotContain("--gateway", result.Error, StringComparison.Ordinal);
        Assert.Equal((1, "", before), (result.Code, result.Out, await Export()));
    }

    [Fact]
    public async Task Prune_removes_only_unlisted_networks_that_the_same_project_created()
    {
        await Node.Create("manual", "10.8.0.0/24");
        await Node.Create("listed_once", "10.9.0.0/24");
        await Apply("name: other\nnetworks: {theirs: }");
        await Apply(Named + "networks: {a: , b: , c: , listed_once: {labels: [x]}}");
        const string Shorter = Named + "networks: {a: , b: {external: true}}";

        await Apply(Shorter);
        Assert.Contains("c", Names);
        Assert.Contains("empty list", (await Apply("networks: {}", "--prune")).Error, StringComparison.Ordinal);
        Assert.Contains("project other", (await Apply("networks: {theirs: }")).Error, StringComparison.Ordinal);
        var copied = "networks: {copy: {labels: [ipvland.project=other]}}";
        Assert.Contains("names project other", (await Apply($"name: b\n{copied}")).Error, StringComparison.Ordinal);
        Assert.Contains("keeps 3 unlisted", (await Apply(Shorter, "--prune")).Error, StringComparison.Ordinal);
        Assert.Equal(["a", "b", "listed_once", "manual", "theirs"], Names);

        await Apply(Named + "networks: {a: , b: , manual: {labels: [ipvland.project=shop]}}");
        await Apply(Shorter, "--prune");
        Assert.DoesNotContain("manual", Names);
        Assert.Equal("", (await Run("network recover manual")).Error);
    }

    [Fact]
    public async Task File_without_a_name_prunes_nothing_and_says_so()
    {
        await Apply("networks: {bank: , released: {labels: [ipvland.project=default]}}");

        var result = await Apply("networks: {wiki: }", "--prune");

        Assert.Contains("--prune removes nothing", result.Error, StringComparison.Ordinal);
        Assert.Equal(["bank", "released", "wiki"], Names);
        Assert.DoesNotContain("ipvland.project", (await Run("network export bank")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pruned_network_frees_its_subnet_and_parent_unless_it_has_endpoints()
    {
        await Apply(Named + Web);
        await Node.Join("web", _api.Host.Container("c1"));
        var renamed =
            Named
            + Web.Replace("web", "shop", StringComparison.Ordinal)
                .Replace("eth0}", "eth0, ipvlan_mode: l3}", StringComparison.Ordinal);
        Assert.Contains("has endpoints (c1 on ", (await Apply(renamed, "--prune")).Error, StringComparison.Ordinal);

        await Run("endpoint rm c1");
        Assert.Equal("", (await Apply(renamed, "--prune")).Error);
        Assert.Equal(["shop"], Names);
    }

    [Theory]
    [InlineData(
        "back: {driver: bridge, ipam: {config: [subnet: $NET]}}",
        "",
        "skipping network back: it has the",
        "lan"
    )]
    [InlineData("proxy: {external: true}", "", "skipping network proxy: it is external", "lan")]
    [InlineData("default:", "", "network default has no driver", "default lan")]
    [InlineData("default:", "--skip-driverless", "skipping network default: it has no driver", "lan")]
    [InlineData(
        """dhcp: {driver: ipvland, driver_opts: {parent: eth0, addresses: dhcp}, ipam: {driver: "null"}}""",
        "",
        "",
        "dhcp lan"
    )]
    public async Task Compose_file_is_applied_without_the_networks_of_other_drivers(
        string other,
        string flags,
        string note,
        string created
    )
    {
        var result = await Apply($"services: {{web: }}\nnetworks:\n  lan: {{driver: ipvland}}\n  {other}\n", flags);

        Assert.Contains(note, result.Error, StringComparison.Ordinal);
        Assert.Equal((0, created), (result.Code, string.Join(' ', Names)));
    }

    [Fact]
    public async Task Macvlan_driver_creates_a_macvlan_network_unless_an_option_contradicts_it()
    {
        const string Compose = "services: {web: }\nnetworks: {lan: {driver: macvlan, driver_opts: {parent: eth0}}}";
        var refused = await Apply(Compose.Replace("eth0", "eth0, link: ipvlan", StringComparison.Ordinal));
        Assert.Contains("driver macvlan conflicts with link: ipvlan", refused.Error, StringComparison.Ordinal);
        Assert.Empty(Names);

        Assert.Equal(0, (await Apply(Compose)).Code);
        Assert.Equal("macvlan", Assert.Single(Node.View.Networks.Values).Spec!.LinkType.Kind);
    }

    [Fact]
    public async Task Skipped_network_is_not_pruned()
    {
        await Apply(Named + "networks: {a: , b: }");
        await Apply(Named + "services: {web: }\nnetworks: {a: {driver: ipvlnad}, c: {driver: ipvland}}", "--prune");
        Assert.Equal(["a", "c"], Names);
    }

    [Fact]
    public async Task Compose_file_without_networks_changes_nothing()
    {
        var result = await Apply("services: {web: }");
        Assert.Equal(0, result.Code);
        Assert.Contains("defines no networks", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Default_subnet_does_not_take_a_subnet_that_a_later_network_names()
    {
        var result = await Apply("networks: {a: , b: {ipam: {config: [{subnet: 10.64.0.0/18}]}}}");
        Assert.Equal((0, ""), (result.Code, result.Error));
    }

    [Fact]
    public async Task No_step_starts_after_forty_seconds()
    {
        var clock = new OffsetClock();
        _api.Host.Clock = clock;
        await _api.Restart();
        Node.KernelGate.BeforeApply = _ => clock.MonotonicOffset = TimeSpan.FromSeconds(40);

        var result = await Apply("networks: {a: , b: }");

        Assert.Matches("(?s)1 of 2 changes were applied.*apply-incomplete.*limit of 40 s", result.Error);
        Assert.Equal(["a"], Names);
    }

    [Fact]
    public async Task Failed_step_reports_the_changes_made_and_a_second_apply_continues()
    {
        _api.Host.Kernel.AddLink("eth1");
        const string Text = "networks:\n  a:\n  b: {driver_opts: {parent: eth1}}\n  c:\n";
        Node.KernelGate.BeforeApply = _ =>
        {
            Node.KernelGate.BeforeApply = static _ => { };
            _api.Host.Kernel.RemoveLink("eth1");
        };

        var result = await Apply(Text);
        Assert.Contains(":3: network b: ", result.Error, StringComparison.Ordinal);
        Assert.Contains(
            "1 of 3 changes were applied: create a. Stopped at: create b.",
            result.Error,
            StringComparison.Ordinal
        );
        Assert.Equal(["a"], Names);

        _api.Host.Kernel.AddLink("eth1");
        Assert.EndsWith(
            "2 created, 0 updated, 0 removed, 1 unchanged.\n",
            (await Apply(Text)).Out,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Caller_needs_rights_to_every_changed_network_before_any_is_changed()
    {
        await Apply(Named + "networks: {b-old: }");
        var principal = new Principal("token a") { Role = CallerRole.Client, Networks = ["a-*"] };
        var allowed = new DesiredNetworks([new() { Name = "a-1" }]) { Project = "shop" };
        DesiredNetworks[] refused =
        [
            allowed with
            {
                Prune = true,
            },
            new([.. allowed.Definitions, new() { Name = "b-new" }]),
            new([.. allowed.Definitions, new() { Name = "b-old", Subnets = ["10.3.0.0/24"] }]) { Project = "shop" },
        ];

        foreach (var desired in refused)
            Assert.Equal(RefusalCodes.Forbidden, (await Send(desired)).Refusal?.Code);
        Assert.Equal(["b-old"], Names);
        Assert.Null((await Send(allowed with { External = ["b-old"], Prune = true })).Refusal);
        Assert.Equal(["a-1", "b-old"], Names);

        Task<Result<ApplyPlan>> Send(DesiredNetworks desired) =>
            Node.Commands.Request(
                new CommandEnvelope<ApplyPlan>(new ApplyNetworksCommand(desired), default) { Principal = principal },
                TimeSpan.FromSeconds(20)
            );
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"networks": [null]}""")]
    [InlineData("""{"networks": [{"name": "a"}], "dry_run": true}""")]
    [InlineData("""{"networks": [{"name": "a"}], "project": ""}""")]
    public async Task Invalid_HTTP_request_is_refused(string json)
    {
        using var body = new StringContent(json, System.Text.Encoding.UTF8, "application/json");
        using var response = await _api.Http.PostAsync("v1/apply", body);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Empty(Names);
    }

    [Theory]
    [InlineData(60, 0, "")]
    [InlineData(100, 1, "but the limit is 1048576 (1 MiB). Split them into several files")]
    public async Task Large_file_is_accepted_or_the_request_limit_is_named(int networks, int code, string error)
    {
        var labels = string.Concat(Enumerable.Range(0, 15).Select(n => $"  key{n}: {new string('v', 1000)}\n"));
        var definitions = string.Concat(Enumerable.Range(0, networks).Select(n => $"  net{n}: {{labels: *labels}}\n"));

        var result = await Apply($"x-labels: &labels\n{labels}networks:\n{definitions}", "--dry-run");

        Assert.Equal(code, result.Code);
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("network create --label a=TEXT web", 2_000_000, "limit is 1048576")]
    [InlineData("network inspect TEXT", 500_000, "limit is 8172")]
    [InlineData("network rm TEXT", 8161, "limit is 8172")]
    [InlineData("network rm TEXT", 8160, "maximum 4096")]
    public async Task Oversized_request_of_another_command_names_the_limit(string line, int length, string error)
    {
        var text = new string('x', length);
        string[] args = [.. line.Split(' ').Select(a => a.Replace("TEXT", text, StringComparison.Ordinal))];

        var result = await Tool.Run(args, _api.Socket, environment => environment);

        Assert.Equal(1, result.Code);
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
    }

    private async Task<CtlRunResult> Apply(string text, string flags = "")
    {
        await File.WriteAllTextAsync(_file, text);
        return await Run($"apply -f {_file} {flags}");
    }

    private async Task<string> Export() => (await Run("network export")).Out;

    private Task<CtlRunResult> Run(string line) => Tool.Run(line, _api.Socket);
}
