extern alias ctl;
using System.Text;
using ctl::IpvlanActors.Ctl.Yaml;
using IpvlanActors.Api;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests reading and writing the YAML files of <c>apply</c> and <c>network export</c>.</summary>
public sealed class NetworkFileTests
{
    private const string Canonical = """
        networks:
          db_net:
            driver: ipvland
            driver_opts:
              host_access: "true"
              mtu: "1400"
              parent: eth0.10
            enable_ipv6: true
            ipam:
              config:
                - subnet: 192.168.1.0/24
                  gateway: 192.168.1.1
                  ip_range: 192.168.1.128/25
                  aux_addresses:
                    printer: 192.168.1.200
                - subnet: fd00:1::/64
                  gateway: fe80::1
            labels:
              empty: ""
              owner: "Zoë $$5"
              version: "1.10"

        """;

    private const string Compose = """
        ---
        # A whole Compose file.
        name: shop
        version: "3.9"
        x-options: &options
          parent: eth1
          mtu: 1400
        services:
          web:
            image: nginx:${TAG}
            ports: !reset []
        networks:
          db:
            name: db_net
            driver: ipvlan
            attachable: true
            internal: no
            x-note: ignored
            driver_opts:
              parent: eth0.10
              <<: [*options, {mtu: 9000}]
              host_access: True
            enable_ipv6: "yes"
            labels: [empty, "owner=Zoë $$5", version=1.10]
            ipam:
              driver: default
              config:
              - {subnet: 192.168.1.0/24, gateway: 192.168.1.1, ip_range: 192.168.1.128/25,
                 aux_addresses: {printer: 192.168.1.200}}
              - subnet: fd00:1::/64   # The router uses a link-local address.
                gateway: fe80::1
        ...
        """;

    [Fact]
    public void Compose_file_with_anchors_and_unquoted_values_equals_its_canonical_form()
    {
        Assert.Equal(Canonical, Rewrite(Read(Compose)));
        Assert.Equal("shop", Read(Compose).Project);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("utf-32BE")]
    public void File_with_a_byte_order_mark_is_read_with_any_line_ending(string encoding)
    {
        foreach (var ending in new[] { "\n", "\r\n", "\r" })
        {
            var bytes = Encoding.GetEncoding(encoding).GetBytes('\uFEFF' + Canonical.ReplaceLineEndings(ending));
            Assert.Equal(Canonical, Rewrite(NetworkFile.Read(bytes)));
        }
    }

    [Theory]
    [InlineData("latin1")]
    [InlineData("utf-16")]
    public void File_without_a_byte_order_mark_is_refused_unless_it_is_UTF_8(string encoding)
    {
        var bytes = Encoding.GetEncoding(encoding).GetBytes(encoding == "latin1" ? Canonical : "networks: {}");
        var error = Assert.Single(NetworkFile.Read(bytes).Errors);
        Assert.Equal("the file is not valid UTF-8 text. Save it as UTF-8.", error.Text);
    }

