using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>Types host/manual/tutorial-failover.md, and cuts the power of its hosts.</summary>
[Trait("run", "first")]
public sealed partial class FailoverTutorialTests() : FailoverLan(hosts: 3)
{
    private const string SiteAddress = "192.168.1.80";
    private const string DnsAddress = "192.168.1.53";

    private static readonly byte[] Query =
    [
        0,
        1,
        1,
        0,
        0,
        1,
        0,
        0,
        0,
        0,
        0,
        0,
        .. "\u0003app\aexample\0"u8,
        0,
        1,
        0,
        1,
    ];

    private readonly Queue<string> _blocks = new(
        CodeBlock().Matches(File.ReadAllText("host/manual/tutorial-failover.md")).Select(m => m.Groups[1].Value)
    );

    /// <summary>The timeout of a request, which is the resolution of a measured outage.</summary>
    private double _requestSeconds = 0.25;

    [TraefikFact("curl", DnsTools.DigProgram)]
    public async Task Website_survives_the_power_loss_of_the_host_with_its_address()
    {
        await StartSite();
        var holder = await FindHolder(SiteAddress);
        await AssertOutage($"site, {holder.Name} off", RequestPage, () => CutPower(holder));
        Assert.Equal(holder == H1 ? ["h3"] : ["h1", "h3"], await ListDiscoveredHosts(H3));
    }

    [TraefikFact("curl", DnsTools.DigProgram)]
    [Trait("run", "full")]
    public async Task Website_and_DNS_server_survive_the_power_loss_and_return_of_each_host()
    {
        await StartSite();
        await Rotate("site", SiteAddress, RequestPage, WaitForSite);
        await TypeBlock();
        await Eventually.Holds(async () => Assert.Empty(await H1.Ctl.Networks()), 20, Hosts);

        await SaveBlock("dns.yaml");
        await TypeBlock();
        Assert.Equal([SiteAddress], await TypeBlockUntilItSucceeds());
        await Rotate("DNS", DnsAddress, QueryName, WaitForDnsServers);
        await TypeBlock();
        Assert.Empty(_blocks);
        foreach (var host in Hosts)
            await Eventually.Holds(async () => Assert.Empty(await host.Ctl.Networks()), 20, Hosts);
    }

    private async Task StartSite()
    {
        await SaveBlock("site.yaml");
        await TypeBlock();
        Assert.Contains("site-proxy-1", (await TypeBlockUntilItSucceeds())[1], StringComparison.Ordinal);
        await WaitForSite();
    }

    /// <summary>Takes the hosts in an order that moves the address as often as possible.</summary>
    private async Task Rotate(string name, string address, Func<Task<bool>> request, Func<Task> waitUntilWhole)
    {
        await waitUntilWhole();
        for (var remaining = Hosts.ToList(); remaining.Count > 0; )
        {
            var holder = await FindHolder(address);
            var host = remaining.Contains(holder) ? holder : remaining[0];
            remaining.Remove(host);
            await AssertOutage($"{name}, {host.Name} off (holder {holder.Name})", request, () => CutPower(host));
            var successor = await FindHolder(address);

            // The hosts share one CPU, so a host that boots delays the responses of the others.
            _requestSeconds *= 4;
            await AssertOutage($"{name}, {host.Name} on", request, async () =>
            {
                await PowerOn(host);
                await WaitUntilSettled();
                await waitUntilWhole();
            });
            _requestSeconds /= 4;
            Assert.Equal(successor.Name, (await FindHolder(address)).Name);
        }
    }

    private async Task AssertOutage(string step, Func<Task<bool>> request, Func<Task> action)
    {
        var outage = await Outage.Measure(request, action);
        var line = $"{step}: requests failed for {outage.TotalSeconds:0.0} s\n";
        if (Machine.ResultsDirectory is { } results)
            await File.AppendAllTextAsync(Path.Combine(results, "failover.txt"), line);
        Assert.True(outage <= Machine.ScaleTimeout(5), line + string.Join('\n', Hosts.Select(h => h.Daemon.LogTail())));
    }

