using System.Text.Json;
using IpvlanActors.Api;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

public class NetworkCreateTests
{
    /// <summary>Commands copied from Docker's ipvlan documentation, without the leading <c>docker</c>.</summary>
    public static TheoryData<string, string> DockerExamples =>
        new()
        {
            {
                """
                    network  create -d ipvlan \
                        --subnet=192.168.1.0/24 \
                        --gateway=192.168.1.1 \
                        -o ipvlan_mode=l2 \
                        -o parent=eth0 db_net
                    """,
                "db_net: subnets 192.168.1.0/24; gateways 192.168.1.1; options ipvlan_mode=l2 parent=eth0"
            },
            {
                """
                    network  create -d ipvlan \
                        --subnet=192.168.1.0/24 \
                        -o parent=eth0 db_net_ipv
                    """,
                "db_net_ipv: subnets 192.168.1.0/24; gateways ; options parent=eth0"
            },
            {
                """
                    network  create -d ipvlan \
                        --subnet=192.168.10.0/24 isolated1
                    """,
                "isolated1: subnets 192.168.10.0/24; gateways ; options "
            },
            {
                """
                    network  create -d ipvlan \
                        --subnet=192.168.11.0/24 --internal isolated2
                    """,
                "isolated2: subnets 192.168.11.0/24; gateways ; options ; internal"
            },
            { "network  create -d ipvlan isolated3", "isolated3: subnets ; gateways ; options " },
            {
                """
                    network  create  -d ipvlan \
                        --subnet=192.168.114.0/24 --subnet=192.168.116.0/24 \
                        --gateway=192.168.114.254  --gateway=192.168.116.254 \
                         -o parent=eth0.114 \
                         -o ipvlan_mode=l2 ipvlan114
                    """,
                "ipvlan114: subnets 192.168.114.0/24 192.168.116.0/24; gateways 192.168.114.254 192.168.116.254; "
                    + "options parent=eth0.114 ipvlan_mode=l2"
            },
            {
                """
                    network  create  -d ipvlan \
                        --subnet=192.168.214.0/24 \
                        --subnet=10.1.214.0/24 \
                         -o ipvlan_mode=l3 ipnet210
                    """,
                "ipnet210: subnets 192.168.214.0/24 10.1.214.0/24; gateways ; options ipvlan_mode=l3"
            },
            {
                """
                    network create -d ipvlan \
                        --subnet=2001:db8:abc2::/64 --gateway=2001:db8:abc2::22 \
                        -o parent=eth0.139 v6ipvlan139
                    """,
                "v6ipvlan139: subnets 2001:db8:abc2::/64; gateways 2001:db8:abc2::22; options parent=eth0.139"
            },
            {
                """
                    network  create  -d ipvlan \
                        --subnet=192.168.140.0/24 --subnet=192.168.142.0/24 \
                        --gateway=192.168.140.1  --gateway=192.168.142.1 \
                        --subnet=2001:db8:abc9::/64 --gateway=2001:db8:abc9::22 \
                         -o parent=eth0.140 \
                         -o ipvlan_mode=l2 ipvlan140
                    """,
                "ipvlan140: subnets 192.168.140.0/24 192.168.142.0/24 2001:db8:abc9::/64; gateways 192.168.140.1 "
                    + "192.168.142.1 2001:db8:abc9::22; options parent=eth0.140 ipvlan_mode=l2"
            },
            {
                """
                    network  create  -d ipvlan \
                        --subnet=192.168.40.0/24 --gateway=192.168.40.1 \
                        -o parent=foo ipvlan40
                    """,
                "ipvlan40: subnets 192.168.40.0/24; gateways 192.168.40.1; options parent=foo"
            },
        };

    [Theory]
    [MemberData(nameof(DockerExamples))]
    public async Task Docker_documentation_examples_produce_the_expected_request(string line, string expected)
    {
        var (result, request) = await Create(line);

        Assert.Equal(new CtlRunResult(0, "abc123\n", ""), result);
        Assert.Equal(expected, FormatRequest(request!));
    }

    [Fact]
    public async Task Every_flag_maps_to_a_request_field()
    {
        await using var node = await FakeNode.Start();
        node.On("POST /v1/networks", """{"id":"abc123","name":"n"}""", status: 201);

        await Tool.Run(
            node,
            "network create --subnet 10.0.0.0/16 --ip-range 10.0.8.0/24 --aux-address a=10.0.0.5 --ipv4=false "
                + "--internal -o mtu=1400 --label k=v=w --label bare n"
        );

        Assert.Equal(
            (
                "POST /v1/networks",
                """
                {"name":"n","subnets":["10.0.0.0/16"],"gateways":[],"ipRanges":["10.0.8.0/24"],"auxAddresses":{"a":"10.0.0.5"},"internal":true,"ipv4":false,"options":{"mtu":"1400"},"labels":{"k":"v=w","bare":""}}
                """
            ),
            Assert.Single(node.Requests)
        );
    }

