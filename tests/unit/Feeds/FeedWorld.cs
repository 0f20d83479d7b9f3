using System.Collections.Immutable;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Tests.Unit.Feeds;

/// <summary>
/// Simulates one writer and several readers on a network that drops, duplicates and reorders messages on demand.
/// </summary>
internal sealed class FeedWorld(int readers, int limit = 100_000)
{
    public static readonly FeedId Id = FeedId.Catalogue;

    private readonly List<(int To, FeedPart Part, bool FromWriter)> _inFlight = [];
    private readonly FeedReassembler[,] _reassemblers = CreateReassemblers(readers);
    private readonly FeedSendState[] _sendStates = [.. Enumerable.Repeat(FeedSendState.Empty, readers)];
    private long _incarnation = 1;

    public Feed Writer { get; private set; } = Feed.Start(new(1, 0), []);

    public FeedReader[] Readers { get; } = [.. Enumerable.Repeat(FeedReader.Create(limit), readers)];

    /// <summary>The digest of every state that the writer has had.</summary>
    public HashSet<FeedDigest> History { get; } = [FeedDigest.None, new(new(1, 0), 0, FeedContent.Empty.Hash)];

    public List<FeedDigest> Digests { get; } = [];

    public int Messages { get; private set; }

    /// <summary>The number of changes sent to each reader, including duplicates.</summary>
    public int[] Sent { get; } = new int[readers];

    public static FeedItem Item(int key, int value) =>
        new(Octets.CopyFrom(BitConverter.GetBytes(key)), Octets.CopyFrom(BitConverter.GetBytes(value)));

    public static FeedChange Put(int key, int value) => new(Item(key, value).Key, Item(key, value).Value);

    public static FeedChange Drop(int key) => new(Item(key, 0).Key, null);

    /// <summary>Applies changes at the writer and sends them to all readers.</summary>
    public void Change(params ImmutableArray<FeedChange> changes)
    {
        (Writer, var delta) = Writer.Advance(Writer.Mark.Version + 1, changes);
        RecordDigest();
        for (var reader = 0; reader < Readers.Length; reader++)
            Send(reader, delta, fromWriter: true);
    }

    /// <summary>Restarts the writer with the given content, discarding its change history.</summary>
    public void Restart(params ImmutableArray<FeedChange> items)
    {
        Writer = Feed.Start(new(++_incarnation, 1), items);
        RecordDigest();
    }

    public void RestartReader(int reader)
    {
        Readers[reader] = FeedReader.Create(limit);
        (_reassemblers[reader, 0], _reassemblers[reader, 1]) = (FeedReassembler.Empty, FeedReassembler.Empty);
    }

    /// <summary>Gives a reader the digest (version and hash) of a current or earlier writer state.</summary>
    public void Gossip(int reader, int digest)
    {
        if (Digests.Count > 0)
            Readers[reader] = Readers[reader].WithDigest(Digests[digest % Digests.Count]);
    }

    /// <summary>Makes a lagging reader request the missing changes from the writer or another reader.</summary>
    public void RequestChanges(int reader, int? other)
    {
        if (Readers[reader].RequestFrom is not { } mark)
            return;
        if (other is { } relay)
        {
            Send(reader, Readers[relay].Replica.GetDeltaSince(mark), fromWriter: false, Readers[relay].Replica.Digest);
            return;
        }

        if (Writer.CreateReply(mark, Readers[reader].LastWriterMark, _sendStates[reader]) is not { } reply)
            return;
        _sendStates[reader] = _sendStates[reader].WithReply(reply, mark);
        Send(reader, reply, fromWriter: true);
    }

    public void Deliver(int nth, bool keep)
    {
        if (_inFlight.Count == 0)
            return;
        var (to, part, fromWriter) = _inFlight[nth % _inFlight.Count];
        if (!keep)
            _inFlight.RemoveAt(nth % _inFlight.Count);
        Receive(to, part, fromWriter);
    }

    /// <summary>Delivers a reader's oldest pending message.</summary>
    public void DeliverNext(int reader)
    {
        if (_inFlight.FindIndex(m => m.To == reader) is var next and >= 0)
            Deliver(next, keep: false);
    }

    public void DropMessage(int nth)
    {
        if (_inFlight.Count > 0)
            _inFlight.RemoveAt(nth % _inFlight.Count);
    }

    public FeedOutcome? Receive(int to, FeedPart part, bool fromWriter)
    {
        if (fromWriter)
            Readers[to] = Readers[to].RecordWriterPart(part);
        ref var reassembler = ref _reassemblers[to, fromWriter ? 0 : 1];
        (reassembler, var delta) = reassembler.Add(part, limit);
        if (delta is null)
            return null;
        (Readers[to], var outcome, _) = Readers[to].Apply(delta, part.Digest, fromWriter);
        return outcome;
    }

    /// <summary>
    /// Announces the writer's latest version and delivers all messages without loss. Returns the number of request
    /// rounds the readers need to catch up, or -1 if they never do.
    /// </summary>
    public int Settle()
    {
        for (var round = 0; round < 20; round++)
        {
            while (_inFlight.Count > 0)
                Deliver(0, keep: false);
            for (var reader = 0; reader < Readers.Length; reader++)
                Gossip(reader, Digests.Count - 1);
            if (Readers.All(r => r.RequestFrom is null))
                return round;
            for (var reader = 0; reader < Readers.Length; reader++)
                RequestChanges(reader, round % 3 == 2 ? (reader + 1) % Readers.Length : null);
        }

        return -1;
    }

    private void RecordDigest()
    {
        History.Add(Writer.Digest);
        Digests.Add(Writer.Digest);
    }

    private void Send(int to, FeedDelta delta, bool fromWriter, FeedDigest? digest = null)
    {
        foreach (var part in FeedPart.Split(Id, digest ?? Writer.Digest, delta))
        {
            _inFlight.Add((to, part, fromWriter));
            Messages++;
            Sent[to] += part.Changes.Count;
            if (fromWriter)
                _sendStates[to] = _sendStates[to] with { LastSent = part.Digest.Mark };
        }
    }

    private static FeedReassembler[,] CreateReassemblers(int readers)
    {
        var all = new FeedReassembler[readers, 2];
        for (var n = 0; n < readers; n++)
            (all[n, 0], all[n, 1]) = (FeedReassembler.Empty, FeedReassembler.Empty);
        return all;
    }
}
