using IpvlanActors.Client;
using IpvlanActors.Domain.Flows;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Flows;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Flows;

/// <summary>Tests flows and traffic across two hosts, through the .NET client.</summary>
[Trait("run", "ci")]
public sealed class FlowClusterTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;

    public FlowClusterTests()
    {
        var ports = FreePort.Take(2);
        _hosts = [.. ports.Select((port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[0]))];
    }

    public Task InitializeAsync() => Task.WhenAll(_hosts.Select(h => h.Start()));

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Client_lists_the_flows_and_traffic_of_all_hosts_and_learns_what_is_missing()
    {
        var (h1, h2) = (_hosts[0], _hosts[1]);
        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{h1.Port}"] });
        await Eventually.True(() => _hosts.All(h => h.ReadModels.Catalogue.Current.Hosts.Count == 2), "both register");
        var create = TestNode.BuildCreate("shop", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var network = Assert.IsType<NetworkReply>(await h1.Ask(create)).Network;
        await Eventually.True(() => h2.View.Networks.ContainsKey(network), "h2 attaches the network");
        var (web, db) = (await Join(h1, "web"), await Join(h2, "db"));
        await Eventually.True(() => h1.ReadModels.Directory.Current.Count == 2, "h1 lists both");
        h2.Flows.Connections = [Connect(web, 5432), Connect(web, 5432)];
        h2.Flows.Counters["/run/netns/db"] = new(10, 20, 1, 2, 3);

        var flows = await client.Flows(new() { From = "web", Network = "shop" });
        var flow = new FlowInfo("shop/web", "shop/db", "5432/tcp", "answered") { Network = "shop", Connections = 2 };
        Assert.Equal([flow with { Bytes = 14 }], flows.Flows);
        Assert.Contains(
            "'ipvlanctl network update shop -o dns=on'",
            Assert.Single(flows.Gaps),
            StringComparison.Ordinal
        );
        Assert.Equal(
            [("db", "h2", 10, 20, 1, 2, 3), ("web", "h1", 0L, 0L, 0L, 0L, 0L)],
            (await client.Traffic()).Endpoints.Select(e =>
                (e.Name, e.Host, e.ReceivedBytes, e.SentBytes, e.ReceivedPackets, e.SentPackets, e.Drops)
            )
        );
        await Assert.ThrowsAsync<IpvlanRefusedException>(() => client.Traffic("shpo"));

        // The largest reply passes the cluster's protocol, and the client gets as much of it as fits.
        h2.Flows.Connections = [.. Enumerable.Range(1, FlowCollector.MaxRows + 1).Select(n => Connect(web, (ushort)n))];
        flows = await client.Flows();
        Assert.Contains("host h2 sent only the largest 10000 of 10001 rows. Select one network.", flows.Gaps);
        Assert.StartsWith(
            $"only the first {flows.Flows.Count} of 10000 rows",
            flows.Gaps[^1],
            StringComparison.Ordinal
        );

        h2.Flows.OnRead = _ => throw new IOException("setns failed");
        var traffic = await client.Traffic();
        Assert.Equal(["host h2 could not read 1 of its containers: setns failed"], traffic.Gaps);
        Assert.Equal("web", Assert.Single(traffic.Endpoints).Name);

        SeenConnection Connect(Domain.Addressing.Ip from, ushort port) =>
            new(from, db, PortRange.Of(PortRange.Tcp, port), IsAnswered: true, Bytes: 7);

        async Task<Domain.Addressing.Ip> Join(ClusterHost host, string name)
        {
            host.Kernel.AddSandbox($"/run/netns/{name}");
            var endpoint = await client.JoinEndpoint(new("shop", name) { Host = host.Name, Name = name });
            return I(endpoint.Addresses[0].Split('/')[0]);
        }
    }
}
