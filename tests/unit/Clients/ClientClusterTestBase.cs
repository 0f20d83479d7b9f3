using System.Collections.Concurrent;
using IpvlanActors.Client;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>A three-host cluster with the registry on the first host, and a client outside the cluster.</summary>
public abstract class ClientClusterTestBase : IAsyncLifetime
{
    private protected List<ClusterHost> Hosts { get; } = [];

    private protected IpvlanClient Client { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        var ports = FreePort.Take(3);
        for (var i = 0; i < 3; i++)
        {
            Hosts.Add(new($"h{i + 1}", $"10.0.0.{i + 1}", ports[i], ports));
            await Hosts[i].Start();
        }

        Client = IpvlanClient.Connect(
            new() { Contacts = [.. ports.Select(p => $"127.0.0.1:{p}")], Timeout = TimeSpan.FromSeconds(40) }
        );
        await Eventually.True(
            () =>
                Hosts.All(h =>
                    h.ReadModels.Catalogue.Current.Hosts.Count == 3
                    && h.View.Host.Voters.Length == 3
                    && h.ReadModels.Cluster.Current.Members.Count(m => m is { Status: "Up", Reachable: true }) == 3
                ),
            "all hosts are cluster members and voters",
            seconds: 60
        );
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        foreach (var host in Hosts)
            await host.DisposeAsync();
    }

    private protected ClusterHost HostNamed(string name) => Hosts[name[1] - '1'];

    private protected async Task<NetworkRef> CreateWebNetwork()
    {
        var network = await Client.CreateNetwork(
            new("web")
            {
                Subnets = ["10.1.0.0/16"],
                Options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
            }
        );
        await Eventually.True(
            () => Hosts.All(h => h.View.Networks.Count == 1),
            "the network is attached everywhere",
            seconds: 60
        );
        return network;
    }

    private protected async Task<EndpointInfo> Join(string host, string name, string ip = "")
    {
        HostNamed(host).Kernel.AddSandbox("/run/netns/" + name);
        return await Client.On(host).JoinEndpoint(new("web", name) { Name = name, Ip = ip });
    }

    private protected static async Task<IpvlanRefusedException> AssertRefused(Func<Task> request) =>
        await Assert.ThrowsAsync<IpvlanRefusedException>(request);
}

/// <summary>Subscribes to events and state changes through the client library and records every update.</summary>
internal sealed class Follower : IAsyncDisposable
{
    private readonly CancellationTokenSource _cancellation = new();
    private readonly Task _running;

    public Follower(IpvlanClient client, FollowFrom from) => _running = Run(client, from);

    public ConcurrentQueue<News> News { get; } = new();

    public IEnumerable<EventInfo> Events => News.SelectMany(n => n.Events);

    public IEnumerable<string> Names => Events.Select(e => e.Name);

    /// <summary>The current state, rebuilt from the received updates.</summary>
    public IReadOnlyDictionary<(ItemKind, string), ItemInfo> State
    {
        get
        {
            var state = new Dictionary<(ItemKind, string), ItemInfo>();
            foreach (var news in News)
            {
                if (news.StateReset)
                    state.Clear();
                foreach (var change in news.State)
                {
                    if (change.Value is null)
                        state.Remove((change.Kind, change.Key));
                    else
                        state[(change.Kind, change.Key)] = change.Value;
                }
            }

            return state;
        }
    }

    public FollowFrom Next => News.Last().Next;

    public async ValueTask DisposeAsync()
    {
        await _cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running.WaitAsync(TimeSpan.FromSeconds(20)));
        _cancellation.Dispose();
    }

    private async Task Run(IpvlanClient client, FollowFrom from)
    {
        await foreach (var news in client.Follow(from, _cancellation.Token))
            News.Enqueue(news);
    }
}
