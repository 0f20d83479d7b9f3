using System.Net;
using IpvlanActors.Api;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Http;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

/// <summary>Compacts the journal of a running node.</summary>
public sealed class OnlineCompactionTests : IAsyncLifetime
{
    private HttpNode _node = null!;
    private string _networkStream = "";
    private int _containers;

    private string Journal => _node.Host.Journal;

    public async Task InitializeAsync()
    {
        _node = await HttpNode.Start();
        var network = await _node.Node.Create("web", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        _networkStream = PersistenceIds.HostNetwork(_node.Node.Context.Host, network);
        await JoinAndRemove(1);
    }

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public async Task Node_keeps_working_during_compaction_and_after_a_restart()
    {
        var join = TestNode.BuildJoin("web", _node.Host.Container("kept")) with { Key = "key" };
        var kept = (await _node.Node.AssertSuccess<EndpointReply>(join)).Endpoint;
        await JoinAndRemove(40);
        var report = await Compact();
        Assert.True(report.BytesAfter < report.BytesBefore);
        Assert.Equal(0, report.ReusableBytes);

        var work = JoinAndRemove(20);
        while (!work.IsCompleted)
            await Task.WhenAll(Compact(), Compact());
        await work;
        await _node.Restart();

        Assert.Equal(kept.Endpoint, (await _node.Node.AssertSuccess<EndpointReply>(join)).Endpoint.Endpoint);
        await JoinAndRemove(1);
        await _node.Node.WaitUntilConsistent();
        Compaction.AssertSound(Journal);
    }

    [Fact]
    public async Task Follower_gets_an_error_only_if_it_is_behind_the_cut()
    {
        var events = (await _node.Node.AssertSuccess<WatchReply>(new WatchCommand { Events = "0" })).Events;
        var cut = (int)(await Compact()).Cut;

        foreach (var from in (string[])[events[0].Cursor, events[cut - 2].Cursor, $"{cut - 1}"])
        {
            using var response = await _node.Http.GetAsync($"v1/events?follow=false&from={from}");
            Assert.Equal(HttpStatusCode.Gone, response.StatusCode);
            var result = await Tool.Run($"events --follow --from {from}", _node.Socket);
            Assert.Equal((1, ""), (result.Code, result.Out));
            Assert.Matches($@"compacted up to event {cut}\..*\[history-compacted\]", result.Error);
        }

        foreach (var from in (string[])[events[cut - 1].Cursor, $"{cut}", "0"])
        {
            var result = await Tool.Run($"events --from {from}", _node.Socket);
            Assert.Equal((0, ""), (result.Code, result.Error));
            Assert.Matches($@"^\S+ \S+ +{cut + 1} ", result.Out);
            Assert.Matches("JournalCompacted .*requested by user", result.Out);
        }
    }

    [Fact]
    public async Task Follower_overtaken_in_an_open_stream_gets_an_error()
    {
        using var cancellation = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var stream = new StreamReader(await _node.Http.GetStreamAsync("v1/events?only=journal"));

        // The node is not notified of these writes. A poll that is already running can still read one before it is
        // compacted, so repeat until the follower has missed one.
        var reading = stream.ReadToEndAsync(cancellation.Token);
        for (var n = 0; !reading.IsCompleted; n++)
        {
            JournalFile.Append(Journal, (SampleJournal.EndpointStreamId(n), new EndpointRemoved(SampleJournal.At)));
            Execute("UPDATE event_journal SET timestamp = 1");
            await Compact();
        }

        var body = await reading;
        await using var replay = await FakeNode.Start();
        replay.On("GET /v1/events?only=journal&follow=false", body, type: "text/event-stream");
        var result = await Tool.Run(replay, "events");
        Assert.Equal(1, result.Code);
        Assert.Contains("[history-compacted]", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replay_starts_at_the_baseline()
    {
        var before = JournalReplay.Run(Journal, _networkStream);
        var result = await Tool.Run("journal compact --keep 0h", _node.Socket);
        Assert.Matches("^Deleted [1-9]", result.Out);
        await JoinAndRemove(1);

        var after = JournalReplay.Run(Journal, _networkStream, before.Last);
        Assert.Equal((before.Last, before.ToJson()), (after.First, after.ToJson()));
        using var response = await _node.Http.GetAsync($"v1/journal/{_networkStream}/state?at={before.Last - 1}");
        Assert.Equal(HttpStatusCode.Gone, response.StatusCode);
    }

    [Fact]
    public async Task Missing_or_ambiguous_period_deletes_nothing()
    {
        foreach (var option in (string[])["", "--keep 30", "--keep 6m", "--keep=-1d", "--keep 99999999999d"])
        {
            var result = await Tool.Run($"journal compact {option}", _node.Socket);
            Assert.Equal(1, result.Code);
            Assert.Contains("retention period", result.Error, StringComparison.Ordinal);
        }

        Assert.Equal(0, (await Tool.Run("journal compact --keep 65535d", _node.Socket)).Code);
        Assert.False(IsCompacted());
        Assert.Throws<ConfigException>(() => CreateDaemon("0h"));
    }

    [Fact]
    public async Task Retention_reports_a_failure_until_a_retry_succeeds()
    {
        Execute($"UPDATE event_journal SET timestamp = timestamp - {TimeSpan.FromHours(25).Ticks}");
        var reported = _node.Node.Context.ReadModels.Reported;
        var daemon = CreateDaemon("1d");
        var service = daemon.Retention.CreateJob(daemon.Settings.JournalKeep!.Value);
        await using var jobs = new JobRunner(daemon.Node);

        Execute("CREATE TRIGGER fail BEFORE UPDATE ON event_journal BEGIN SELECT RAISE(ABORT, 'injected'); END");
        var repaired = new TaskCompletionSource();
        await jobs.StartAndWait(service with { RetryTrigger = () => repaired.Task });
        Assert.Single(reported.Get(HealthCodes.JournalRetention));
        Assert.False(IsCompacted());

        Execute("DROP TRIGGER fail");
        repaired.SetResult();
        await Eventually.True(() => reported.Get(HealthCodes.JournalRetention).IsEmpty, "the condition clears");
        Assert.True(IsCompacted());
    }

    [Fact]
    public void Doctor_suggests_retention_only_for_a_large_journal_without_it()
    {
        var large = Journal + ".large";
        using (var file = File.Create(large))
            file.SetLength(256 * 1024 * 1024);

        Assert.Contains(
            "ipvland.journal.keep",
            Assert.Single(JournalChecks.CheckSize(large, null)).Advice,
            StringComparison.Ordinal
        );
        Assert.Empty(JournalChecks.CheckSize(large, TimeSpan.FromDays(30)));
        Assert.Empty(JournalChecks.CheckSize(Journal, null));
    }

    private DaemonContext CreateDaemon(string? keep)
    {
        var config = HoconFiles.Load(null, new Dictionary<string, string>()).With(HostKeys.JournalKeep, keep, "test");
        var settings = DaemonSettings.Read(config, Path.GetDirectoryName(Journal), _node.Socket);
        return new(_node.Node.DaemonNode, settings, 0, DateTimeOffset.UtcNow);
    }

    private bool IsCompacted() => SqliteJournalFile.ReadStream(Journal, PersistenceIds.Compactions).Any();

    private void Execute(string sql)
    {
        using var connection = Connection.Open(Journal, SqliteOpenMode.ReadWrite, TimeSpan.FromSeconds(5));
        connection.Execute(sql);
    }

    private async Task<CompactionReply> Compact()
    {
        using var response = await _node.Http.PostAsync("v1/journal/compact?keep=0h", null);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        return (await response.Content.ReadFromJsonAsync(ContractJson.Default.CompactionReply))!;
    }

    private async Task JoinAndRemove(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var endpoint = await _node.Node.Join("web", _node.Host.Container($"c{_containers++}"));
            Assert.IsNotType<Refused>(await _node.Node.Ask(new RemoveEndpointCommand(endpoint.Name)));
        }
    }
}
