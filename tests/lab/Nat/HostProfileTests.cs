using System.Net.Sockets;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;
using static IpvlanActors.Tests.Lab.Support.HostProfile;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Runs the README's Compose example on each row of the table in requirements.md.</summary>
[Trait("run", "by name")]
public sealed partial class HostProfileTests : OwnClusterTestBase
{
    private const string Internet = "198.51.100.80";
    private const string TimedOut = nameof(SocketError.TimedOut);

    private readonly List<AddressEcho> _servers = [];
    private Netns _router = null!;

    [NatFact(needsIpvlan: false)]
    public Task Readme_works_on_a_virtualization_host() =>
        AssertWorks(Bridge | StrictPaths | SecondLink | DenyInput | RejectForward);

    [Theory]
    [InlineData(Bridge | Vlan)]
    [InlineData(Bond)]
    [InlineData(Bond | Vlan)]
    [InlineData(Vpn | StrictPaths)]
    [InlineData(DenyOutput)]
    [InlineData(Ufw)]
    [InlineData(Firewalld)]
    public Task Readme_works_on_the_profile(HostProfile profile) => AssertWorks(profile);

    [NatFact(needsIpvlan: false)]
    public async Task Forward_chain_that_blocks_the_readme_is_named_with_its_fix()
    {
        const string Chain = "inet local forward";
        await Start(DenyForward);
        var created = await H1.Ctl.Run("network create --subnet 10.7.0.0/24 -o nat=on other");
        Assert.Matches($"firewall .{Chain}. drops .* run '", created.Err.ReplaceLineEndings(" "));
        await H1.RemoveNetwork("other");

        var (web, db) = await Up();
        await H2.WaitForDoctor($"TCP from .* is dropped by the policy of chain {Chain}");
        foreach (var host in Hosts)
        {
            await host.WaitForCondition("firewall");
            var condition = (await host.Ctl.Status()).Conditions.Single(c => c.Code == "firewall");
            await Administer(host, string.Join('\n', Command().Matches(condition.Advice).Select(m => m.Groups[1])));
        }

        await AssertTraffic(web, db);
    }

    public override Task DisposeAsync()
    {
        _servers.ForEach(s => s.Dispose());
        return base.DisposeAsync();
    }

    private async Task AssertWorks(HostProfile profile)
    {
        await Start(profile);
        var (web, db) = await Up();
        await AssertTraffic(web, db);
    }

    private Task Start(HostProfile profile) =>
        StartCluster(
            new(2)
            {
                Profile = profile,
                SkipReason = null,
                Docker = new() { HasFirewall = true },
            },
            async () =>
            {
                _router = await AddRouter("10.0.0.254/24");
                await _router.Ip($"addr add {Internet}/32 dev lo");
                _servers.Add(new(_router.Path));
                foreach (var (index, host) in Hosts.Index())
                {
                    await host.Namespace.Ip("route add default via 10.0.0.254");
                    if (profile.HasFlag(Vpn))
                        await HostSetup.ServeVpn(_router, index + 1);
                }
            }
        );

    /// <returns>The namespaces of web, which runs on h2, and of db on h1.</returns>
    private async Task<(string Web, string Db)> Up()
    {
        var file = ReadmeTests.ComposeFile.Replace("[h2, h3]", "[h2]", StringComparison.Ordinal);
        var db = await Run(H1, "db");
        return (await Run(H2, "web"), db);

        async Task<string> Run(LabHost host, string service)
        {
            await File.WriteAllTextAsync(host.Docker!.ComposeFile, file);
            (await host.Docker.RunPlaced(host, GetDriver(host), "up -d")).EnsureSuccess();
            var netns = $"/proc/{await host.Docker.GetPid($"shop-{service}-1")}/ns/net";
            _servers.Add(new(netns));
            return netns;
        }
    }

    private async Task AssertTraffic(string web, string db)
    {
        var address = await GetAddress(H2, "web");
        await Eventually.Holds(() => H2.Docker!.RunChecked("exec shop-web-1 ping -c 1 -W 5 db"), 20, Hosts);
        await AssertSeenAs(address, web, $"{await GetAddress(H1, "db")}:80");
        if (!Options.Profile.HasFlag(DenyOutput))
            await AssertSeenAs("10.0.0.1", H1.Namespace.Path, $"{address}:80");
        await AssertSeenAs("10.0.0.2", web, "10.0.0.254:80");
        Assert.Equal(Options.Profile.HasFlag(Vpn) ? "100.64.0.1" : "10.0.0.1", await Connect(db, $"{Internet}:80"));
        Assert.Equal("10.0.0.254", await Connect(_router.Path, "10.0.0.2:8080"));
        await _router.Ip($"route add {address} via 10.0.0.2");
        var direct = Connect(_router.Path, $"{address}:80");

        var findings = (await H2.Ctl.Doctor()).Findings.Where(f => f.Check is "nat" or "nat-traffic" or "firewall");
        Assert.All(findings, f => Assert.Equal((f.Text, "ok"), (f.Text, f.Level)));

        // doctor skips the outbound probe if the host cannot reach the router itself.
        Assert.Equal(
            Options.Profile.HasFlag(DenyOutput) ? 1 : 2,
            findings.Count(f => f.Text.EndsWith(" works", StringComparison.Ordinal))
        );
        Assert.Equal(TimedOut, await direct);
    }

    private static async Task<string> GetAddress(LabHost host, string service)
    {
        var settings = (await host.Docker!.Get($"/containers/shop-{service}-1/json"))!["NetworkSettings"]!;
        return $"{settings["Networks"]!["shop_default"]!["IPAddress"]}";
    }

    [GeneratedRegex("'(nft [^']+)'")]
    private static partial Regex Command();
}
