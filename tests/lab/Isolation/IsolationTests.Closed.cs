using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Isolation;

// The manual's table for closed networks. h1 masquerades like Docker, and translates its ports like kube-proxy.
public sealed partial class IsolationTests
{
    private const int FirstPort = 30000;

    [NatFact]
    [Trait("run", "full")]
    public async Task Every_cell_of_the_table_for_closed_networks_is_correct()
    {
        var table = ReadTable("### Closed networks");
        Assert.Equal(["l2", "l3", "l3s", "NAT"], table[0].Skip(1));
        var paths = (
            from row in table.Skip(1)
            from cell in table[0].Zip(row).Skip(1)
            from path in GetPaths(row[0], cell.First, cell.Second)
            select path
        )
            .Select((path, index) => path with { Port = FirstPort + index })
            .ToList();
        var file = Path.GetTempFileName();
        try
        {
            (await lab.H1.Namespace.Run("nft", FormatTranslations(paths))).EnsureSuccess();

            // An open NAT network is isolated from bridges.
            await AssertAll(
                paths.Select(p => p.CreateProbe(p.From == lab.Bridge && p.To == Nat.Source ? Reach.None : Reach.Full))
            );

            await SetPolicy("closed");
            await AssertAll([
                .. paths.Select(p => p.CreateProbe(p.NeedsRule ? Reach.None : Reach.Full)),
                .. GetLinkLocalProbes(),
            ]);
            var denied = await lab.H1.Ctl.RunChecked("policy denied");
            foreach (var path in paths.Where(p => p.From == lab.Bridge))
                Assert.Matches($"{path.Source} .* {path.Port}/tcp +denied", denied);

            await ApplyRules(paths.Where(p => p.NeedsRule));
            await AssertAll(paths.Select(p => p.CreateProbe(Reach.Full)));
            await AssertRepliesStop(paths.First(p => p.From == lab.Bridge), () => ApplyRules([]));
        }
        finally
        {
            await ApplyRules([]);
            await SetPolicy("open");
            await lab.H1.Namespace.Run("nft", "delete table inet translations");
            File.Delete(file);
        }

        async Task ApplyRules(IEnumerable<ClosedPath> allowed)
        {
            var rules =
                from path in allowed
                from target in path.RuleTargets
                select $"{{from: '{path.Source}', to: '{target}', ports: [{path.Port}/tcp, {path.Port}/udp]}}";
            await File.WriteAllTextAsync(file, $"name: lab\nallow: [{string.Join(",\n  ", rules)}]");
            await lab.H1.Ctl.RunChecked($"policy apply --prune -f {file}");
        }
    }

    private static string FormatTranslations(List<ClosedPath> paths)
    {
        var ports = paths
            .Where(p => p.Through is not null)
            .Select(p =>
                $"meta l4proto {{ tcp, udp }} th dport {p.Port} dnat {(p.IsIpv6 ? "ip6" : "ip")} to {p.Destination}"
            );
        return $$"""
            table inet translations {
              chain ports { {{string.Join("; ", ports)}}; }
              chain prerouting { type nat hook prerouting priority -100; fib daddr type local jump ports; }
              chain output { type nat hook output priority -100; fib daddr type local jump ports; }
              chain postrouting {
                type nat hook postrouting priority 99
                ct status dnat masquerade
                iifname {{IsolationFixture.BridgeLink}} masquerade
              }
            }
            """;
    }

    /// <summary>Closes or opens the networks of the table. Each command returns once it is in force.</summary>
    private async Task SetPolicy(string policy)
    {
        foreach (var network in new[] { "main0", "main1", "main2", "main3", "second0", "second1", "second2" })
            await lab.H1.Ctl.RunChecked($"network update -o policy={policy} {network}");
    }

