using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Kills and restarts hosts of a three-host cluster and verifies that no second cluster forms.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class OneClusterTests : IAsyncLifetime
{
    private readonly ClusterHost[] _hosts;
    private readonly HashSet<string> _alone = [];
    private readonly OffsetClock _clock = new();

    public OneClusterTests()
    {
        var ports = FreePort.Take(3);
        _hosts =
        [
            .. Enumerable
                .Range(0, 3)
                .Select(n => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", ports[n], ports) { Clock = _clock }),
        ];
    }

    public async Task InitializeAsync()
    {
        foreach (var host in _hosts)
            await host.Start();
        await WaitForCluster(_hosts);
        await Eventually.True(
            () => _hosts.All(h => h.View.Host is { Cluster.Members.Count: 3, Voters.Length: 3 }),
            "every host has journaled all three members and voters"
        );
        _alone.Clear(); // the first host was alone until the others started
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
    }

    /// <summary>
    /// Akka.Remote on the peers refuses contact with a lost host's address for two seconds. The restarted seed must not
    /// conclude from this that the peers are down.
    /// </summary>
    [Fact]
    public async Task Restarted_first_seed_rejoins_the_existing_cluster()
    {
        for (var round = 0; round < 3; round++)
        {
            var lost = Task.WhenAny(
                _hosts[1..].Select(peer => ClusterLog.WaitForNext(peer.Port, $":{_hosts[0].Port}"))
            );
            await _hosts[0].Kill();
            await lost.Unwrap(); // a peer has logged the loss
            await _hosts[0].Start();
            await WaitForCluster(_hosts);
        }

        Assert.Empty(_alone);
        Assert.IsType<NetworkReply>(
            await _hosts[2].Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
    }

    /// <summary>
    /// Akka removes no member while another is unreachable, and admits a host only after its previous instance is
    /// removed.
    /// </summary>
    [Fact]
    [Trait("run", "full")]
    public async Task Restarted_host_rejoins_while_another_is_still_down()
    {
        await Task.WhenAll(_hosts[1].Kill(), _hosts[2].Kill());
        await _hosts[1].Start();
        await WaitForCluster(_hosts[0], _hosts[1]);
        await _hosts[2].Start();
        await WaitForCluster(_hosts);
        Assert.DoesNotContain(_alone, a => !a.EndsWith($":{_hosts[0].Port}", StringComparison.Ordinal));
    }

    /// <summary>
    /// Two hosts restart while the third accepts connections but does not reply. They are a majority, but must
    /// not conclude that the third host is down.
    /// </summary>
    [Fact]
    public async Task Majority_forms_no_second_cluster_while_a_running_host_is_unresponsive()
    {
        var others = _hosts[1..];
        await Task.WhenAll(others.Select(h => h.Kill()));
        var membership = (IInternalActorRef)
            await KillSwitch
                .Systems[_hosts[0].Port]
                .ActorSelection("/user/membership")
                .ResolveOne(TimeSpan.FromSeconds(30));
        membership.Suspend();
        await Task.WhenAll(others.Select(h => h.Start()));
        await Eventually.True(
            () =>
                others.All(h =>
                    h.ReadModels.Cluster.Current.Problem?.Contains("accepts TCP connections", StringComparison.Ordinal)
                    == true
                ),
            "both hosts wait for the silent host",
            seconds: 30
        );
        membership.Resume();
        var withoutTheFirst = 0;
        await Eventually.NoProblems(
            () =>
            {
                var members = others[0].ReadModels.Cluster.Current.Members;
                withoutTheFirst += members.Length > 0 && members.All(m => !IsFirst(m.Address)) ? 1 : 0;
                return others
                    .Select(h => h.ReadModels.Cluster.Current)
                    .Where(c => !c.Members.Any(m => IsFirst(m.Address)))
                    .Select(c => $"not in h1's cluster: {string.Join(", ", c.Members)} {c.Problem}");
            },
            seconds: 30
        );
        await WaitForCluster(_hosts);
        Assert.Equal(0, withoutTheFirst);

        bool IsFirst(string address) => address.EndsWith($":{_hosts[0].Port}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_that_finds_no_peers_forms_no_cluster_and_reports_the_missing_hosts()
    {
        await Task.WhenAll(_hosts.Select(h => h.Kill()));
        await _hosts[0].Start();
        await Eventually.True(
            () => Problems(_hosts[0]).Contains("waiting to rejoin its cluster (since", StringComparison.Ordinal),
            "h1 reports that it is waiting to rejoin"
        );
        Assert.True(Problems(_hosts[0]).Contains("h2 at 127.0.0.1:", StringComparison.Ordinal), Problems(_hosts[0]));
        _clock.MonotonicOffset += 2 * ClusterSearch.ResponseTimeout;
        await SearchRounds.AssertKeepsSearching(_hosts[0].ReadModels);
        Assert.Contains("Start the missing hosts", Problems(_hosts[0]), StringComparison.Ordinal);

        var refused = Assert.IsType<Refused>(await _hosts[0].Ask(new ForgetHostCommand("h2")));
        Assert.Equal(RefusalCodes.RegistryUnreachable, Assert.Single(refused.Reasons).Code);
        await Eventually.True(() => _hosts[0].View.Host.Cluster!.Members.Count == 2, "h1 no longer waits for h2");

        // One voter of three cannot run the registry, so it does not win the tie either.
        await SearchRounds.AssertKeepsSearching(_hosts[0].ReadModels);
    }

    [Fact]
    public async Task Host_that_waits_to_rejoin_serves_a_client_that_later_fails_over_to_the_others()
    {
        await Task.WhenAll(_hosts.Select(h => h.Kill()));
        await _hosts[0].Start();
        await using var client = IpvlanClient.Connect(
            new() { Contacts = [$"127.0.0.1:{_hosts[0].Port}"], Timeout = TimeSpan.FromSeconds(90) }
        );

        Assert.Equal("h1", (await client.Cluster()).Self.Name);
        Assert.Contains("waiting to rejoin its cluster", Problems(_hosts[0]), StringComparison.Ordinal);
        Assert.Contains((await client.Cluster()).Hosts, h => h is { Name: "h1", Status: "waiting" });
        await using (var events = client.ReadEvents<HostStarted>(EventCursor.Beginning).GetAsyncEnumerator())
        {
            Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(90)));
            Assert.Equal("h1", events.Current.Host);
        }

        await Task.WhenAll(_hosts[1..].Select(h => h.Start()));
        await WaitForCluster(_hosts);
        await _hosts[0].Kill();
        Assert.NotEqual("h1", (await client.Cluster()).Self.Name);
    }

    private static string Problems(ClusterHost host) => string.Join('\n', NodeProblems.List(host.ReadModels));

    private Task WaitForCluster(params ClusterHost[] hosts) =>
        Eventually.NoProblems(
            () =>
                RecordIsolatedHosts()
                ?? hosts
                    .Where(h =>
                        h.ReadModels.Cluster.Current is var c
                        && (
                            c.Registry is null
                            || c.Members.Count(m => m is { Status: "Up", Reachable: true }) != hosts.Length
                        )
                    )
                    .Select(h =>
                        $"h{Array.IndexOf(hosts, h) + 1}: "
                        + $"{string.Join(", ", h.ReadModels.Cluster.Current.Members)} "
                        + $"{h.ReadModels.Cluster.Current.Problem}"
                    ),
            seconds: 20
        );

    /// <summary>
    /// Records the hosts that are the only member of their cluster. Akka adds members to its view one at a time, so a
    /// host that is still joining may list only itself for an instant.
    /// </summary>
    /// <returns>Always null, so that it can be chained into a polling expression.</returns>
    private IEnumerable<string>? RecordIsolatedHosts()
    {
        _alone.UnionWith(
            _hosts
                .Select(h => h.ReadModels.Cluster.Current.Members)
                .Where(members => members is [{ IsSelf: true, Status: not "Joining" }])
                .Select(members => members[0].Address)
        );
        return null;
    }
}