    [Theory]
    [InlineData(
        "--subnet 10.0.0.0/24,10.0.1.0/24 --gateway=10.0.0.1,10.0.1.1 n",
        "n: subnets 10.0.0.0/24 10.0.1.0/24; gateways 10.0.0.1 10.0.1.1; options "
    )]
    [InlineData("n --internal=0 -oparent=eth0", "n: subnets ; gateways ; options parent=eth0")]
    [InlineData("--internal true", "true: subnets ; gateways ; options ; internal")]
    [InlineData("-o parent= n", "n: subnets ; gateways ; options parent=")]
    [InlineData("--ipv6 --subnet fd00::/64 --driver=ipvland n", "n: subnets fd00::/64; gateways ; options ")]
    [InlineData("@n", "@n: subnets ; gateways ; options ")]
    public async Task Flags_are_parsed_as_in_Docker(string flags, string expected)
    {
        var (result, request) = await Create($"network create {flags}");

        Assert.Equal(new CtlRunResult(0, "abc123\n", ""), result);
        Assert.Equal(expected, FormatRequest(request!));
    }

    [Theory]
    [InlineData("", "NAME is missing (the network's name)")]
    [InlineData("a b", "unexpected argument: b. Usage: ipvlanctl network create NAME [options]")]
    [InlineData("--attachable n", "unknown flag: --attachable")]
    [InlineData("--attachable", "unknown flag: --attachable")]
    [InlineData("n --scope=local", "unknown flag: --scope")]
    [InlineData("-d bridge n", "-d: 'bridge' must be one of ipvlan, ipvland, macvlan")]
    [InlineData("-o parent n", "-o: 'parent' must have the form key=value")]
    [InlineData("--opt =eth0 n", "--opt: '=eth0' must have the form key=value")]
    [InlineData("--label =v n", "--label: '=v' must have the form key=value")]
    [InlineData("--aux-address 10.0.0.1 n", "--aux-address: '10.0.0.1' must have the form name=address")]
    [InlineData(
        "--aux-address a=10.0.0.1 --aux-address a=10.0.0.2 n",
        "--aux-address: 'a' is specified twice with different values"
    )]
    [InlineData("--gateway= n", "--gateway: the value must not be empty")]
    [InlineData("--subnet 10.0.0.0/24,, n", "--subnet: the value must not be empty")]
    [InlineData("n --subnet", "--subnet: missing value. Usage: --subnet CIDR")]
    [InlineData("--internal=maybe n", "--internal: 'maybe' must be true or false")]
    [InlineData("--ipv6=false --subnet fd00::/64 n", "--ipv6=false: conflicts with --subnet fd00::/64")]
    [InlineData("..", "NAME: '..' is not a valid name or ID")]
    public async Task Usage_error_names_the_flag_and_sends_no_request(string flags, string text)
    {
        var (result, request) = await Create($"network create {flags}");

        Assert.Equal(
            new CtlRunResult(2, "", $"ipvlanctl: {text} [usage]\nsee 'ipvlanctl network create --help'\n"),
            result
        );
        Assert.Null(request);
    }

    /// <summary>
    /// An example in Docker's documentation has a space after a line-continuation backslash. The shell passes that
    /// space as an argument.
    /// </summary>
    [Fact]
    public async Task Blank_name_error_suggests_checking_for_a_space_after_a_backslash()
    {
        var result = await Tool.Run(["network", "create", "--subnet=192.168.1.0/24", " "], "/nowhere", environment =>
            environment
        );

        Assert.Equal(2, result.Code);
        Assert.Contains("a space after a trailing backslash", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task IPv6_flag_without_a_subnet_requests_a_default_pool()
    {
        var (result, request) = await Create("network create --ipv6 n");

        Assert.Equal(new CtlRunResult(0, "abc123\n", ""), result);
        Assert.True(request is { Ipv6: true, Subnets: null or [] });
    }

    private static async Task<(CtlRunResult Ran, CreateNetworkRequest? Request)> Create(string line)
    {
        await using var node = await FakeNode.Start();
        node.On("POST /v1/networks", new NetworkCreatedReply("abc123", "n"), c => c.NetworkCreatedReply);
        var result = await Tool.Run(node, line);
        var body = node.Requests.SingleOrDefault().Body;
        return (
            result,
            body is null ? null : JsonSerializer.Deserialize(body, ContractJson.Default.CreateNetworkRequest)
        );
    }

    private static string FormatRequest(CreateNetworkRequest r) =>
        $"{r.Name}: subnets {string.Join(' ', r.Subnets!)}; gateways {string.Join(' ', r.Gateways!)}; "
        + $"options {string.Join(' ', r.Options!.Select(o => $"{o.Key}={o.Value}"))}{(r.Internal ? "; internal" : "")}";
}
