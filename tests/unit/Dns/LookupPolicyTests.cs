using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dns;

public sealed class LookupPolicyTests
{
    private const string Stub = "127.0.0.53";
    private const string Lan = "192.0.2.1";
    private const string Other = "192.0.2.2";
    private const string Docker = "127.0.0.11";

    [Theory]
    [InlineData(26, Stub, $"host({Stub})", "", $"blocked, denied {Stub}")]
    [InlineData(26, Stub, $"host({Stub})", Stub, Docker)]
    [InlineData(26, Stub, $"host({Stub})", Lan, $"blocked, denied {Stub}")]
    [InlineData(26, Lan, Lan, "", $"denied {Lan}")]
    [InlineData(26, Lan, Lan, Lan, Docker)]
    [InlineData(28, Lan, $"host({Lan})", "", $"blocked, denied {Lan}")]
    [InlineData(28, Lan, $"host({Lan})", Lan, Docker)]
    [InlineData(28, "fd00::53", "host(fd00::53)", Lan, "blocked, denied fd00::53")]
    [InlineData(28, "fe80::1", "host(fe80::1%eth0)", "fe80::1", Docker)]
    [InlineData(28, $"{Lan} {Other}", $"host({Lan}) host({Other})", "", $"blocked, denied {Lan} {Other}")]
    [InlineData(28, $"{Lan} {Other}", $"host({Lan}) host({Other})", Other, $"blocked, {Other}")]
    [InlineData(28, Stub, Lan, Lan, $"blocked, {Lan}")] // --dns, or an edited file
    [InlineData(28, Stub, Lan, Stub, $"denied {Lan}")]
    [InlineData(28, Stub, "host(127.0.0.9)", "127.0.0.9", $"blocked, denied {Stub}")]
    [InlineData(28, Lan, $"host({Other})", Lan, $"blocked, denied {Other}")] // The host's file has changed.
    [InlineData(20, Stub, "", Lan, $"blocked, denied {Stub}")]
    [InlineData(20, Lan, "", "", $"denied {Lan}")]
    [InlineData(20, Lan, "", Other, Docker)]
    public void Docker_gets_a_query_only_if_it_cannot_forward_it_from_the_host_without_a_rule(
        int version,
        string hostServers,
        string listed,
        string allowed,
        string expected
    )
    {
        var policy = new LookupPolicy([Filter(allowed)], [.. hostServers.Split(' ').Select(I)], version < 28);
        var settings = Parse($"nameserver {Docker}" + (listed.Length > 0 ? $"\n# ExtServers: [{listed}]" : ""));

        var decision = policy.DecideForDocker(PortProtocol.Udp, settings);

        var outcome = decision.Server?.ToString() ?? $"denied {string.Join(' ', decision.WithoutRule)}";
        Assert.Equal(expected, (policy.BlocksDocker(PortProtocol.Udp, settings) ? "blocked, " : "") + outcome);
    }

    [Fact]
    public void Rule_for_UDP_does_not_allow_TCP()
    {
        var policy = new LookupPolicy([Filter(Stub)], [I(Stub)], IsDockerBefore28: false);
        Assert.True(policy.BlocksDocker(PortProtocol.Tcp, ResolvConf.Unknown));
        Assert.Null(policy.DecideForDocker(PortProtocol.Tcp, ResolvConf.Unknown).Server);
    }

    [Fact]
    public void Audit_records_the_hosts_servers_that_have_no_rule_and_denies_nothing()
    {
        var policy = new LookupPolicy([Filter(Lan, FilterVerdict.Audit)], [I(Stub), I(Lan)], IsDockerBefore28: false);
        var decision = policy.DecideForDocker(PortProtocol.Udp, ResolvConf.Unknown);
        Assert.Equal((I(Docker), I(Stub)), (decision.Server, Assert.Single(decision.WithoutRule)));
        Assert.False(policy.BlocksDocker(PortProtocol.Udp, ResolvConf.Unknown));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(Other, true)]
    public void Denial_is_final_only_if_the_client_has_no_allowed_server(string allowed, bool hasAlternative)
    {
        var settings = Parse($"nameserver 127.0.0.153\nnameserver {Lan}\nnameserver {Other}");
        var decision = new LookupPolicy([Filter(allowed)], [], false).DecideDirect(I(Lan), PortProtocol.Udp, settings);
        Assert.Equal((null, hasAlternative), (decision.Server, decision.HasAlternative));
    }

    [Fact]
    public void Kernel_decides_if_the_host_may_translate_the_server_to_an_allowed_one()
    {
        var (service, any) = (I("10.96.0.10"), Prefix.Parse("0.0.0.0/0"));
        Assert.False(Filter(Lan).MayPass(service, PortProtocol.Udp));
        Assert.True((Filter(Lan) with { Translated = [any] }).MayPass(service, PortProtocol.Udp));
        Assert.False((Filter("") with { Translated = [any] }).MayPass(service, PortProtocol.Udp));
    }

    private static ResolvConf Parse(string text) => ResolvConf.Parse(text, () => []);

    /// <param name="server">The server that a rule allows over UDP, or empty.</param>
    private static DnsFilter Filter(string server, FilterVerdict verdict = FilterVerdict.Deny)
    {
        AddressRange[] ranges = server.Length == 0 ? [] : [AddressRange.FromAddress(I(server))];
        var ports = PortSet.Create(DnsFilter.GetPort(PortProtocol.Udp));
        return new([I("10.7.0.2")], For(IpFamily.V4), For(IpFamily.V6));

        DirectionFilter For(IpFamily family) => new([new(new(AddressSet.Create(family, ranges)), ports)], verdict);
    }
}
