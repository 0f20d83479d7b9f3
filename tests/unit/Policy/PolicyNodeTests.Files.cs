using IpvlanActors.Domain.Policy;
using Xunit;

namespace IpvlanActors.Tests.Unit.Policy;

/// <summary>Tests reading and exporting rule files.</summary>
public sealed partial class PolicyNodeTests
{
    private const string ExternalShop = "networks: {shop: {external: true}}\n";

    [Fact]
    public async Task Both_commands_refuse_a_file_that_would_open_more_than_it_specifies()
    {
        const string Rule = "allow:\n- from: shop/web\n  to: shop/db\n";
        await Create("shop", "closed");
        (string Text, string Error)[] files =
        [
            (Rule + "ports: [5432]\n", ":5: unknown key 'ports' in the file. Check its indentation"),
            (Rule + "  port: 5432\n", ":5: unknown key 'port'"),
            (Rule + "  ports:\n", ":5: ports is empty"),
            (Rule + "  ports: ''\n", "port ''"),
            (Rule + "  ports: [53, udp]\n", "Write '53/udp'"),
            (Rule + "  ports: tcp 5432\n", "Write '5432/tcp'"),
            (Rule + "deny: [{from: any, to: shop}]\n", ":5: 'deny' is not supported"),
            (Rule + "x-deny: [{from: any, to: shop}]\n", ":5: 'x-deny' is not supported"),
            ("allow: [{from: [], to: shop}]\n", "from is empty"),
            ("allow: [{from: shop, to: shop, ports: 80,443}]\n", "as in 'ports: [80, 443]'"),
            (
                $"allow: [{{from: [a, b], to: [c, d], ports: [{string.Join(',', Enumerable.Range(1, 1251))}]}}]\n",
                "limit of 5000"
            ),
        ];

        foreach (var (text, error) in files)
        {
            var result = await Apply("policy apply", ExternalShop + text);

            Assert.Equal(1, result.Code);
            Assert.Contains(error, result.Error, StringComparison.Ordinal);
            Assert.Equal(result, await Apply("apply", ExternalShop + text));
        }

        Assert.Empty((await Node.Catalogue()).Policy.Rules);
    }

