using System.Collections.Concurrent;
using IpvlanActors.Client;
using IpvlanActors.Client.Events;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Checks that folded events, the local view, its changes and a replay all equal the listings.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class CompleteViewTests : IAsyncLifetime
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<ClusterHost> _hosts = [];
    private readonly ConcurrentDictionary<(Type, string), object> _watched = new();
    private readonly List<(DateTimeOffset At, List<string> Lines)> _checkpoints = [];
    private readonly List<string> _contacts = [];

    /// <summary>The blocks of a forgotten host, whose addresses cannot be requested during their cooldown.</summary>
    private readonly List<string> _revoked = [];

    private IpvlanClient _client = null!;
    private int _count;

    private IEnumerable<ClusterHost> Running => _hosts.Where(host => host.IsRunning);

    public async Task InitializeAsync()
    {
        var ports = FreePort.Take(4);
        _hosts.AddRange(ports.Select((port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[..3])));
        await Task.WhenAll(_hosts.Select(host => host.Start()));
        await VotingCluster.Settle([.. _hosts], voters: 3);
        _contacts.AddRange(ports.Select(port => $"127.0.0.1:{port}"));
        _client = IpvlanClient.Connect(new() { Contacts = [.. _contacts] });
    }

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await _client.DisposeAsync();
        await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        _stop.Dispose();
    }

    [Fact]
    public async Task Views_equal_the_listings_after_random_changes_a_failover_compaction_and_a_lost_host()
    {
        var random = new Random(
            int.TryParse(Environment.GetEnvironmentVariable("IPVLAND_SEED"), out var seed) ? seed : 1
        );
        var (early, watch) = (Fold(), Watch());
        await ChangeAndCheck(random, early);

        var leader = _hosts.Single(host => host.ReadModels.Cluster.Current.IsRegistryHere);
        await leader.Kill();
        await Eventually.True(() => Running.Any(h => h.ReadModels.Cluster.Current.IsRegistryHere), "failover", 60);
        await leader.Start();
        await VotingCluster.Settle([.. _hosts], voters: 3);
        await ChangeAndCheck(random, early);
        foreach (var (at, lines) in _checkpoints)
            Assert.Equal(lines, Describe(await _client.GetPastState(at), isComplete: true));

        await Task.WhenAll(_hosts.Select(host => host.Compact()));
        var late = Fold();
        await ChangeAndCheck(random, late);
        var past = await _client.GetPastState(_checkpoints[0].At);
        Assert.All(past.Gaps, gap => Assert.Equal("compacted", gap.Reason));
        Assert.Contains(past.Gaps, gap => gap.Hosts.Count == _hosts.Count);

        var lost = _hosts.Single(host => !_hosts[0].View.Host.Voters.Contains(host.View.Host.Id!.Value));
        await Join(lost, (await _client.Networks())[0].Name, "");
        await lost.Kill();
        _revoked.AddRange((await _client.Blocks()).Where(b => b.Host == lost.Name).Select(b => b.Block));
        await Eventually.True(
            async () => (await _client.GetClusterState()).Endpoints.Any(e => e.Host == lost.Name && e.Stale),
            "the lost host's endpoints are stale"
        );
        Assert.Contains(lost.Name, Assert.Single((await _client.GetClusterState()).Warnings), StringComparison.Ordinal);
        await Eventually.True(
            async () => await Running.First().Ask(new ForgetHostCommand(lost.Name)) is not IpvlanActors.Runtime.Refused,
            "the host is forgotten"
        );
        await ChangeAndCheck(random, late);
        Assert.False(watch.IsCompleted);
    }

    [Fact]
    public async Task View_and_subscription_continue_after_a_host_is_restored()
    {
        var options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" };
        await _client.CreateNetwork(new("web") { Subnets = ["10.1.0.0/20"], Options = options });
        var host = _hosts[^1];
        await Join(host, "web", "");
        var backup = host.Backup();
        var (created, missed) = (new ConcurrentQueue<string>(), new ConcurrentQueue<string>());
        var reading = Task.Run(async () =>
        {
            var events = _client.ReadEvents<EndpointCreated>(
                EventCursor.Beginning,
                gap => missed.Enqueue(gap.Reason.Code),
                _stop.Token
            );
            await foreach (var change in events)
                created.Enqueue(change.Name);
        });
        var lost = await Join(host, "web", "");
        await AssertViewEqualsListings();
        await Eventually.True(() => created.Contains(lost.Name), "the event has arrived");

        await host.Kill();
        host.Restore(backup);
        await host.Start();
        await Eventually.True(() => missed.Contains("history-replaced"), "the restore is reported");
        await VotingCluster.Settle([.. _hosts], voters: 3);
        var later = await Join(host, "web", "");
        await Eventually.True(() => created.Contains(later.Name), "the subscription continues");
        await AssertViewEqualsListings();
        Assert.False(reading.IsCompleted);

        // The view counts only the connected host's endpoints. A contact may refer the client to any host, and even a
        // new view can lag behind a join.
        await Join(_hosts[0], "web", "");
        var all = (await List()).Count(line => line.StartsWith("endpoint", StringComparison.Ordinal));
        await using var other = IpvlanClient.Connect(new() { Contacts = [_contacts[0]] });
        var local = (await other.Endpoints()).Count;
        Assert.InRange(local, 0, all - 1);
        await Eventually.True(
            async () =>
                await other.GetClusterState() is var view
                && (view.Endpoints.Count, view.Networks.Single().Endpoints, view.Blocks.Sum(b => b.Used))
                    == (all, local, local),
            $"the view lists all {all} endpoints and counts the {local} local ones"
        );

        Task AssertViewEqualsListings() =>
            Eventually.True(
                async () =>
                {
                    var view = await _client.GetClusterState();
                    var lines = EventFold.Describe([.. view.Networks, .. view.Blocks, .. view.Endpoints]);
                    return !EventFold.Compare("the view", lines, await List()).Any();
                },
                "the view equals the listings"
            );
    }

    private static List<string> Describe(PastState state, bool isComplete)
    {
        Assert.True(state.IsComplete == isComplete, string.Join(' ', state.Gaps.Select(gap => gap.Text)));
        return [.. EventFold.Describe([.. state.Networks, .. state.Endpoints, .. state.Rules])];
    }

    private async Task ChangeAndCheck(Random random, Func<List<string>> readFold)
    {
        for (var step = 0; step < 40; step++)
        {
            try
            {
                await Change(random);
            }
            catch (IpvlanRefusedException e) when (e.Code is "network-in-use" or "address-in-use" or "network-unknown")
            {
                // A refused change must leave no trace in any view.
            }
        }

        var (problems, listed) = (new List<string>(), new List<string>());
        for (
            var waited = System.Diagnostics.Stopwatch.StartNew();
            waited.Elapsed.TotalSeconds < 40;
            await Task.Delay(50)
        )
        {
            listed = await List();
            var view = await _client.GetClusterState();
            problems =
            [
                .. EventFold.Compare("the fold", readFold(), listed),
                .. EventFold.Compare("the watch", EventFold.Describe(_watched.Values), listed),
                .. EventFold.Compare(
                    "the view",
                    EventFold.Describe([.. view.Networks, .. view.Blocks, .. view.Endpoints, .. view.Rules]),
                    listed
                ),
            ];
            if (problems.Count == 0)
                break;
        }

        Assert.True(problems.Count == 0, string.Join('\n', problems));
        Assert.All(["network", "block", "endpoint"], kind =>
            Assert.Contains(listed, line => line.StartsWith(kind, StringComparison.Ordinal))
        );
        var at = DateTimeOffset.UtcNow;
        _checkpoints.Add((at, listed.FindAll(line => !line.StartsWith("block", StringComparison.Ordinal))));
        await Eventually.True(() => DateTimeOffset.UtcNow > at.AddMilliseconds(1), "later events have a later time");
    }

    private async Task<List<string>> List()
    {
        List<object> items = [.. await _client.Networks(), .. await _client.Blocks(), .. await _client.Rules()];
        foreach (var host in Running)
            items.AddRange(await _client.On(host.Name).Endpoints());
        return [.. EventFold.Describe(items)];
    }

    private async Task Change(Random random)
    {
        var host = Running.ElementAt(random.Next(Running.Count()));
        var client = _client.On(host.Name);
        var networks = (await client.Networks()).OrderBy(n => n.Name, StringComparer.Ordinal).ToList();
        var endpoints = (await client.Endpoints()).OrderBy(e => e.Name, StringComparer.Ordinal).ToList();
        var network = networks.ElementAtOrDefault(random.Next(networks.Count));
        var endpoint = endpoints.ElementAtOrDefault(random.Next(endpoints.Count));
        var rule = new PolicyRule("any", network?.Name ?? "") { Ports = [$"{80 + random.Next(2)}/tcp"] };
        var number = ++_count;
        await (
            (network is null ? 0 : random.Next(12)) switch
            {
                0 => client.CreateNetwork(
                    new($"n{number}")
                    {
                        Subnets = [$"10.{number}.0.0/20"],
                        Options = new Dictionary<string, string>
                        {
                            ["parent"] = "eth0",
                            ["ipvlan_mode"] = "l3",
                            ["policy"] = "closed",
                        },
                    }
                ),
                1 when networks.Count > 1 => client.RemoveNetwork(network!.Id),
                2 => client.UpdateNetwork(new(network!.Id) { AddSubnets = [$"10.{number}.16.0/20"] }),
                3 or 4 => client.ChangePolicy(new() { Allow = [rule] }),
                5 when (await client.Rules()) is [var first, ..] => client.ChangePolicy(new() { Remove = [first] }),
                6 when endpoint is { State: "joined" } => client.LeaveEndpoint(endpoint.Id),
                7 when endpoint is not null => client.RemoveEndpoint(endpoint.Id),
                8 or 9 when !_revoked.Contains(network!.Subnets[0].Replace("/20", "/26", StringComparison.Ordinal)) =>
                    Join(
                        host,
                        network!.Id,
                        network.Subnets[0].Replace(".0/20", $".{random.Next(2, 60)}", StringComparison.Ordinal)
                    ),
                _ => (Task)Join(host, network!.Id, ""),
            }
        );
    }

    private Task<EndpointInfo> Join(ClusterHost host, string network, string ip)
    {
        var name = $"c{++_count}";
        host.Kernel.AddSandbox($"/run/netns/{name}");
        return _client.On(host.Name).JoinEndpoint(new(network, name) { Name = name, Ip = ip });
    }

    /// <summary>Folds the events from the beginning, and returns a function that reads the result.</summary>
    private Func<List<string>> Fold()
    {
        var fold = new EventFold();
        var reading = Task.Run(async () =>
        {
            await foreach (var change in _client.ReadEvents<IpvlanEvent>(EventCursor.Beginning, Ignore, _stop.Token))
            {
                lock (fold)
                    fold.Apply(change);
            }
        });
        return () =>
        {
            Assert.False(reading.IsCompleted, $"{reading.Exception}");
            lock (fold)
                return [.. fold.Lines];
        };

        static void Ignore(EventsMissed missed) => Assert.Equal("host-unknown", missed.Reason.Code);
    }

    private async Task Watch()
    {
        await foreach (var change in _client.WatchCluster(_stop.Token))
        {
            if (change.GetType().GenericTypeArguments is not [var type])
                continue;
            var (key, before, after) = ((type, (string)Get("Key")!), Get("Before"), Get("After"));
            Assert.Equal(before is null, !_watched.ContainsKey(key));
            if (after is null)
                _watched.TryRemove(key, out _);
            else
                _watched[key] = after;

            object? Get(string property) => change.GetType().GetProperty(property)!.GetValue(change);
        }
    }
}
