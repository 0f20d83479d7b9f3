extern alias ctl;

using ctl::IpvlanActors.Ctl.Compose;
using Xunit;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>Tests which of dockerd's default-network-opts keep <c>ipvlanctl compose</c> from starting.</summary>
public sealed class BridgeOptionsTests
{
    private const string Loopback = "host_binding_ipv4=127.0.0.1";
    private const string Port = "ports: [{target: 80}]";

    [Theory]
    [InlineData(Loopback, Port, "", "up", "port of web an address")]
    [InlineData(Loopback, "ports: [{target: 80, host_ip: 0.0.0.0}, {target: 81}]", "", "up", "port of web an address")]
    [InlineData(Loopback, "", "", "run -p 8080:80 web", "port of web an address")]
    [InlineData(Loopback, "", "", "run -dp8080:80 web", "port of web an address")]
    [InlineData(Loopback, "", "", "run -itp 8080:80 web", "port of web an address")]
    [InlineData(Loopback, "", "", "run --publish=:8080:80 web", "port of web an address")]
    [InlineData("enable_icc=false", "", "driver_opts: {policy: audit}", "up", "'policy: closed'")]
    [InlineData("enable_ip_masquerade=false", "", "", "up", "'internal: true'")]
    public void Lost_restriction_is_refused(string option, string service, string network, string line, string fix) =>
        Assert.Contains(fix, Assert.Single(Check(option, service, network, line)), StringComparison.Ordinal);

    [Theory]
    [InlineData(Loopback, "", "", "-p shop up")]
    [InlineData(Loopback, "", "", "run -p 127.0.0.1:8080:80 web sh -p 1")]
    [InlineData(Loopback, "ports: [{target: 80, host_ip: 127.0.0.1}]", "", "up")]
    [InlineData(Loopback, $"{Port}, x-hosts: h2", "", "up")]
    [InlineData(Loopback, Port, "driver_opts: {com.docker.network.bridge.host_binding_ipv4: 0.0.0.0}", "up")]
    [InlineData("host_binding_ipv4=0.0.0.0", Port, "", "up")]
    [InlineData("enable_icc=false", "", "driver_opts: {policy: closed}", "up")]
    [InlineData("enable_ip_masquerade=false", "", "internal: true", "up")]
    [InlineData("gateway_mode_ipv6=routed", Port, "", "up")]
    public void Project_that_loses_nothing_starts(string option, string service, string network, string line) =>
        Assert.Empty(Check(option, service, network, line));

    private static IEnumerable<string> Check(string option, string service, string network, string line)
    {
        var project = ComposeProject.Read(
            $$"""
            name: shop
            x-hosts: h1
            services:
              web: {networks: {default: null}, {{service}} }
            networks:
              default: {name: shop_default, {{network}} }
            """
        );
        return BridgeOptions.Check(
            new() { [BridgeOptions.Prefix + option.Split('=')[0]] = option.Split('=')[1] },
            project.Networks[0],
            new(project, "h1", ["h1", "h2"], isPodman: false),
            ComposeArguments.Parse(line.Split(' '))
        );
    }
}
