using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

/// <summary>Racks whose hosts form a WireGuard mesh and use its addresses as their cluster addresses.</summary>
public sealed class RacksOverWireGuard : Racks
{
    public const string Program = "/usr/bin/wireguard-go";

    protected override string[] Addresses => ["10.99.0.1", "10.99.0.2", "10.99.0.3"];

    protected override async Task Prepare(IReadOnlyList<(Netns Space, string Address)> hosts)
    {
        const string Keys = "k=$(wg genkey); echo $k; echo $k | wg pubkey";
        var keys = new List<string[]>();
        foreach (var _ in hosts)
            keys.Add((await Shell.Run("sh", ["-c", Keys])).Must().Out.Trim().Split('\n'));
        for (var n = 0; n < hosts.Count; n++)
        {
            var peers = Enumerable
                .Range(0, hosts.Count)
                .Where(p => p != n)
                .Select(p =>
                    $"peer {keys[p][1]} allowed-ips {Addresses[p]}/32 endpoint {hosts[p].Address}:51820 "
                    + "persistent-keepalive 5"
                );
            var link = LinkOf(n);
            (
                await hosts[n]
                    .Space.Run(
                        "sh",
                        "-ec",
                        $"""
                        {Program} {link}
                        echo {keys[n][0]} > /tmp/{link}.key
                        wg set {link} listen-port 51820 private-key /tmp/{link}.key {string.Join(' ', peers)}
                        rm /tmp/{link}.key
                        """
                    )
            ).Must();
            await hosts[n].Space.Ip($"addr add {Addresses[n]}/24 dev {link}", $"link set {link} up");
        }
    }

    /// <summary>
    /// Returns a unique link name per host. The control socket is named after the link, and all hosts share a file
    /// system.
    /// </summary>
    private static string LinkOf(int host) => $"wg{host + 1}";
}

public sealed class WireGuardTests(RacksOverWireGuard racks) : IClassFixture<RacksOverWireGuard>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(racks.H1, racks.H2, racks.H3);

    [WireGuardFact]
    public async Task Tunnels_use_WireGuard_when_the_cluster_addresses_are_on_it()
    {
        var (one, two, three) = await TunnelTests.Three(racks, TunnelTests.Words);
        await one.Pings(await TunnelTests.Addresses(two));
        var before = await Encrypted();
        foreach (var address in await TunnelTests.Addresses(three))
        {
            Assert.True(await one.Space.Reaches(address, 20), address);
            Assert.Equal(1_000_000, await TunnelTests.Receives(three, address, from: one));
        }

        Assert.True(await Encrypted() - before > 2_000_000);
    }

    /// <summary>Returns the number of bytes h1 has sent through WireGuard.</summary>
    private async Task<long> Encrypted()
    {
        var said = (await racks.H1.Space.Run("wg", "show", "wg1", "transfer")).Must().Out;
        return said.Trim().Split('\n').Sum(peer => long.Parse(peer.Split('\t')[2], CultureInfo.InvariantCulture));
    }

    private sealed class WireGuardFactAttribute : FactAttribute
    {
        public WireGuardFactAttribute() =>
            Skip = Machine.Missing
                ?? (
                    File.Exists(RacksOverWireGuard.Program)
                        ? null
                        : $"{RacksOverWireGuard.Program} not found. Run 'apt-get install wireguard-go "
                            + "wireguard-tools', or run 'tests/run' as root."
                );
    }
}
