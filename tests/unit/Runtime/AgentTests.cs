using System.Diagnostics;
using Akka.Actor;
using Akka.Actor.Dsl;
using IpvlanActors.Client;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests a cluster of two members (h1 and h2) and three agents. The only seed of h5 is an agent.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class AgentTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly ClusterHost[] _hosts;
    private readonly OffsetClock _lastHostClock = new();

    public AgentTests()
    {
        var ports = FreePort.Take(5);
        _hosts =
        [
            .. ports.Select(
                (port, n) =>
                    new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, n < 4 ? ports[..2] : [ports[3]])
                    {
                        MaxMembers = 2,
                        KeepsOneVoter = true, // a third voter would become a member
                        Clock = n == 4 ? _lastHostClock : TimeProvider.System,
                    }
            ),
        ];
    }

    public async Task InitializeAsync()
    {
        await Task.WhenAll(_hosts[..2].Select(h => h.Start()));
        await WaitForCluster(_hosts[..2]);
        await Task.WhenAll(_hosts[2..].Select(h => h.Start()));
        await WaitForCluster(_hosts);
        Assert.Equal([false, false, true, true, true], _hosts.Select(IsAgent));
        await CreateNetwork(_hosts[4], "web", "10.1.0.0/16", _hosts);
    }

    public Task DisposeAsync() => Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));

    [Fact]
    public async Task Agents_work_like_members_and_replace_a_failed_member_without_reconnecting()
    {
        var systems = _hosts.Select(h => KillSwitch.Systems[h.Port]).ToList();
        await JoinAndWaitForRoutes(_hosts[2], "web", _hosts);
        var refused = Assert.IsType<Refused>(await _hosts[3].Ask(new RemoveNetworkCommand("web")));
        Assert.Equal(RefusalCodes.NetworkInUse, Assert.Single(refused.Reasons).Code);
        await AssertClientReachesOneAgentThroughAnother();
        await AssertFailureIsReportedToAllHosts();
        await AssertOverloadedMembersKeepTheirSeatsAndAgents();

        await _hosts[1].Kill();

        ClusterHost[] rest = [_hosts[0], .. _hosts[2..]];
        await JoinAndWaitForRoutes(_hosts[4], "web", rest);
        await Eventually.True(() => rest.Count(IsAgent) == 2, "an agent becomes a member", seconds: 60);
        await WaitForCluster(rest);
        await JoinAndWaitForRoutes(_hosts[0], "web", rest);
        Assert.Equal(systems, _hosts.Select(h => KillSwitch.Systems[h.Port]));
    }

    [Fact]
    public async Task Agent_stops_registering_but_notices_a_clock_step_and_takes_part_in_a_recovery()
    {
        var (leader, agent) = (_hosts[0], _hosts[4]);

        // A renewal repeats the last reply, whereas a registration would get the registry's later version.
        await Eventually.True(() => agent.ReadModels.Accepted.Current.Version > 0, "the agent registers");
        var round = 0;
        do
        {
            Assert.True(++round < 6, "the agent keeps registering");
            await CreateNetwork(leader, $"n{round}", $"10.{10 + round}.0.0/16", _hosts);
            await agent.ReadModels.Accepted.NextChange.WaitAsync(Timeout);
        } while (agent.ReadModels.Accepted.Current.Version >= agent.ReadModels.Catalogue.Current.Version);

        _lastHostClock.WallOffset = TimeSpan.FromSeconds(-20);
        await Eventually.True(
            () => agent.ReadModels.Clock.Current.Offset?.Exceeds(ClockOffset.MaxSkew) == true,
            "the agent reports its clock"
        );

        await leader.Stop();
        leader.LoseJournal();
        await leader.Start();
        await WaitForCluster(_hosts);
        await Eventually.True(
            () => leader.ReadModels.Catalogue.Current.Networks.Count == round + 1,
            "the registry recovers from the agents' reports",
            seconds: 60
        );
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Quorum_of_agents_re_forms_the_cluster_without_its_members_and_seeds()
    {
        await Eventually.True(
            () => _hosts.All(h => h.View.Host.Cluster?.Members.Count(m => m.Address.Length > 0) == 5),
            "all hosts remember each other"
        );
        await Task.WhenAll(_hosts.Select(h => h.Kill()));

        await Task.WhenAll(_hosts[2..].Select(h => h.Start()));
        await WaitForCluster(_hosts[2..]);

        await Task.WhenAll(_hosts[..2].Select(h => h.Start()));
        await WaitForCluster(_hosts);
        await JoinAndWaitForRoutes(_hosts[3], "web", _hosts);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Agents_keep_their_routes_and_reattach_when_all_members_restart()
    {
        await JoinAndWaitForRoutes(_hosts[2], "web", _hosts);
        var before = _hosts[3].Kernel.ToString();

        await Task.WhenAll(_hosts[..2].Select(h => h.Kill()));
        await Eventually.True(() => _hosts[3].ReadModels.Cluster.Current.Problem is not null, "the agent reports it");
        Assert.Equal(before, _hosts[3].Kernel.ToString());

        await Task.WhenAll(_hosts[..2].Select(h => h.Start()));
        await WaitForCluster(_hosts);
        await JoinAndWaitForRoutes(_hosts[4], "web", _hosts);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Agent_can_be_promoted_and_a_stopped_agent_can_be_forgotten()
    {
        await JoinAndWaitForRoutes(_hosts[4], "web", _hosts);
        var promoted = await _hosts[2].Ask(new PromoteHostCommand());
        Assert.True(promoted is PromotedReply, (promoted as Refused)?.Reasons[0].Text);
        await WaitForCluster(_hosts);
        await CreateNetwork(_hosts[3], "db", "10.2.0.0/16", _hosts);
        var refused = Assert.IsType<Refused>(await _hosts[3].Ask(new ForgetHostCommand("h5")));
        Assert.Equal(RefusalCodes.HostAlive, Assert.Single(refused.Reasons).Code);

        await _hosts[4].Stop();
        await WaitForCluster(_hosts[..4]);

        Assert.IsType<HostReply>(await _hosts[3].Ask(new ForgetHostCommand("h5")));
        await Eventually.True(
            () => !_hosts[3].Kernel.ToString().Contains("via 10.0.0.5", StringComparison.Ordinal),
            "the forgotten agent's route is removed"
        );
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Copy_of_an_agent_is_fenced_even_if_its_clock_is_behind()
    {
        await using var copy = new ClusterHost("h3", "10.0.0.9", FreePort.Next(), _hosts[0].Port)
        {
            MaxMembers = 2,
            Clock = new OffsetClock { WallOffset = TimeSpan.FromHours(-1) },
        };
        copy.CopyJournalFrom(_hosts[2]);
        await copy.Start();

        await Eventually.True(() => copy.Node.Context.Ended.Task.IsCompleted, "the copy gives up its ID", seconds: 60);
        Assert.False(_hosts[2].Node.Context.Ended.Task.IsCompleted);
        await JoinAndWaitForRoutes(_hosts[2], "web", _hosts);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Routes_are_distributed_after_the_relay_and_uplink_actors_restart()
    {
        foreach (var (host, actor) in _hosts.Zip([RelayActor.Name, RelayActor.Name, UplinkActor.Name]))
        {
            var target = await KillSwitch.Systems[host.Port].ActorSelection($"/user/{actor}").ResolveOne(Timeout);
            ((IInternalActorRef)target).Suspend();
            ((IInternalActorRef)target).Restart(new InvalidOperationException("injected"));
        }

        await JoinAndWaitForRoutes(_hosts[2], "web", _hosts);
        await JoinAndWaitForRoutes(_hosts[0], "web", _hosts);
    }

    private async Task AssertClientReachesOneAgentThroughAnother()
    {
        await using var client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{_hosts[4].Port}"] });
        _hosts[3].Kernel.AddSandbox("/run/netns/remote");
        await client.On("h4").JoinEndpoint(new("web", "remote") { Name = "remote" });
        Assert.Single(_hosts[3].View.Endpoints);
    }

    private async Task AssertFailureIsReportedToAllHosts()
    {
        var reports = _hosts
            .Select(host =>
            {
                var received = new TaskCompletionSource<PeerFailureReported>(
                    TaskCreationOptions.RunContinuationsAsynchronously
                );
                var listener = host.Node.System.ActorOf(a =>
                    a.Receive<PeerFailureReported>((r, _) => received.TrySetResult(r))
                );
                host.Node.System.EventStream.Subscribe(listener, typeof(PeerFailureReported));
                return received.Task;
            })
            .ToList();

        _hosts[4].Node.System.EventStream.Publish(new PeerFailureDetected(Domains.HostA));

        Assert.All(await Task.WhenAll(reports).WaitAsync(Timeout), r => Assert.Equal(Domains.HostA, r.Host));
    }

    /// <summary>Suspends the members' heartbeats and relays for longer than the normal timeout of 3.5 s.</summary>
    private async Task AssertOverloadedMembersKeepTheirSeatsAndAgents()
    {
        var actors = await Task.WhenAll(
            from host in _hosts[..2]
            from path in new[] { $"/user/{RelayActor.Name}", "/system/cluster/heartbeatReceiver" }
            select KillSwitch.Systems[host.Port].ActorSelection(path).ResolveOne(Timeout)
        );
        var suspended = actors.Cast<IInternalActorRef>().ToList();
        suspended.ForEach(actor => actor.Suspend());
        for (var elapsed = Stopwatch.StartNew(); elapsed.Elapsed < TimeSpan.FromSeconds(6); await Task.Delay(100))
            Assert.All(_hosts, h => Assert.Equal(5, h.ReadModels.Cluster.Current.Members.Count(m => m.Reachable)));
        suspended.ForEach(actor => actor.Resume());
        Assert.Equal([false, false, true, true, true], _hosts.Select(IsAgent));
    }

    private static bool IsAgent(ClusterHost host) =>
        host.ReadModels.Cluster.Current.Members.Any(m => m is { IsSelf: true, IsAgent: true });

    private static Task WaitForCluster(ClusterHost[] hosts) =>
        Eventually.NoProblems(
            () =>
                hosts
                    .Select(h => h.ReadModels.Cluster.Current)
                    .Where(c =>
                        c.Members.Count(m => m is { Status: "Up" or "WeaklyUp", Reachable: true }) != hosts.Length
                    )
                    .Select(c => $"{string.Join(", ", c.Members)} {c.Problem}"),
            seconds: 60
        );

    private static async Task CreateNetwork(ClusterHost on, string name, string subnet, ClusterHost[] hosts)
    {
        var created = Assert.IsType<NetworkReply>(
            await on.Ask(TestNode.BuildCreate(name, subnet, ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(
            () => hosts.All(h => h.View.Networks.ContainsKey(created.Network)),
            "all hosts attach it"
        );
    }

    private async Task JoinAndWaitForRoutes(ClusterHost on, string network, ClusterHost[] hosts)
    {
        var route = $"{await on.Join(network, "c1")} via 10.0.0.{Array.IndexOf(_hosts, on) + 1}";
        await Eventually.True(
            () => hosts.All(h => h == on || h.Kernel.ToString().Contains(route, StringComparison.Ordinal)),
            $"all hosts install {route}"
        );
    }
}
