using System.Collections.Concurrent;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Raft;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Data.Sqlite;
using Wire = IpvlanActors.Raft.Wire;

namespace IpvlanActors.Tests.Unit.Voting;

/// <summary>Replicas with real journal files, connected by a network in memory.</summary>
internal sealed class RaftRig : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("ipvland-raft-").FullName;

    public RaftRig() =>
        All = [.. Enumerable.Range(1, 3).Select(n => new Voter(this, Path.Combine(_folder, $"{n}.db")))];

    public Voter[] All { get; }

    public Voter A => All[0];

    public Voter B => All[1];

    public Voter C => All[2];

    /// <summary>Decides whether a request is delivered. The request is null for a part of a large one.</summary>
    public Func<Voter, Voter, Wire.Request?, bool> Delivers { get; set; } = static (_, _, _) => true;

    /// <summary>Returns a task for which a request waits before it is delivered.</summary>
    public Func<Wire.Request?, Task> Delay { get; set; } = static _ => Task.CompletedTask;

    /// <summary>A host that answers every busy query with yes, so that delayed requests to it do not expire.</summary>
    public Voter? Busy { get; set; }

    /// <summary>A running host whose messages are delayed until the task completes, or null.</summary>
    public (Voter Host, Task Until)? Slow { get; set; }

    /// <summary>The hosts that have sent a message to <see cref="Slow"/>.</summary>
    public ConcurrentDictionary<Voter, bool> Waiting { get; } = [];

    /// <summary>Starts all hosts, and founds a group on the first that grows to the given size.</summary>
    public static async Task<RaftRig> Start(int voters)
    {
        var rig = new RaftRig();
        await Task.WhenAll(rig.All.Select(v => v.Start()));
        await rig.A.Write("before");
        await rig.A.Replica.Found(new(Guid.NewGuid(), 2, Guid.NewGuid()));
        foreach (var voter in rig.All[1..voters])
            await rig.A.Replica.Add(voter.Id, default);
        return rig;
    }

    /// <summary>Writes through whichever of the hosts leads, and returns that host.</summary>
    public static async Task<Voter> Write(string text, params Voter[] hosts)
    {
        Voter? leader = null;
        await Eventually.True(
            async () =>
            {
                if ((leader = hosts.FirstOrDefault(v => v.Leads)) is null)
                    return false;
                var write = leader.Write(text);
                await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return write.IsCompletedSuccessfully;
            },
            $"a leader acknowledges '{text}'"
        );
        return leader!;
    }

    public static Task WaitForEvents(string expected, params Voter[] hosts) =>
        Eventually.NoProblems(() => hosts.Select(v => v.Events).Where(e => e != expected));

    public void Isolate(Voter voter) => Delivers = (from, to, _) => from != voter && to != voter;

    public void Heal() => Delivers = static (_, _, _) => true;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(All.Select(v => v.Stop()));
        Directory.Delete(_folder, recursive: true);
    }

    internal sealed class Voter(RaftRig rig, string path)
    {
        private volatile Replica? _replica;

        public HostId Id { get; } = new(Guid.NewGuid());

        /// <summary>The identity of the journal file at the next start.</summary>
        public string Journal { get; set; } = "original";

        public ConcurrentQueue<string> Reports { get; } = [];

        public Replica Replica => _replica!;

        public Seat Seat => new(Id, Replica.State.Seat);

        public bool Leads => _replica?.Tenure is { Election: > 0 };

        public string Path => path;

        /// <summary>The manifests of the registry's events in the journal.</summary>
        public string Events =>
            string.Join(' ', SqliteJournalFile.ReadStream(path, "registry").Select(row => row.Manifest));

        public Task Start()
        {
            var host = new ReplicaHost(Id, Journal, _ => true, Send, () => { })
            {
                MayBeSlow = id => rig.Slow is not null && rig.All.Any(v => v.Id == id && v._replica is not null),
            };
            _replica = new(SqliteDatabase.Open(path), host, Reports.Enqueue);
            return _replica.Refresh();
        }

        public Task Stop()
        {
            Interlocked.Exchange(ref _replica, null)?.Dispose();
            return SqliteDatabase.WhenClosed(path);
        }

        /// <summary>Replays as a starting registry does, then appends an event unless it is already the last.</summary>
        public async Task Write(string text, int bytes = 1)
        {
            await Replica.PrepareReplay(isFirst: true);
            var events = SqliteJournalFile.ReadStream(path, "registry").ToList();
            if (events.LastOrDefault()?.Manifest != text)
                await Append("registry", events.Count + 1, text, bytes);
        }

        public async Task Append(string stream, long sequenceNr, string text, int bytes = 1)
        {
            using var database = SqliteDatabase.Open(path);
            var row = new Wire.Event
            {
                PersistenceId = stream,
                SequenceNr = sequenceNr,
                Manifest = text,
                Payload = Google.Protobuf.ByteString.CopyFrom(new byte[bytes]),
            }.ToRow();
            await Replica.Write([row], () => database.File.Write(new(stream, 1, 0, c => c.Insert([row]), default)));
        }

        /// <summary>Blocks the journal's writer, as a hung disk does, until the result is disposed.</summary>
        public IDisposable Stall() => new DiskStall(path);

        /// <summary>Returns whether a stored entry has the event. Reads the file, as a restart would.</summary>
        public bool HasLogged(string text)
        {
            using var connection = new SqliteConnection($"Data Source={path};Mode=ReadOnly;Pooling=false");
            connection.Open();
            using var command = new SqliteCommand(
                "SELECT 1 FROM raft_log WHERE instr(entry, CAST($text AS BLOB))",
                connection
            );
            command.Parameters.AddWithValue("$text", text);
            return command.ExecuteScalar() is not null;
        }

        private async Task<byte[]> Send(HostId id, byte[] bytes, TimeSpan timeout)
        {
            await Task.Yield();
            var (to, packet) = (rig.All.Single(v => v.Id == id), Wire.Packet.Parser.ParseFrom(bytes));
            var request = packet.Transfer.IsEmpty ? Wire.Request.Parser.ParseFrom(packet.Data) : null;
            if (rig.Slow?.Host == to)
                rig.Waiting[this] = true;
            if (rig.Slow is var (slow, until) && (slow == this || slow == to))
                await until.WaitAsync(timeout);
            if (rig.Busy == to && request is { Group: null })
                return Google.Protobuf.MessageExtensions.ToByteArray(new Wire.Reply { IsBusy = true });
            await rig.Delay(request);
            if (rig.Delivers(this, to, request) && to._replica is { } replica)
                return await replica.Receive(bytes);
            await Task.Delay(timeout);
            throw new TimeoutException();
        }
    }
}