    [Theory]
    [InlineData("", 0, "the file is empty")]
    [InlineData("# comment\n---\n", 0, "the file is empty")]
    [InlineData("- a", 1, "the file must be a mapping")]
    [InlineData("services: {}", 1, "no 'networks:' section")]
    [InlineData("networks:\nweb:\n", 2, "unknown key 'web' in the file")]
    [InlineData("networks:\n\u00A0\u00A0web:\n", 2, "unknown key")]
    [InlineData("networks:\n  a:\n\tinternal: true\n", 3, "invalid YAML")]
    [InlineData("networks:\n  a:\n    name: \"b\n", 3, "invalid YAML")]
    [InlineData("networks:\n  a:\n    name: \"\\UFFFFFFFF\"\n", 3, "invalid YAML")]
    [InlineData("networks: {}\n---\nnetworks: {}", 3, "second YAML document")]
    [InlineData("networks: {}\ninclude: [b.yaml]", 2, "include is not supported")]
    [InlineData("networks:\n  a:\n  a:\n", 3, "'a' is already set on line 2")]
    [InlineData("networks:\n  a:\n  b: {name: a}\n", 3, "network a is already defined on line 2")]
    [InlineData("networks:\n  a: &a\n    labels: *a", 3, "alias *a is undefined")]
    [InlineData("networks:\n  a:\n    <<: text", 3, "'<<' must refer to a mapping")]
    [InlineData("networks:\n  a: !reset {}", 2, "the tag !reset is not supported")]
    [InlineData("networks:\n  a:\n    driver: bridge", 3, "driver 'bridge' is not supported")]
    [InlineData("networks:\n  a:\n    internal: maybe", 3, "'maybe' must be true or false")]
    [InlineData("networks:\n  a:\n    attachable: false", 3, "attachable")]
    [InlineData("networks:\n  a:\n    external: true\n    internal: true", 4, "cannot be set on external network a")]
    [InlineData("networks:\n  a:\n    driver_opts:\n      parent:\n", 4, "parent has no value")]
    [InlineData("networks:\n  a:\n    driver_opts:\n      parent: ${NIC}", 4, "'${NIC}' contains a variable")]
    [InlineData("networks:\n  a:\n    labels:\n    - a=$USER", 4, "'a=$USER' contains a variable")]
    [InlineData("networks:\n  a:\n    labels:\n    - a=1\n    - a=2", 5, "label 'a' is set twice")]
    [InlineData("networks:\n  a:\n    ipam:\n      options: {x: y}", 4, "IPAM option 'x'")]
    [InlineData("networks:\n  a:\n    ipam:\n      config: {subnet: 10.1.0.0/24}", 4, "config must be a list")]
    [InlineData("networks:\n  a:\n    ipam:\n      config:\n      - gateway: 10.1.0.1", 5, "has no subnet")]
    [InlineData("networks:\n  a:\n    enable_ipv6: no\n    ipam: {config: [{subnet: 'fd00::/64'}]}", 3, "conflicts")]
    [InlineData(
        "networks:\n  a:\n    ipam:\n      config:\n      - subnet: 10.1.0.0/24\n        gateway: 10.2.0.1\n"
            + "      - subnet: 10.2.0.0/24",
        6,
        "10.2.0.1 is outside 10.1.0.0/24"
    )]
    public void Error_names_its_line_and_cause(string text, int line, string cause)
    {
        var error = Read(text).Errors[0];
        Assert.Contains(cause, error.Text, StringComparison.Ordinal);
        Assert.Equal(line, error.Line);
    }

    [Fact]
    public void Size_nesting_and_alias_expansion_are_limited()
    {
        var levels = Enumerable.Range(1, 30).Select(n => $"x-{n}: &a{n} [*a{n - 1}, *a{n - 1}, *a{n - 1}]\n");
        var keys = string.Join(", ", Enumerable.Range(0, 10_000).Select(n => $"k{n}: v"));
        var merges = string.Concat(Enumerable.Repeat("- {<<: *a}\n", 50_000));
        (string Text, string Cause)[] cases =
        [
            ("#" + new string('x', YamlText.MaxBytes), "exceeds the limit"),
            ("x-a: " + new string('[', 100_000), "nested more than 32 levels"),
            ($"x-0: &a0 text\n{string.Concat(levels)}", "aliases expand to more than"),
            ($"x-a: &a {{{keys}}}\nx-b:\n{merges}", "aliases expand to more than"),
        ];
        Assert.All(cases, c =>
            Assert.Contains(c.Cause, Assert.Single(Read(c.Text).Errors).Text, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Any_label_survives_export_and_import()
    {
        string[] texts =
        [
            .. "null|~|<<|no|1e3|0x1F|a: b|a #b|a:|- a|*a|&a|!a|[|{| a |'|\"|\\|$|$$|${A}|x-a|%|?|---".Split('|'),
            "\n\r\t\0\e\u007F\u0085\u00A0\u2028\u202E\uFEFF\uFFFD\uFFFF",
            "日本語 \U0001F600",
            new string('k', 2000),
        ];
        var labels = texts.ToDictionary(t => t, t => t);
        var file = Read(NetworkFileWriter.Write([new CreateNetworkRequest("123", Labels: labels)]));
        Assert.Empty(file.Errors);
        Assert.Equal("123", file.Networks[0].Name);
        Assert.Equal(labels, file.Networks[0].Definition.Labels!.ToDictionary());
    }

    [Fact]
    public void Damaged_file_never_throws()
    {
        const string Symbols = "&*!|>'\"%@`[]{},:?-#\t\n \\<";
        var random = new Random(30);
        for (var n = 0; n < 3000; n++)
        {
            var text = Compose.ToCharArray();
            for (var k = 0; k < 3; k++)
                text[random.Next(text.Length)] = Symbols[random.Next(Symbols.Length)];
            var file = Read(new string(text, 0, n % 2 == 0 ? text.Length : random.Next(text.Length)));
            Assert.All(file.Errors, error => Assert.InRange(error.Line, 0, 40));
        }
    }

    private static NetworkFile Read(string text) => NetworkFile.Read(Encoding.UTF8.GetBytes(text));

    private static string Rewrite(NetworkFile file)
    {
        Assert.Empty(file.Errors);
        return NetworkFileWriter.Write([.. file.Networks.Select(n => n.Definition)]);
    }
}