    [Fact]
    public async Task Keys_for_anchors_are_accepted()
    {
        const string File = """
            description: The shop
            web_ports: &web [80, 53/udp]
            allow:
              - {from: any, to: shop, ports: *web}
            """;
        await Create("shop", "closed");

        var result = await Apply("policy apply", File);

        Assert.Equal((0, 2), (result.Code, (await Node.Catalogue()).Policy.Rules.Count));
        Assert.Contains("line 2: no rules are read from the key 'web_ports'.", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("500,4500/udp", "'500/udp,4500/udp' or '500/tcp,4500/udp'")]
    [InlineData("500,4500/udp,22/tcp", "'500/udp,4500/udp,22/tcp' or '500/tcp,4500/udp,22/tcp'")]
    public async Task Port_list_in_the_style_of_ufw_is_refused_with_both_spellings(string ports, string spellings)
    {
        await Create("shop", "closed");

        var typed = await Run($"policy allow any shop {ports}");
        var applied = await Apply("policy apply", $$"""allow: [{from: any, to: shop, ports: "{{ports}}"}]""");

        Assert.All([typed, applied], result => Assert.Contains(spellings, result.Error, StringComparison.Ordinal));
        Assert.Empty((await Node.Catalogue()).Policy.Rules);
    }

    [Theory]
    [InlineData("store_shop", "", "closed")]
    [InlineData("shop", "name: shop, ", "closed")]
    [InlineData("shop", "", "open")] // Compose calls the file's network store_shop.
    public async Task Policy_apply_closes_the_network_that_its_file_closes(string name, string key, string expected)
    {
        var compose = $$"""
            name: store
            services: {web: {image: nginx, networks: [shop]} }
            networks: {shop: { {{key}}driver: ipvland, driver_opts: {parent: eth0, policy: closed} } }
            x-allow: []
            """;
        await Create(name, "open");
        await Apply("policy apply --dry-run", compose);
        Assert.Equal("open", PolicyOption.GetValue(Node.View.Networks.Values.Single().Spec));

        var result = await Apply("policy apply", compose);

        Assert.Equal(0, result.Code);
        Assert.Contains("policy=closed", result.Error, StringComparison.Ordinal);
        Assert.Equal(expected, PolicyOption.GetValue(Node.View.Networks.Values.Single().Spec));
    }

    [Fact]
    public async Task Both_commands_accept_ordinary_forms_in_a_Compose_file_and_print_the_same_notes()
    {
        const string Compose = """
            services: {web: {image: nginx, ports: ["80:80"]}}
            x-unrelated: 1
            networks: {shop: {external: true}}
            x-allow:
              - description: Anyone may browse, for $5
                from: [any, any@internet]
                to: shop
                ports: 80,443
              - {from: shop, to: [shop/db, typo], ports: 5432}
            """;
        await Create("shop", "closed");
        await Node.Create("vault", "10.2.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3s"), ("policy", "closed"));

        var result = await Apply("policy apply --dry-run", Compose);

        Assert.Equal(
            """
            would allow any shop 80/tcp
            would allow any shop 443/tcp
            would allow any@internet shop 80/tcp
            would allow any@internet shop 443/tcp
            would allow shop shop/db 5432/tcp
            would allow shop typo 5432/tcp

            """,
            result.Out
        );
        Assert.Contains("does not store a rule's description", result.Error, StringComparison.Ordinal);
        Assert.Matches("does not open vault.*\n.*matches shop/db.*\n.*network typo does not exist", result.Error);
        Assert.Equal(result.Error, (await Apply("apply --dry-run", Compose)).Error);

        // The rules are added before the file's own networks exist.
        var created = await Apply(
            "apply",
            "networks: {new: {driver_opts: {policy: closed}}}\nallow: [{from: new, to: typo}]"
        );
        Assert.Contains("network typo does not exist", created.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("network new does not exist", created.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Prune_removes_only_the_rules_that_no_other_project_lists()
    {
        await Run("policy allow shop shop 22");
        await Apply("apply", "{name: shop, networks: {shop: }, allow: [{from: shop, to: shop, ports: [1, 2, 3]}]}");
        await Apply("policy apply", "{name: blog, allow: [{from: shop, to: shop, ports: [2, 4]}]}");
        await _api.Restart();
        await Node.WaitUntilConsistent();

        var unnamed = await Apply("policy apply --prune", "allow: []");
        var shop = await Apply("policy apply --prune", "{name: shop, allow: [{from: shop, to: shop, ports: [1]}]}");
        var blog = await Apply("policy apply --prune", "{name: blog, allow: []}");

        Assert.Equal("the rules are unchanged\n", unnamed.Out);
        Assert.Contains("--prune removes nothing", unnamed.Error, StringComparison.Ordinal);
        Assert.Equal("removed shop shop 3/tcp\n", shop.Out);
        Assert.Contains("keeps 3 unlisted rules", shop.Error, StringComparison.Ordinal);
        Assert.Equal("removed shop shop 2/tcp\nremoved shop shop 4/tcp\n", blog.Out);
        Assert.Equal(["shop shop shop 1/tcp"], (await Node.Catalogue()).Policy.Claims);
    }

    [Fact]
    public async Task Exported_rules_are_read_back_unchanged_and_can_be_filtered()
    {
        string[] rules =
        [
            "shop/web shop/db 5432 53/udp vrrp proto/4",
            "shop/web shop/db tcp",
            "shop/web shop/db",
            "null 2001:db8:: 8000-8080",
            "any@internet vault/tier= icmp",
            "shop/router --as 10.9.0.0/16",
        ];
        foreach (var rule in rules)
            Assert.Equal(0, (await Run($"policy allow {rule}")).Code);

        foreach (var format in new[] { "", " --format json" })
        {
            var exported = (await Run("policy export" + format)).Out;
            Assert.Equal(new(0, "the rules are unchanged\n", ""), await Apply("policy apply --prune", exported));
        }

        Assert.Equal(
            "allow:\n  - {from: \"any@internet\", to: \"vault/tier=\", ports: [icmp]}\n",
            (await Run("policy export --filter network=vault")).Out
        );
        Assert.Equal(["5432/tcp", "all", "tcp"], await ListPorts("--filter from=shop --filter port=5432"));
        Assert.Equal(["icmp", "8000-8080/tcp"], await ListPorts("--filter to=2001:db8::/32 --filter to=vault"));
        Assert.Contains(
            "Valid keys: network",
            (await Run("policy ls --filter name=web")).Error,
            StringComparison.Ordinal
        );
        Assert.Equal(0, (await Run("policy rm shop/web shop/db tcp 5432")).Code);

        async Task<IEnumerable<string>> ListPorts(string filter) =>
            System
                .Text.Json.Nodes.JsonNode.Parse((await Run($"policy ls --format json {filter}")).Out)!
                .AsArray()
                .Select(row => (string)row!["port"]!);
    }

    [Fact]
    public async Task Largest_policy_is_applied_from_a_file_and_exported_after_a_restart()
    {
        var lines = LargePolicy.Rules.Select(r => $"  - {{from: \"{r.From}\", to: \"{r.To}\", ports: [{r.Port}]}}\n");
        var file = "allow:\n" + string.Concat(lines.Order(StringComparer.Ordinal));

        Assert.Equal(0, (await Apply("policy apply", file)).Code);
        await _api.Restart();
        await Node.WaitUntilConsistent();

        Assert.Equal(file.Split('\n').Order(), (await Run("policy export")).Out.Split('\n')[1..].Order());
        Assert.Contains("limits are 5000 and 750000", (await Run("policy allow a b")).Error, StringComparison.Ordinal);
    }
}
