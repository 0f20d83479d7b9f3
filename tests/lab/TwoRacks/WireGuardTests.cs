using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

/// <summary>Racks whose hosts form a WireGuard mesh and use its addresses as their cluster addresses.</summary>
public sealed class WireGuardRackFixture : TwoRackFixture
{
    private const string Program = "/usr/bin/wireguard-go";

    protected override string[] Addresses => ["10.99.0.1", "10.99.0.2", "10.99.0.3"];

    protected override string? SkipReason => GetSkipReason();

    public static string? GetSkipReason() =>
        Machine.SkipReason
        ?? (
            File.Exists(Program) && File.Exists("/usr/bin/wg")
                ? null
                : "WireGuard not found. Run 'apt-get install wireguard-go wireguard-tools', or run 'tests/run' as root."
        );

    protected override async Task Prepare(IReadOnlyList<(Netns Space, string Address)> hosts)
    {
        const string KeyScript = "k=$(wg genkey); echo $k; echo $k | wg pubkey";
        var keys = new List<string[]>();
        foreach (var _ in hosts)
            keys.Add((await Shell.Run("sh", ["-c", KeyScript])).EnsureSuccess().Out.Trim().Split('\n'));
        for (var n = 0; n < hosts.Count; n++)
        {
            var peers = Enumerable
                .Range(0, hosts.Count)
                .Where(p => p != n)
                .Select(p =>
                    $"peer {keys[p][1]} allowed-ips {Addresses[p]}/32 endpoint {hosts[p].Address}:51820 "
                    + "persistent-keepalive 5"
                );
            var link = GetLinkName(n);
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
            ).EnsureSuccess();
            await hosts[n].Space.Ip($"addr add {Addresses[n]}/24 dev {link}", $"link set {link} up");
        }
    }

    /// <summary>
    /// Returns a unique link name per host. The control socket is named after the link, and all hosts share a file
    /// system.
    /// </summary>
    private static string GetLinkName(int host) => $"wg{host + 1}";
}

public sealed class WireGuardTests(WireGuardRackFixture racks) : IClassFixture<WireGuardRackFixture>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabHost.Clear(racks.H1, racks.H2, racks.H3);

    [WireGuardFact]
    public async Task Tunnels_use_WireGuard_when_the_cluster_addresses_are_on_it()
    {
        var (c1, c2, c3) = await TunnelTests.JoinContainers(racks, TunnelTests.NetworkArguments);
        await c1.AssertCanPing(await TunnelTests.GetAddresses(c2));
        var before = await GetEncryptedBytes();
        foreach (var address in await TunnelTests.GetAddresses(c3))
        {
            Assert.True(await c1.Namespace.CanReach(address, 20), address);
            Assert.Equal(1_000_000, await TunnelTests.TransferMegabyte(c3, address, from: c1));
        }

        Assert.True(await GetEncryptedBytes() - before > 2_000_000);
    }

    /// <summary>Returns the number of bytes h1 has sent through WireGuard.</summary>
    private async Task<long> GetEncryptedBytes()
    {
        var output = (await racks.H1.Namespace.Run("wg", "show", "wg1", "transfer")).EnsureSuccess().Out;
        return output.Trim().Split('\n').Sum(peer => long.Parse(peer.Split('\t')[2], CultureInfo.InvariantCulture));
    }

    private sealed class WireGuardFactAttribute : FactAttribute
    {
        public WireGuardFactAttribute() => Skip = WireGuardRackFixture.GetSkipReason();
    }
}
