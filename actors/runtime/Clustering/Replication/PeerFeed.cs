using System.Text;
using Google.Protobuf;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>A list of peers together with its encoding as a feed. Only changed items are encoded or parsed.</summary>
internal sealed class PeerFeed
{
    private readonly Dictionary<Octets, Peer> _peers = [];

    public Feed Feed { get; private set; } = Feed.Empty;

    public IReadOnlyCollection<Peer> Peers => _peers.Values;

    /// <summary>Replaces the peers, and advances the feed if they differ.</summary>
    public void Write(IEnumerable<Peer> peers)
    {
        var added = peers.ToHashSet();
        var changes = new List<FeedChange>();
        foreach (var (key, _) in _peers.Where(p => !added.Remove(p.Value)).ToList())
        {
            _peers.Remove(key);
            changes.Add(new(key, null));
        }

        foreach (var peer in added)
        {
            var key = Octets.Wrap(Encoding.UTF8.GetBytes(peer.Address.HostPort()));
            _peers[key] = peer;
            changes.Add(new(key, Octets.Wrap(RelayMapping.ToProto(peer).ToByteArray())));
        }

        if (changes.Count > 0)
            Feed = new(new(0, Feed.Mark.Version + 1), Feed.Content.With(changes), []);
    }

    /// <summary>Replaces the feed, and returns whether the peers changed.</summary>
    public bool Read(Feed feed)
    {
        var changes = Feed.Content.DiffTo(feed.Content);
        foreach (var (key, value) in changes)
        {
            if (value is { } item)
                _peers[key] = RelayMapping.ToDomain(Protocol.Wire.Peer.Parser.ParseFrom(item.Span));
            else
                _peers.Remove(key);
        }

        Feed = feed;
        return !changes.IsEmpty;
    }
}
