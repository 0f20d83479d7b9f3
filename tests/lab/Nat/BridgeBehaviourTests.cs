using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests what users expect of a bridge's published ports, with Docker's default firewall.</summary>
public sealed partial class BridgeBehaviourTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>, IAsyncLifetime
{
    private const string Lan = "192.168.1.250";
    private const string Vpn = "198.51.100.1";
    private const string Ban = "DOCKER-USER -s 192.168.1.1 -j DROP";
    private const string TimedOut = nameof(SocketError.TimedOut);

    private const string KillSwitch = """
        table inet vpn {
          chain out { type filter hook output priority 0; policy drop; ct state established accept; }
        }
        """;

    private Netns _phone = null!;

    private Dockerd Docker => fixture.Docker;

    private Netns Host => fixture.Host.Namespace;

    public async Task InitializeAsync()
    {
        _phone = (await Netns.Create("phone"))[0];
        await Host.Ip($"link add vpn0 up type veth peer name eth0 netns {_phone.Name}", $"addr add {Vpn}/24 dev vpn0");
        await _phone.Ip("link set eth0 up", "addr add 198.51.100.2/24 dev eth0");
        await Docker.Start();
    }

    public async Task DisposeAsync()
    {
        await Docker.Clear("ipvland");
        await Docker.Stop();
        await Host.Ip("link del vpn0");
        await _phone.DisposeAsync();
    }

    [DnsCaptureFact(Dockerd.Program)]
    public async Task Full_NAT_needs_no_manual_step_and_obeys_bans()
    {
        await fixture.TypeManual("docker run");
        var container = await GetNamespace("shop");
        Assert.Contains("-P FORWARD DROP", await OnHost("iptables -S FORWARD"), StringComparison.Ordinal);
        await AssertSeenAs(Lan, container, "192.168.1.1:80");
        await AssertOutboundBanNeedsTheAdvisedRule(container);
        using (new AddressEcho(container))
        {
            await Nft(container, KillSwitch);
            Assert.Equal("192.168.1.1", await Connect(fixture.Router, Lan));
            Assert.Equal("198.51.100.2", await Connect(_phone, Vpn));
            await OnHost($"iptables -I {Ban}");
            Assert.Equal(TimedOut, await Connect(fixture.Router, Lan));
            Assert.Empty(await GetFindings());
            await OnHost($"iptables -D {Ban}");

            var rule = (await OnHost("iptables -S FORWARD | grep -m 1 ipvnat")).Trim();
            await OnHost($"iptables -D{rule[2..]}");
            await Eventually.Holds(() => OnHost($"iptables -C{rule[2..]}"), 5, fixture.Host);
        }

        using (await StartDnsServer())
            Assert.Equal([DnsTools.ExternalAddress], await fixture.Router.Resolve(Lan, DnsTools.ExternalName));

        await Docker.RunChecked("rm -f shop dns");
        await Docker.RunChecked("network rm shop");
        await Eventually.Holds(() => OnHost("! iptables -S | grep ipvnat"), 10, fixture.Host);
    }

    [DnsCaptureFact(Dockerd.Program)]
    [Trait("run", "full")]
    public async Task Doctor_names_what_L3S_mode_breaks_and_its_rules_work()
    {
        await Docker.RunChecked("network create -d ipvland --subnet 10.7.0.0/24 -o parent=eth0 -o nat=on shop");
        await Docker.RunChecked("run -d --name shop --network shop -p 8081:80 alpine sleep 1000");
        var container = await GetNamespace("shop");
        using var server = new AddressEcho(container);
        await OnHost($"iptables -I {Ban}");
        Assert.Equal("192.168.1.1", await Connect(fixture.Router, Lan));
        Assert.Equal(TimedOut, await Connect(_phone, Vpn));

        var commands = (await GetFindings()).Select(finding => Command().Match(finding).Groups[1].Value).ToList();
        Assert.Equal(2, commands.Count);
        await OnHost(string.Join(';', commands));
        Assert.Equal(TimedOut, await Connect(fixture.Router, Lan));
        Assert.Equal("198.51.100.2", await Connect(_phone, Vpn));
        Assert.Empty(await GetFindings());
        await OnHost(Regex.Replace(string.Join(';', commands.Append($"iptables -I {Ban}")), " -[AI] ", " -D "));

        await Nft(container, KillSwitch);
        Assert.Equal(TimedOut, await Connect(fixture.Router, Lan));
        using var dns = await StartDnsServer();
        await Assert.ThrowsAsync<LabException>(() => fixture.Router.Dig(Lan, $"+time=1 {DnsTools.ExternalName}"));
        var findings = await GetFindings();
        Assert.Single(findings, f => Regex.IsMatch(f, "container shop .*kill switch.*nat=only"));
        Assert.Single(findings, f => Regex.IsMatch(f, "container dns .*runs dnsmasq.*nat=only"));
    }

