using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>A test that needs NAT support and a firewall manager.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class FirewallFactAttribute : FactAttribute
{
    public FirewallFactAttribute(string package) =>
        Skip = NatFactAttribute.SkipReason
            ?? (File.Exists($"/usr/sbin/{package}") ? null : $"{package} not found. Run 'apt-get install {package}'.");
}

/// <summary>Follows the advice of <c>doctor</c> on real firewalls, each with a private configuration.</summary>
public sealed partial class FirewallAdviceTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>, IAsyncLifetime
{
    private static readonly string[] RoutedServers = ["10.7.0.9:80", "[fd07::9]:80"];
    private static readonly string[] PublishedServers = ["192.168.1.250:8080", "[fd01::250]:8080"];

    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-firewall-").FullName;
    private readonly List<Process> _processes = [];
    private readonly List<AddressEcho> _servers = [];

    private LabHost Host => fixture.Host;

    public async Task InitializeAsync()
    {
        await Host.CaptureBaseline();
        await Host.CreateNetwork("--subnet 10.7.0.0/24 --subnet fd07::/64 -o parent=eth0 -o ipvlan_mode=l3s routed");
        await Serve("routed --ip 10.7.0.9 --ip6 fd07::9");
        await fixture.Router.Ip("route replace 10.7.0.0/24 via 192.168.1.250", "route replace fd07::/64 via fd01::250");
    }

    public async Task DisposeAsync()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            await process.WaitForExitAsync();
            process.Dispose();
        }

        _servers.ForEach(s => s.Dispose());
        await LabHost.Clear(Host);
        await OnHost("nft flush ruleset");
        Directory.Delete(_folder, recursive: true);
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Advice_for_a_table_that_another_process_owns_has_no_nft_command()
    {
        var owner = Start("nft", "-i");
        await owner.StandardInput.WriteLineAsync(
            "add table inet guard { flags owner; chain in { type filter hook input priority 0; policy drop; }; }"
        );
        await Eventually.Holds(() => OnHost("nft list chain inet guard in"), 10, Host);

        var advice = await GetAdvice();

        Assert.Equal(2, advice.Count);
        Assert.All(advice, a => Assert.Matches("^[^']* the program that owns table inet guard[^']*$", a));
    }

    [FirewallFact("ufw")]
    [Trait("run", "full")]
    public async Task Advice_for_ufw_opens_routed_subnets_and_a_port_of_the_host()
    {
        await OnHost($"cp -a /etc/ufw/. {_folder}");
        var prelude = $"mount --bind {_folder} /etc/ufw";
        await OnHost($"{prelude}; ufw --force reset; ufw --force enable");
        await OnHost("iptables -S FORWARD | grep -x -e '-P FORWARD DROP'");
        await PublishPort();
        Assert.Equal(nameof(SocketError.TimedOut), await Query(RoutedServers[0]));

        await Follow(prelude, warnings: 2);

        var container = (await Host.RunContainer("translated")).Namespace.Path;
        _servers.Add(new(Host.Namespace.Path));
        Assert.Equal(nameof(SocketError.TimedOut), await AddressEcho.Connect(container, "192.168.1.250:80"));
        var limit = await Host.WaitForDoctor("chain ip filter INPUT keeps the containers of NAT network translated");
        var command = Step().Match(limit).Groups["command"].Value.Replace("PORT", "80", StringComparison.Ordinal);
        await OnHost($"{prelude}; {command}");
        Assert.StartsWith(
            "10.8.0.",
            await AddressEcho.Connect(container, "192.168.1.250:80"),
            StringComparison.Ordinal
        );
    }

    [FirewallFact("firewalld")]
    [Trait("run", "full")]
    public async Task Advice_for_firewalld_opens_routed_subnets_in_the_zone_of_the_parent()
    {
        await PublishPort();
        await File.WriteAllTextAsync($"{_folder}/firewalld.conf", "");
        var bus = $"unix:path={_folder}/bus";
        var prelude = $"export DBUS_SYSTEM_BUS_ADDRESS={bus}";
        await Start("dbus-daemon", "--session", $"--address={bus}", "--print-address").StandardOutput.ReadLineAsync();
        var log = $"{_folder}/log"; // Not /dev/null, which firewalld would make inaccessible to other users.
        Start("sh", "-c", $"{prelude}; exec firewalld --nofork --nopid --log-file {log} --system-config {_folder}");
        await Eventually.Holds(() => OnHost($"{prelude}; firewall-cmd --state"), 20, Host);
        await OnHost($"{prelude}; firewall-cmd --zone=work --add-interface=eth0");
        Assert.Equal(nameof(SocketError.HostUnreachable), await Query(RoutedServers[0]));

        await Follow(prelude, warnings: 2);
        await OnHost($"grep -q 10.7.0.0/24 {_folder}/zones/work.xml");

        // The daemon cannot reach this firewalld's private bus, so the gateway link has no zone.
        await Host.WaitForDoctor(
            @"\(inet firewalld filter_FORWARD\) drops forwarded traffic of NAT network translated"
        );
    }

    /// <summary>Adds the advised lines and runs the advised commands, after which every server must respond.</summary>
    private async Task Follow(string prelude, int warnings)
    {
        var advice = await GetAdvice();
        Assert.Equal(warnings, advice.Count);
        foreach (var step in advice.SelectMany(a => Step().Matches(a)))
        {
            var (line, file) = (step.Groups["line"].Value, step.Groups["file"].Value);
            await OnHost(
                $"{prelude}; {(line.Length > 0 ? $"sed -i '/^COMMIT/i {line}' {file}" : step.Groups["command"].Value)}"
            );
        }

        foreach (var server in RoutedServers.Concat(PublishedServers))
            Assert.Equal((server, server[0] == '[' ? "fd01::1" : "192.168.1.1"), (server, await Query(server)));
        Assert.Empty(await GetAdvice());
    }

    private async Task PublishPort()
    {
        await Host.CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=on translated");
        await Serve("translated --publish 8080:80");
    }

    private async Task Serve(string arguments) =>
        _servers.Add(new((await Host.RunContainer(arguments)).Namespace.Path));

    private async Task<string> Query(string server)
    {
        using var socket = AddressEcho.Open(fixture.Router.Path, ProtocolType.Tcp);
        return await AddressEcho.Query(socket, server);
    }

    /// <summary>Returns the advice for the L3S network.</summary>
    private async Task<List<string>> GetAdvice() =>
        [
            .. JsonNode.Parse((await Host.Ctl.Run("doctor --format json")).Out)!["findings"]!
                .AsArray()
                .Where(f => $"{f!["text"]}".Contains("also applies to L3S network", StringComparison.Ordinal))
                .Select(f => $"{f!["advice"]}"),
        ];

    private async Task OnHost(string script) =>
        (await Host.Namespace.Run("unshare", "--mount", "sh", "-ec", script)).EnsureSuccess();

    private Process Start(params string[] command)
    {
        var start = new ProcessStartInfo("nsenter", [$"--net={Host.Namespace.Path}", .. command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        _processes.Add(Process.Start(start)!);
        return _processes[^1];
    }

    [GeneratedRegex("line '(?<line>[^']+)' before .*? in (?<file>[^,]+),|'(?<command>(ufw|firewall-cmd) [^']+)'")]
    private static partial Regex Step();
}
