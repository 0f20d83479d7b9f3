using System.Collections.Immutable;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.State;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dns;

/// <summary>The read models of host A, in a cluster with host B and the network <c>shop</c>.</summary>
internal sealed class TestZone
{
    private readonly DnsZone _zone;

    public TestZone()
    {
        Models = new(View);
        Models.Writers.Catalogue.Update(c =>
            c with
            {
                Hosts = c.Hosts.Add(HostA, new("a", 1)).Add(HostB, new("b", 1)),
            }
        );
        var empty = Feed.Start(new(1, 0), []);
        Models.Writers.Directory.Update(directory => directory.With(HostA, empty).With(HostB, empty));
        SetReachable(true);
        _zone = new(Models);
        Shop = AddNetwork("shop", "10.7.0.0/22 fd00:7::/64");
    }

    public static DnsScope OnHost { get; } = DnsScope.ForHost(I("192.0.2.1"));

    public HostViewStore View { get; } = new(HostView.Empty with { Host = HostView.Empty.Host with { Id = HostA } });

    public ReadModels Models { get; }

    public NetworkId Shop { get; }

    /// <summary>Sets whether host B is reachable in the cluster.</summary>
    public void SetReachable(bool isReachable) =>
        Models.Writers.Cluster.Current = new(
            [new(HostB, "b", "Up", isReachable, CanRunRegistry: false, IsSelf: false)],
            null
        );

    public NetworkId AddNetwork(string name, string subnets, bool isInternal = false, string options = "parent=eth0")
    {
        var id = NetworkId.From(Guid.NewGuid());
        var spec = Spec(Request(subnets, options, name: name)) with { Internal = isInternal };
        var entry = new CatalogueEntry(spec, Noon, PrefixMap<BlockOwner>.Empty);
        Models.Writers.Catalogue.Update(c => c with { Networks = c.Networks.Add(id, entry) });
        return id;
    }

    /// <summary>Publishes a joined endpoint, by default on host B and in <c>shop</c>.</summary>
    public DirectoryEntry Add(string name, string addresses, Func<DirectoryEntry, DirectoryEntry>? change = null)
    {
        ImmutableArray<InterfaceAddress> parsed = [.. addresses.Split(' ').Select(a => new InterfaceAddress(I(a), 22))];
        var entry = new DirectoryEntry(HostB, EndpointId.From(Guid.NewGuid()), Shop, name, new(), parsed, true);
        entry = change?.Invoke(entry) ?? entry;
        Publish(entry.Host, DirectoryItems.Put(entry));
        return entry;
    }

    public void Publish(HostId host, FeedChange change) =>
        Models.Writers.Directory.Update(directory =>
        {
            var feed = directory.FindFeed(host) ?? Feed.Empty;
            return directory.With(host, feed.Advance(feed.Mark.Version + 1, [change]).Next);
        });

    public DnsReply Ask(string name, RecordType type = RecordType.A, DnsScope? scope = null) =>
        DnsMessages.Decode(Respond(DnsMessages.Query(name, type), scope));

    public byte[] Respond(byte[] message, DnsScope? scope = null, bool isTcp = false)
    {
        var response = new byte[isTcp ? ushort.MaxValue : DnsResponseWriter.MaxUdpSize];
        return response[.._zone.Respond(message, response, scope ?? OnHost, isTcp, []).Length];
    }

    /// <summary>Queries from a container in <c>shop</c>. Returns the answers, or else the outcome.</summary>
    public string AskInShop(string name, RecordType type, ImmutableArray<string>? searchDomains)
    {
        var (query, response) = (DnsMessages.Query(name, type), new byte[DnsResponseWriter.MaxUdpSize]);
        var (length, outcome) = _zone.Respond(query, response, DnsScope.ForContainer([Shop]), false, searchDomains);
        return outcome == DnsOutcome.Answered
            ? string.Join(", ", DnsMessages.Decode(response[..length]).Answers)
            : outcome.ToString();
    }
}