    /// <summary>nft stores the rules in a form that iptables can no longer list.</summary>
    [NatFact]
    public async Task Full_NAT_works_after_nft_has_loaded_Dockers_rules_from_a_saved_firewall()
    {
        const string CountRules = "nft list chain ip filter FORWARD | grep -c ipvnat";
        await OnHost("nft 'add rule ip filter FORWARD oifname docker0 ct state established,related accept'");
        Assert.Contains("incompatible", (await Host.Run("iptables", "-S", "FORWARD")).Err, StringComparison.Ordinal);

        await Docker.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 -o parent=eth0 -o nat=full saved");
        await Docker.RunChecked("run -d --name saved --network saved -p 8081:80 alpine sleep 1000");

        await AssertSeenAs(Lan, await GetNamespace("saved"), "192.168.1.1:80");
        Assert.Equal("2", (await OnHost(CountRules)).Trim());

        // The saved form of ipvland's own rules must work too, even if the daemon cannot add them again.
        await fixture.Host.Daemon.Stop();
        await OnHost("saved=$(nft list table ip filter); nft delete table ip filter; echo \"$saved\" | nft -f -");
        await AssertSeenAs(Lan, await GetNamespace("saved"), "192.168.1.1:80");
        using (new AddressEcho(await GetNamespace("saved")))
            Assert.Equal("192.168.1.1", await Connect(fixture.Router, Lan));
        await fixture.Host.Daemon.Start();
        await Docker.RunChecked("run -d --network saved -p 8082:80 alpine sleep 1000");
        Assert.Equal("2", (await OnHost(CountRules)).Trim());

        await OnHost("nft add rule ip filter FORWARD counter drop");
        await Docker.RunChecked("network create -d ipvland --subnet 10.4.0.0/24 -o parent=eth0 -o nat=full late");
        await Docker.RunChecked("run -d --name late --network late alpine sleep 1000");
        await AssertSeenAs(Lan, await GetNamespace("late"), "192.168.1.1:80");
        await Docker.Clear("ipvland");
        await Eventually.Holds(() => OnHost($"! {CountRules}"), 10, fixture.Host);
        await OnHost("nft delete table ip filter; iptables -P FORWARD DROP");
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Range_of_a_TURN_server_is_one_rule()
    {
        await Docker.RunChecked("network create -d ipvland --subnet 10.6.0.0/24 -o parent=eth0 -o nat=full turn");
        await Docker.RunChecked("run -d --name turn --network turn -p 54-16437:54-16437/udp alpine sleep 1000");

        using (new AddressEcho(await GetNamespace("turn")))
        {
            using var client = Open(fixture.Router.Path, ProtocolType.Udp);
            Assert.Equal("192.168.1.1", await Query(client, $"{Lan}:80"));
        }

        Assert.Equal("1", (await OnHost("nft list chain inet ipvland ports | grep -c dnat")).Trim());
        var conflict = await Docker.Run("run -d --network turn -p 9000:53/udp alpine sleep 60");
        Assert.Contains("already publishes 54-16437:54-16437/udp", conflict.Err, StringComparison.Ordinal);
    }

    private async Task AssertOutboundBanNeedsTheAdvisedRule(string container)
    {
        const string OutboundBan = "iptables -I DOCKER-USER -d 192.168.1.1 -j DROP";
        await OnHost(OutboundBan);
        var rule = Command().Match(Assert.Single(await GetFindings())).Groups[1].Value;
        await OnHost(rule);

        using var socket = Open(container, ProtocolType.Tcp);
        Assert.Equal(TimedOut, await Query(socket, "192.168.1.1:80"));
        Assert.Empty(await GetFindings());
        await OnHost($"{OutboundBan}; {rule}".Replace(" -I ", " -D ", StringComparison.Ordinal));
    }

    /// <summary>Runs dnsmasq with its default wildcard socket in a container that publishes port 53.</summary>
    private async Task<IDisposable> StartDnsServer()
    {
        await Docker.RunChecked("run -d --name dns --network shop -p 53:53/udp alpine sleep 1000");
        return await Host.StartServer(
            "127.0.0.1",
            [
                "nsenter",
                $"--net={await GetNamespace("dns")}",
                DnsTools.Dnsmasq,
                "--no-daemon",
                "--conf-file=/dev/null",
                "--no-resolv",
                $"--host-record={DnsTools.ExternalName},{DnsTools.ExternalAddress}",
            ]
        );
    }

    private async Task<string> GetNamespace(string container) => $"/proc/{await Docker.GetPid(container)}/ns/net";

    private static async Task<string> Connect(Netns client, string address)
    {
        using var socket = Open(client.Path, ProtocolType.Tcp);
        return await Query(socket, $"{address}:8081");
    }

    private async Task<List<string>> GetFindings() =>
        [
            .. JsonNode.Parse((await fixture.Host.Ctl.Run("doctor --format json")).Out)!["findings"]!
                .AsArray()
                .Where(f => $"{f!["level"]}" != "ok" && $"{f["check"]}" is "firewall" or "container-rules" or "nat")
                .Select(f => $"{f!["text"]}. {f["advice"]}"),
        ];

    private async Task<string> OnHost(string script) => (await Host.Run("sh", "-ec", script)).EnsureSuccess().Out;

    private static async Task Nft(string netns, string rules) =>
        (await Shell.Run("nsenter", [$"--net={netns}", "sh", "-c", "echo \"$0\" | nft -f -", rules])).EnsureSuccess();

    [GeneratedRegex("'(iptables [^']+)'")]
    private static partial Regex Command();
}
