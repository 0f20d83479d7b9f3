using System.Net.Sockets;
using System.Text.Json.Nodes;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests what users expect of a bridge's published ports, with Docker's default firewall.</summary>
public sealed class BridgeBehaviourTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>, IAsyncLifetime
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

    [NatFact(needsIpvlan: false)]
    public async Task Docker_gives_no_bridge_the_subnet_of_a_network_without_local_containers()
    {
        var next = await CreateBridge();
        await fixture.Host.Ctl.RunChecked($"network create --subnet {next} -o nat=on elsewhere");
        await Eventually.Holds(() => OnHost($"ip route show {next} | grep unreachable"), 10, fixture.Host);

        Assert.NotEqual(next, await CreateBridge());
        await fixture.Host.Ctl.RunChecked("network rm elsewhere");

        async Task<string> CreateBridge()
        {
            await Docker.RunChecked("network create probe");
            var network = JsonNode.Parse(await Docker.RunChecked("network inspect probe"))![0]!;
            await Docker.RunChecked("network rm probe");
            return (string)network["IPAM"]!["Config"]![0]!["Subnet"]!;
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task NAT_needs_no_manual_step_obeys_bans_and_leaves_Dockers_bridges_closed()
    {
        await fixture.TypeManual("docker run");
        var container = await GetNamespace("shop");
        Assert.Contains("-P FORWARD DROP", await OnHost("iptables -S FORWARD"), StringComparison.Ordinal);
        await AssertSeenAs(Lan, container, "192.168.1.1:80");
        await AssertBridgesStayClosed(container);
        using (new AddressEcho(container))
        {
            await Nft(container, KillSwitch);
            Assert.Equal("192.168.1.1", await Connect(fixture.Router, Lan));
            Assert.Equal("198.51.100.2", await Connect(_phone, Vpn));
            await OnHost($"iptables -I {Ban}");
            var banned = await Task.WhenAll(
                Connect(fixture.Router, Lan),
                AddressEcho.Connect(container, "192.168.1.1:80")
            );
            Assert.Equal([TimedOut, TimedOut], banned);
            Assert.Empty(await GetFindings());
            await OnHost($"iptables -D {Ban}");

            var rule = (await OnHost("iptables -S FORWARD | grep -m 1 ipvnat")).Trim();
            await OnHost($"iptables -D{rule[2..]}");
            await Eventually.Holds(() => OnHost($"iptables -C{rule[2..]}"), 5, fixture.Host);
        }

        await Docker.RunChecked("rm -f shop");
        await Docker.RunChecked("network rm shop");
        await Eventually.Holds(() => OnHost("! iptables -S | grep ipvnat"), 10, fixture.Host);
    }

    /// <summary>nft stores the rules in a form that iptables can no longer list.</summary>
    [NatFact(needsIpvlan: false)]
    public async Task NAT_works_after_nft_has_loaded_Dockers_rules_from_a_saved_firewall()
    {
        const string CountRules = "nft list chain ip filter FORWARD | grep -c ipvnat";
        await OnHost("nft 'add rule ip filter FORWARD oifname docker0 ct state established,related accept'");
        Assert.Contains("incompatible", (await Host.Run("iptables", "-S", "FORWARD")).Err, StringComparison.Ordinal);

        await Docker.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 -o parent=eth0 -o nat=on saved");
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
        await Docker.RunChecked(
            "network create -d ipvland --subnet 10.4.0.0/24 -o parent=eth0 -o nat=on -o nat_allow=192.168.1.1 late"
        );
        Assert.Equal("4", (await OnHost(CountRules)).Trim());
        await Docker.RunChecked("run -d --name late --network late alpine sleep 1000");
        await AssertSeenAs(Lan, await GetNamespace("late"), "192.168.1.1:80");
        await Docker.Clear("ipvland");
        await Eventually.Holds(() => OnHost($"! {CountRules}"), 10, fixture.Host);
        await OnHost("nft delete table ip filter; iptables -P FORWARD DROP");
    }

    [NatFact(needsIpvlan: false)]
    [Trait("run", "full")]
    public async Task Range_of_a_TURN_server_is_one_rule()
    {
        await Docker.RunChecked("network create -d ipvland --subnet 10.6.0.0/24 -o parent=eth0 -o nat=on turn");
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

    /// <summary>The first bridge has a generated name, and the second one that only Docker's rules reveal.</summary>
    private async Task AssertBridgesStayClosed(string container)
    {
        foreach (var (number, option) in new[] { (1, ""), (2, "-o com.docker.network.bridge.name=backend ") })
        {
            await Docker.RunChecked($"network create --subnet 172.30.{number}.0/24 {option}plain");
            await Docker.RunChecked("run -d --name plain --network plain -p 8085:80 alpine sleep 1000");
            var neighbour = await GetNamespace("plain");
            using AddressEcho theirs = new(neighbour),
                ours = new(container);
            Assert.Equal($"172.30.{number}.1", await AddressEcho.Connect(container, $"{Lan}:8085"));
            Assert.Equal("10.8.0.1", await AddressEcho.Connect(neighbour, $"{Lan}:8081"));
            var direct = await Task.WhenAll(
                AddressEcho.Connect(container, $"172.30.{number}.2:80"),
                AddressEcho.Connect(neighbour, "10.8.0.2:80")
            );
            Assert.Equal([TimedOut, TimedOut], direct);
            await Docker.RunChecked("rm -f plain");
            await Docker.RunChecked("network rm plain");
        }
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
}
