using System.Net;
using Akka.Actor;
using IpvlanActors.Client;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.History;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests host queries, whois and replay in a cluster of one member (h1) and two agents.</summary>
[Trait("run", "ci")]
public sealed class WhoisClusterTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly ClusterHost[] _hosts;
    private IpvlanClient _client = null!;

    public WhoisClusterTests()
    {
        var ports = FreePort.Take(3);
        _hosts =
        [
            .. ports.Select(
                (port, n) => new ClusterHost($"h{n + 1}", $"10.0.0.{n + 1}", port, ports[0]) { MaxMembers = 1 }
            ),
        ];
    }

    public async Task InitializeAsync()
    {
        foreach (var host in _hosts)
            await host.Start();
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Cluster.Current.Members.Count(m => m.Reachable) == 3),
            "all hosts see each other",
            seconds: 60
        );
        Assert.Equal(2, _hosts[0].ReadModels.Cluster.Current.Members.Count(m => m.IsAgent));
        _client = IpvlanClient.Connect(new() { Contacts = [$"127.0.0.1:{_hosts[0].Port}"] });
        await _client.CreateNetwork(
            new("web")
            {
                Subnets = ["10.1.0.0/16"],
                Options = new Dictionary<string, string> { ["parent"] = "eth0", ["ipvlan_mode"] = "l3" },
            }
        );
        await Eventually.True(
            () => _hosts.All(h => h.View.Networks.Count == 1 && h.ReadModels.Catalogue.Current.Hosts.Count == 3),
            "the network is attached everywhere"
        );
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await Task.WhenAll(_hosts.Select(h => h.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task Whois_finds_former_holders_on_other_hosts_and_names_the_hosts_that_it_cannot_search()
    {
        await _hosts[1].Join("web", "old", "10.1.7.9");
        await _client.On("h2").RemoveEndpoint("old");
        await _hosts[0].Join("web", "new", "10.1.7.9");

        var report = await _client.On("h3").Whois("10.1.7.9");
        Assert.Empty(report.Gaps);
        Assert.Equal(
            ["new h1 web active", "old h2 web removed"],
            report.Entries.Select(e => $"{e.Name} {e.Host} {e.Network} {e.State}")
        );
        var old = report.Entries[1];
        Assert.StartsWith("service at ", old.EndedBy, StringComparison.Ordinal);
        Assert.Equal(old.EndpointId, Assert.Single((await _client.Whois("10.1.7.9", old.Until)).Entries).EndpointId);
        Assert.Equal("limit", Assert.Single((await _client.Whois("10.1.7.9", limit: 1)).Gaps).Reason);
        var invalid = await Assert.ThrowsAsync<IpvlanRefusedException>(() => _client.Whois("10.1.7.999"));
        Assert.Equal(RefusalCodes.AddressInvalid, invalid.Code);
        await AssertClientFollowsATimeRange(old.Until!.Value);
        await AssertQueryGuards();

        var socket = Path.Combine(_hosts[2].Folder, "api.sock");
        await using var api = await ApiServer.Start(new(_hosts[2].Node, CreateSettings(socket), 0, default));
        var table = await Tool.Run($"whois OLD --at {TimeArgument.Format(old.From)}", socket);
        Assert.Equal((0, false), (table.Code, table.Error.Contains("incomplete", StringComparison.Ordinal)));
        Assert.Matches(@"^NAME .*\nold +10\.1\.7\.9 +h2 +web +removed +20\S+ \S+Z +20\S+ \S+Z +ipvland\n$", table.Out);

        await Voting.VotingCluster.Settle(_hosts, voters: 3); // Otherwise the registry may need h2.
        await _hosts[1].Kill();
        await Eventually.True(
            () =>
                _hosts.Except([_hosts[1]]).All(h => h.ReadModels.Cluster.Current.Members.Count(m => m.Reachable) == 2),
            "h2 is unreachable"
        );
        Assert.Equal(
            new CtlRunResult(
                0,
                "new\n",
                "ipvlanctl: note: the result may be incomplete: no reply from host h2. "
                    + "Any endpoints listed for it are only its last known ones. "
                    + "Check 'ipvlanctl cluster status'.\n"
            ),
            await Tool.Run("whois 10.1.7.9 --format {{.name}}", socket)
        );

        Assert.Null((await _hosts[0].Ask(new ForgetHostCommand("h2")) as Refused)?.Reasons[0].Text);
        await Eventually.True(() => _hosts[0].ReadModels.Catalogue.Current.Hosts.Count == 2, "h2 is forgotten");
        await Eventually.True(() => _hosts[0].ReadModels.Cluster.Current.Members.Length == 2, "h2 is no member");
        Assert.Equal("forgotten", Assert.Single((await _client.On("h1").Whois("old")).Gaps).Reason);
    }

    [Fact]
    public async Task Commands_replay_all_hosts_to_a_past_time_and_name_the_hosts_that_are_missing()
    {
        var socket = Path.Combine(_hosts[2].Folder, "api.sock");
        await using var api = await ApiServer.Start(new(_hosts[2].Node, CreateSettings(socket), 0, default));
        await Voting.VotingCluster.Settle(_hosts, voters: 3);
        var start = await GetTime();
        await Run("network update -o policy=closed web");
        await _hosts[1].Join("web", "db", "10.1.7.9");
        await _hosts[0].Join("web", "app", "10.1.8.9");
        await Run("policy allow web/app web/db 5432");
        var then = await GetTime();
        await _client.On("h2").RemoveEndpoint("db");
        await Run("policy rm web/app web/db 5432");
        await Run("network create --subnet 10.2.0.0/16 later");

        const string Endpoints = "endpoint ls --format {{.name}}@{{.host}}";
        Assert.Equal("app@h1\ndb@h2\n", await Run($"{Endpoints} --at {then}"));
        Assert.Equal("", await Run($"{Endpoints} --at {start}"));
        Assert.Equal("app@h1\n", await Run($"{Endpoints} --at 0s"));
        Assert.Equal("web:2\n", await Run($"network ls --at {then} --format {{{{.name}}}}:{{{{.endpoints}}}}"));
        Assert.Matches("web/app +web/db +5432/tcp", await Run($"policy ls --at {then}"));
        Assert.Matches("from.*web/app.*to.*web/db.*5432", await Run($"policy export --at {then}"));
        Assert.Contains(
            "Specify a past time",
            (await Tool.Run("network ls --at -1h", socket)).Error,
            StringComparison.Ordinal
        );

        string[] expected =
        [
            "h2 EndpointCreated",
            "h1 EndpointCreated",
            "registry PolicyChanged",
            "h2 EndpointRemoved",
        ];
        var merged = await Run($"events --all-hosts --since {start} --format {{{{.host}}}}_{{{{.name}}}}");
        Assert.Equal(expected, merged.Replace('_', ' ').Split('\n').Intersect(expected));
        Assert.Equal(
            "AddressAllocated\nEndpointCreated\nEndpointJoined\nEndpointLeft\nEndpointRemoved\nAddressReleased\n",
            await Run("events --all-hosts --endpoint db --format {{.name}}")
        );
        Assert.Equal("app\ndb\n", await Run($"whois 10.1.0.0/16 --at {then[..10]}Z --format {{{{.name}}}}"));
        Assert.Equal("db\n", await Run($"whois 10.1.7.0/24 --at {start}/0s --format {{{{.name}}}}"));
        Assert.Equal("", (await Tool.Run("whois 10.1.7.0/24 --at 2h/1h --format {{.name}}", socket)).Out);

        var reversed = await Tool.Run("whois db --at 1h/2h", socket);
        Assert.Contains("ends before it starts", reversed.Error, StringComparison.Ordinal);

        await _hosts[1].Join("web", "last", "10.1.7.10");
        await Eventually.True(
            () => _hosts[2].ReadModels.Directory.Current.GetEndpoints(_hosts[1].View.Host.Id!.Value).Any(),
            "h3 knows the endpoint"
        );

        // Otherwise the kill can interrupt a new voter's change from agent to member.
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Cluster.Current.Members.Count(m => !m.IsAgent && m.Status == "Up") == 3),
            "the voters have become members"
        );
        await _hosts[1].Kill();
        await Eventually.True(
            () => _hosts[2].ReadModels.IsHostStale(_hosts[1].View.Host.Id!.Value),
            "h2 is unreachable"
        );
        foreach (var line in (string[])[$"{Endpoints} --at {then}", "events --all-hosts --endpoint app"])
        {
            var result = await Tool.Run(line, socket);
            Assert.Equal((0, true), (result.Code, result.Out.Contains("app", StringComparison.Ordinal)));
            Assert.Contains("may be incomplete: no reply from host h2", result.Error, StringComparison.Ordinal);
        }

        Assert.Matches("last +10.1.7.10 +h2 +web +last-known", (await Tool.Run("whois last", socket)).Out);
        Assert.Matches("h2 +last .* stale", (await Tool.Run("endpoint ls --at 0s", socket)).Out);
        await Eventually.True(
            () => _hosts[2].ReadModels.Peers.Current.Peers.Values.Any(peer => peer.LostAt is not null),
            "the peer watch has followed the cluster"
        );
        Assert.Matches("HostUnreachable .*host h2", (await Tool.Run("events --all-hosts --since 1m", socket)).Out);
        Assert.Matches("h2 .* down ", (await Tool.Run("cluster ls", socket)).Out);

        var beforeJoin = await Tool.Run($"{Endpoints} --at 1h", socket);
        Assert.Contains("no reply from host h2", beforeJoin.Error, StringComparison.Ordinal);

        await _hosts[0].Kill();
        var export = await Tool.Run("policy export --at 0s", socket);
        Assert.Equal((1, ""), (export.Code, export.Out));
        Assert.Contains("some may be missing", export.Error, StringComparison.Ordinal);

        async Task<string> Run(string line)
        {
            var result = await Tool.Run(line, socket);
            Assert.True(
                result.Code == 0 && !result.Error.Contains("incomplete", StringComparison.Ordinal),
                $"{line}: {result}"
            );
            return result.Out;
        }

        // Events have times in milliseconds.
        static async Task<string> GetTime()
        {
            var time = DateTimeOffset.UtcNow.AddMilliseconds(1);
            await Eventually.True(() => DateTimeOffset.UtcNow > time.AddMilliseconds(1), "the time has passed");
            return TimeArgument.Format(time);
        }
    }

    [Fact]
    public async Task Killed_host_does_not_leave_even_if_its_actors_stop_slowly()
    {
        await Voting.VotingCluster.Settle(_hosts, voters: 3);
        await Eventually.True(
            () => _hosts.All(h => h.ReadModels.Cluster.Current.Members.Count(m => !m.IsAgent && m.Status == "Up") == 3),
            "the voters have become members"
        );
        await KillSwitch.Systems[_hosts[1].Port].ActorOf<SlowToStop>().Ask<ActorIdentity>(new Identify(null), Timeout);

        await _hosts[1].Kill();

        await Eventually.True(
            () => _hosts[2].ReadModels.Cluster.Current.Members.Count(m => m.Reachable) == 2,
            "h2 is unreachable or gone"
        );
        Assert.Equal(["Up", "Up", "Up"], _hosts[2].ReadModels.Cluster.Current.Members.Select(m => m.Status));
    }

    private async Task AssertClientFollowsATimeRange(DateTimeOffset time)
    {
        var range = new FollowFrom
        {
            Events = FollowFrom.Beginning,
            State = null,
            Since = time,
            Until = time,
        };
        using var deadline = new CancellationTokenSource(Timeout);
        var events = new List<EventInfo>();
        await foreach (var news in _client.On("h2").Follow(range, deadline.Token))
            events.AddRange(news.Events);
        Assert.Contains(events, e => e.Name == nameof(EndpointRemoved));
        Assert.All(events, e => Assert.Equal(time, e.At));
        Assert.Throws<ArgumentException>(() => _client.On("h2").Follow(range with { Events = null }));
    }

    /// <summary>Checks the limits on h3, whose handler is restored afterwards.</summary>
    private async Task AssertQueryGuards()
    {
        var (caller, target) = (_hosts[1].Node.Context, _hosts[2].Node.Context);
        var query = new WhoisQuery(new("old"));
        var actor = KillSwitch.Systems[_hosts[2].Port].ActorSelection($"/user/{HostQueryActor.Name}");
        Assert.Equal(RefusalCodes.Forbidden, (await actor.Ask<HostQueryRefused>(query, Timeout)).Reason.Code);

        var record = Assert.Single((await caller.Queries.Ask(caller.Host, query, Timeout)).Value.Matches.Records);
        var oversized = new WhoisReply(new([record with { Name = new('x', HostQueryActor.MaxReplyBytes) }]));
        Assert.Equal(RefusalCodes.RequestInvalid, await GetCode(() => Task.FromResult<Result<WhoisReply>>(oversized)));
        Assert.Equal(RefusalCodes.InternalError, await GetCode(() => throw new InvalidOperationException("test")));
        var journal = Path.Combine(_hosts[2].Folder, "journal.db");
        using var registry = new SqliteRegistryHistory(journal);
        HistoryQueries.Serve(target, () => new HostHistory(journal), registry, Akka.Event.NoLogger.Instance);

        async Task<string?> GetCode(Func<Task<Result<WhoisReply>>> handler)
        {
            target.Queries.Register<WhoisQuery, WhoisReply>((_, _) => handler());
            return (await caller.Queries.Ask(target.Host, query, Timeout)).Refusal?.Code;
        }
    }

    internal static DaemonSettings CreateSettings(string socket) =>
        new(
            "h3",
            Path.GetDirectoryName(socket)!,
            socket,
            IPAddress.Loopback,
            0,
            [],
            true,
            default,
            default,
            "ERROR",
            null,
            RegistryJournal.InFile
        );

    private sealed class SlowToStop : ReceiveActor
    {
#pragma warning disable RS0030 // The delay is the injected fault.
        protected override void PostStop() => Thread.Sleep(TimeSpan.FromSeconds(1));
#pragma warning restore RS0030
    }
}