    /// <summary>Asserts that the server of a masqueraded connection cannot send once its rule is gone.</summary>
    private async Task AssertRepliesStop(ClosedPath path, Func<Task> removeRules)
    {
        using var server = path.To.Namespace.Enter(() => new UdpClient(path.Port));
        using var client = path.From.Namespace.Enter(() => new UdpClient(0));
        client.Send([0], new IPEndPoint(IPAddress.Parse(path.Destination), path.Port));
        var host = (await server.ReceiveAsync().WaitAsync(Machine.ScaleTimeout(5))).RemoteEndPoint;
        Assert.NotEqual(path.Source, host.Address.ToString());
        server.Send([0], host);
        await client.ReceiveAsync().WaitAsync(Machine.ScaleTimeout(5));

        await removeRules();
        server.Send([0], host);
        await AssertAll(To(lab.GetHost(1, 0), Reach.Full, lab.GetMachine(0)));
        Assert.Equal(0, client.Available);
    }

    /// <summary>Returns probes from a closed L3S container's link-local address, which no rule can name.</summary>
    private IEnumerable<Probe> GetLinkLocalProbes() =>
        [
            new(
                "link-local source",
                L3s.Neighbour.Namespace,
                lab.H1.Namespace,
                L3s.HostEndpoint.Addresses[1],
                Reach.None
            )
            {
                IsFromLinkLocal = true,
            },
        ];

    private IEnumerable<ClosedPath> GetPaths(string row, string column, string cell)
    {
        Assert.True(cell is "Yes" or "Rule" or "n/a", $"The table has the unknown value '{cell}'.");
        var (mode, host) = (lab.Modes[column], lab.GetHost(1, 0));

        // A host reaches a container without NAT only through host_access.
        var (closed, ownHost) = mode == Nat ? (mode.Source, host) : (mode.Neighbour, mode.HostEndpoint);
        (Target From, Target To, Target? Through)[] ends = row switch
        {
            "From its network, on any host" => [(mode.Sibling, mode.Source, null), (mode.Remote[0], mode.Source, null)],
            "From its host's processes" => [(host, closed, null)],
            "From its host's processes, through a translated port" => [(host, closed, host)],
            "From another machine, through a translated port" => [(lab.GetMachine(0), closed, host)],
            "From a NAT container on its host, through a translated port" => [(lab.OtherNat, closed, host)],
            "From a NAT container on its host, masqueraded" => column == "l2" ? [(lab.OtherNat, closed, null)] : [],
            "From a bridge container on its host, masqueraded" => [(lab.Bridge, closed, null)],
            "To its host" => [(closed, ownHost, null)],
            "To a bridge container, through a translated port" => [(closed, lab.Bridge, ownHost)],
            _ => throw new LabException($"The table for closed networks has the unknown row '{row}'."),
        };
        Assert.True(ends.Length == 0 == (cell == "n/a"), $"{column}, '{row}' has {ends.Length} paths");
        return from end in ends
            from family in Enumerable.Range(0, 2)
            select new ClosedPath($"{column}, '{row}'", end.From, end.To, end.Through, family == 1, cell == "Rule");
    }

    /// <param name="Through">The addresses at which h1 translates the port, or null for a direct connection.</param>
    private sealed record ClosedPath(string Name, Target From, Target To, Target? Through, bool IsIpv6, bool NeedsRule)
    {
        public int Port { get; init; }

        public string Source => GetAddress(From);

        public string Destination => GetAddress(To);

        /// <summary>In L2 and L3 mode, a container checks its connections before the host translates them.</summary>
        public string[] RuleTargets => Through is null ? [Destination] : [Destination, GetAddress(Through)];

        public Probe CreateProbe(Reach expected) =>
            new(Name, From.Namespace, To.Namespace, Destination, expected)
            {
                Port = Port,
                Dialled = IPAddress.Parse(GetAddress(Through ?? To)),
            };

        private string GetAddress(Target target) => target.Addresses[IsIpv6 ? 1 : 0];
    }
}
