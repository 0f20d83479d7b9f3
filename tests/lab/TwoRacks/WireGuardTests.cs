using System.Globalization;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoRacks;

/// <summary>Racks whose hosts form a WireGuard mesh and use its addresses as their cluster addresses.</summary>
public sealed class WireGuardTests() : LabCluster(new(3) { HasTwoRacks = true })
{
    private const string Program = "/usr/bin/wireguard-go";

    [WireGuardFact]
    [Trait("run", "full")]
    public async Task Tunnels_use_WireGuard_when_the_cluster_addresses_are_on_it()
    {
        var (c1, c2, c3) = await RunContainers(TunnelTests.NetworkArguments);
        await c1.AssertCanPing(c2);
        var before = await GetEncryptedBytes();
        foreach (var address in await c3.GetAddresses())
        {
            Assert.True(await c1.Namespace.CanReach(address, 20), address);
            Assert.Equal(1_000_000, await TunnelTests.TransferMegabyte(c3, address, from: c1));
        }

        Assert.True(await GetEncryptedBytes() - before > 2_000_000);
    }

    /// <summary>
    /// The control socket is named after the link, and all hosts share a file system, so the names differ.
    /// </summary>
    protected override async Task Prepare()
    {
        const string KeyScript = "k=$(wg genkey); echo $k; echo $k | wg pubkey";
        var nodes = new List<(LabHost Host, string[] Keys, string Endpoint)>();
        foreach (var host in Hosts)
        {
            var keys = (await Shell.Run("sh", ["-c", KeyScript])).EnsureSuccess().Out.Trim().Split('\n');
            nodes.Add((host, keys, $"{host.Address}:51820"));
            host.Address = $"10.99.0.{nodes.Count}";
        }

        foreach (var (host, keys, _) in nodes)
        {
            var link = $"wg{host.Name[1..]}";
            var peers = nodes
                .Where(p => p.Host != host)
                .Select(p =>
                    $"peer {p.Keys[1]} allowed-ips {p.Host.Address}/32 endpoint {p.Endpoint} persistent-keepalive 5"
                );
            var script = $"""
                {Program} {link}
                echo {keys[0]} > /tmp/{link}.key
                wg set {link} listen-port 51820 private-key /tmp/{link}.key {string.Join(' ', peers)}
                rm /tmp/{link}.key
                """;
            (await host.Namespace.Run("sh", "-ec", script)).EnsureSuccess();
            await host.Namespace.Ip($"addr add {host.Address}/24 dev {link}", $"link set {link} up");
        }
    }

    /// <summary>Returns the number of bytes h1 has sent through WireGuard.</summary>
    private async Task<long> GetEncryptedBytes()
    {
        var output = (await H1.Namespace.Run("wg", "show", "wg1", "transfer")).EnsureSuccess().Out;
        return output.Trim().Split('\n').Sum(peer => long.Parse(peer.Split('\t')[2], CultureInfo.InvariantCulture));
    }

    private sealed class WireGuardFactAttribute : FactAttribute
    {
        public WireGuardFactAttribute() => Skip = Machine.GetSkipReason(Program, "/usr/bin/wg");
    }
}
