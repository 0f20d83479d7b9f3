using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>
/// Hosts on loopback whose first three are the seeds. It has one network, in which each join claims a block.
/// </summary>
internal sealed class VotingCluster : IAsyncDisposable
{
    private readonly List<Prefix> _blocks = [];
    private int _joins;

    public VotingCluster(int count, int maxMembers = 7, double voterTimeout = 60)
    {
        var ports = FreePort.Take(count);
        All =
        [
            .. ports.Select(
                (port, i) =>
                    new ClusterHost($"h{i + 1}", $"10.0.0.{i + 1}", port, ports[..3])
                    {
                        Machine = $"m{i + 1}",
                        MaxMembers = maxMembers,
                        VoterTimeout = TimeSpan.FromSeconds(voterTimeout),
                    }
            ),
        ];
    }

    public ClusterHost[] All { get; }

    public ClusterHost[] Without(params ClusterHost[] hosts) => [.. All.Except(hosts)];

    /// <returns>The leader.</returns>
    public async Task<ClusterHost> Start()
    {
        await Task.WhenAll(All.Select(h => h.Start()));
        var leader = await Settle(All, voters: 3);
        var create = TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        Assert.IsType<NetworkReply>(await All[0].Ask(create));
        await Eventually.True(() => All.All(h => h.View.Networks.Count == 1), "the network is attached");
        return leader;
    }

    /// <summary>Has a host claim a block, and checks that no earlier claim got the same one.</summary>
    public async Task<Prefix> Claim(ClusterHost host)
    {
        var number = Interlocked.Increment(ref _joins);
        var block = await host.Join("web", $"c{number}", ip: $"10.1.{number}.10");
        lock (_blocks)
        {
            Assert.DoesNotContain(block, _blocks);
            _blocks.Add(block);
        }

        return block;
    }

    /// <summary>Waits until the hosts agree on a leader and on voters among them, and returns that leader.</summary>
    public static async Task<ClusterHost> Settle(ClusterHost[] hosts, int voters)
    {
        ClusterHost? leader = null;
        await Eventually.NoProblems(() =>
        {
            leader = hosts.FirstOrDefault(h => h.ReadModels.Cluster.Current.IsRegistryHere);
            var chosen = leader?.View.Host.Voters ?? [];
            return from host in hosts
                let problems = string.Join(' ', NodeProblems.List(host.ReadModels))
                where
                    problems.Length > 0
                    || host.ReadModels.Cluster.Current.Registry != $"ipvland@127.0.0.1:{leader?.Port}"
                    || !host.View.Host.Voters.SequenceEqual(chosen)
                    || chosen.Length != voters
                    || chosen.Except(hosts.Select(h => h.View.Host.Id!.Value)).Any()
                select $"{host.Port}: {problems} registry {host.ReadModels.Cluster.Current.Registry}, "
                    + $"{host.View.Host.Voters.Length} voters";
        });
        return leader!;
    }

    public static Task<object> Run(ClusterHost host, INodeCommand command) =>
        host.Node.Commands.Ask(command, TimeSpan.FromSeconds(60));

    public static string NameOf(ClusterHost host) => host.Node.Context.HostName;

    public async ValueTask DisposeAsync() => await Task.WhenAll(All.Select(h => h.DisposeAsync().AsTask()));
}