    /// <summary>Waits until both proxies reach both replicas.</summary>
    private Task WaitForSite() =>
        Eventually.Holds(
            async () =>
            {
                foreach (var proxy in new[] { H1.Address, H2.Address, SiteAddress })
                {
                    var first = await Get($"http://{proxy}/", "app.example", seconds: 1);
                    var second = await Get($"http://{proxy}/", "app.example", seconds: 1);
                    Assert.Equal((HttpStatusCode.OK, HttpStatusCode.OK), (first.Status, second.Status));
                    Assert.NotEqual(first.Body, second.Body);
                }
            },
            60,
            Hosts
        );

    private Task WaitForDnsServers() =>
        Eventually.Holds(
            async () =>
            {
                foreach (var host in Hosts)
                {
                    var container = await host.Docker!.Get("/containers/dns-dns-1/json");
                    var address = $"{container!["NetworkSettings"]!["Networks"]!["lan"]!["IPAddress"]}";
                    Assert.True(address.Length > 0 && await QueryName(address), $"no DNS server on {host.Name}");
                }
            },
            60,
            Hosts
        );

    /// <summary>Returns the host to which the client sends the packets for an address.</summary>
    private async Task<LabHost> FindHolder(string address)
    {
        var entry = (await Client.Run("ip", "neigh", "show", address)).Out;
        return Hosts.Single(host => entry.Contains(GetMac(host), StringComparison.Ordinal));
    }

    private async Task<bool> RequestPage() =>
        (await Get($"http://{SiteAddress}/", "app.example", _requestSeconds)).Status == HttpStatusCode.OK;

    private Task<bool> QueryName() => QueryName(DnsAddress);

    /// <summary>The socket is connected, so it accepts only a reply from the address that it queried.</summary>
    private async Task<bool> QueryName(string server)
    {
        using var socket = AddressEcho.Open(Client.Path, ProtocolType.Udp);
        using var timeout = new CancellationTokenSource(Machine.ScaleTimeout(_requestSeconds));
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(server), 53, timeout.Token);
            await socket.SendAsync(Query, timeout.Token);
            var reply = new byte[512];
            var length = await socket.ReceiveAsync(reply, timeout.Token);
            return reply.AsSpan(0, length).EndsWith(IPAddress.Parse(SiteAddress).GetAddressBytes());
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Saves a Compose file on every host, with that host's driver and socket.</summary>
    private async Task SaveBlock(string name)
    {
        var block = _blocks.Dequeue();
        foreach (var host in Hosts)
        {
            var volumes = $"{Traefik}:/traefik:ro\", \"{Path.GetDirectoryName(GetSocket(host))}";
            var text = block
                .Replace("driver: ipvland", $"driver: {GetDriver(host)}", StringComparison.Ordinal)
                .Replace("/run/ipvland-discovery", volumes, StringComparison.Ordinal);
            await File.WriteAllTextAsync(Path.Combine(GetFolder(host), name), text);
        }
    }

    private Task<List<string>> TypeBlock() => TypeLines(_blocks.Dequeue());

    private async Task<List<string>> TypeBlockUntilItSucceeds()
    {
        var (block, output) = (_blocks.Dequeue(), new List<string>());
        await Eventually.Holds(async () => output = await TypeLines(block), 30, Hosts);
        return output;
    }

    /// <summary>Runs each line on the machine that its prompt names, and returns their outputs.</summary>
    private async Task<List<string>> TypeLines(string block)
    {
        var outputs = new List<string>();
        foreach (var line in block.Split('\n').Select(line => line.Split("$ ", 2)))
        {
            outputs.Add(
                line[0] == "pc"
                    ? (await Client.Run("env", "no_proxy=*", "sh", "-c", line[1])).EnsureSuccess().Out.Trim()
                    : await Type(Hosts.Single(host => host.Name == line[0]), line[1])
            );
        }

        return outputs;
    }

    [GeneratedRegex("^```\\w+\n(.*?)\n```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}
