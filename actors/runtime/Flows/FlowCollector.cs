using IpvlanActors.Domain.Flows;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Flows;

/// <summary>Answers the queries for this host's connections and counters. It keeps no state between them.</summary>
public sealed class FlowCollector(NodeContext node, Func<IFlowReader> openReader)
{
    /// <summary>The number of rows that a reply can hold, with names of the usual length.</summary>
    internal const int MaxRows = 10_000;

    /// <summary>The time after which a host replies with what it has read. The caller waits for 7 s.</summary>
    internal static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(5);

    public void Register()
    {
        node.Queries.Register<FlowsQuery, FlowsReply>((query, _) => Run(reader => ReadFlows(query.Network, reader)));
        node.Queries.Register<TrafficQuery, TrafficReply>(
            (query, _) => Run(reader => ReadTraffic(query.Network, reader))
        );
    }

    private static string GetAlias(EndpointState endpoint) => Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);

    private static IEnumerable<Ip> GetAddresses(EndpointState endpoint) =>
        endpoint
            .AllAddresses.Select(a => a.Address)
            .Concat(endpoint.GetHeldAddresses(endpoint.Sandbox!.BootId).Select(h => h.Address));

    private Task<Result<T>> Run<T>(Func<IFlowReader, T> read)
        where T : notnull =>
        Task.Factory.StartNew(
            () =>
            {
                using var reader = openReader();
                return (Result<T>)read(reader);
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private TrafficReply ReadTraffic(NetworkId? network, IFlowReader reader)
    {
        var rows = new List<EndpointTraffic>();
        var names = node.View.Current.Networks.Keys.ToDictionary(id => id, GetName);
        var gaps = ReadEach([.. GetEndpoints(network)], endpoint =>
        {
            if (reader.ReadCounters(endpoint.Sandbox!, GetAlias(endpoint)) is not { } counters)
                return;
            var name = endpoint.Names.GetDisplayName(endpoint.Name);
            rows.Add(
                new(endpoint.Endpoint.Value, name, names.GetValueOrDefault(endpoint.Network, ""), node.HostName)
                {
                    ReceivedBytes = counters.ReceivedBytes,
                    SentBytes = counters.SentBytes,
                    ReceivedPackets = counters.ReceivedPackets,
                    SentPackets = counters.SentPackets,
                    Drops = counters.Drops,
                }
            );
        });
        return new(KeepLargest(rows, r => r.ReceivedBytes + r.SentBytes, gaps), [.. gaps]);
    }

    private FlowsReply ReadFlows(NetworkId? network, IFlowReader reader)
    {
        var (flows, tracked, notes) = (new List<SeenFlow>(), new List<Ip>(), new HashSet<string>());
        var bySource = GetEndpoints(network).ToLookup(e => GetSource(e) == FlowSource.Host);

        // Each namespace is read once. The host's own comes first, because it is one read for many containers.
        List<EndpointState>[] namespaces =
        [
            .. bySource[false].GroupBy(e => e.Sandbox!.Path, (_, same) => same.ToList()).Prepend([.. bySource[true]]),
        ];
        var gaps = ReadEach([.. namespaces.Where(n => n.Count > 0)], endpoints =>
        {
            var (first, source) = (endpoints[0], endpoints.Max(GetSource));
            var connections =
                source == FlowSource.Host
                    ? reader.ReadHost()
                    : reader.ReadContainer(first.Sandbox!, GetAlias(first), source == FlowSource.Sockets);
            if (connections is null)
                return;
            var addresses = endpoints.SelectMany(GetAddresses).ToHashSet();
            var seen = SeenFlow.Group(connections, addresses).ToList();
            flows.AddRange(seen);
            if (source != FlowSource.Sockets)
                tracked.AddRange(addresses);

            // Docker's resolver makes the kernel track the IPv4 connections of its containers.
            var isUntracked =
                source == FlowSource.Sockets
                && (first.Names.Runtime != EndpointNames.Docker || addresses.Any(a => a.IsV6));
            if (isUntracked || seen.Exists(f => f.Bytes is null))
                notes.UnionWith(endpoints.Select(e => DescribeGap(GetName(e.Network), isUntracked)));
        });
        var sent = KeepLargest(flows, f => f.Bytes ?? 0, gaps);
        return new(sent, sent.Length < flows.Count ? [] : [.. tracked], [.. gaps, .. notes]);
    }

    private static string DescribeGap(string network, bool isUntracked) =>
        isUntracked
            ? $"the kernel does not track all connections in network {network}, so some may be missing "
                + $"or have no bytes. 'ipvlanctl network update {network} -o dns=on' starts the tracking."
            : $"some connections in network {network} have no bytes, because they are older than the first request "
                + "for flows, which starts the counting.";

    private FlowSource GetSource(EndpointState endpoint) =>
        node.ReadModels.GetNewestSpec(endpoint.Network) switch
        {
            { HasNat: true, Flag: IpvlanFlag.Vepa } => FlowSource.Host,
            var spec when spec?.HasDns == true || PolicyOption.GetValue(spec) != PolicyOption.Open =>
                FlowSource.Container,
            _ => FlowSource.Sockets,
        };

    private IEnumerable<EndpointState> GetEndpoints(NetworkId? network) =>
        node.View.Current.Endpoints.Values.Where(e =>
            e is { IsJoined: true, Sandbox.IsHost: false }
            && e.Sandbox.BootId == node.BootId
            && (network is null || e.Network == network)
        );

    private string GetName(NetworkId network) =>
        NetworkNames.GetUniqueName(network, node.ReadModels.GetSpec(network)?.Name ?? network.Short, node.ReadModels);

    /// <summary>Reads until the time limit, and returns the reasons why some items are missing.</summary>
    private List<string> ReadEach<T>(List<T> items, Action<T> read)
    {
        var (started, done, failures) = (node.Clock.GetTimestamp(), 0, new List<string>());
        for (; done < items.Count && node.Clock.GetElapsedTime(started) < TimeLimit; done++)
        {
            try
            {
                read(items[done]);
            }
            catch (IOException e)
            {
                failures.Add(e.Message);
            }
        }

        List<string> gaps = [];
        if (failures.Count > 0)
            gaps.Add($"host {node.HostName} could not read {failures.Count} of its containers: {failures[0]}");
        if (done < items.Count)
            gaps.Add($"host {node.HostName} read only {done} of {items.Count} containers in time. Select one network.");
        return gaps;
    }

    private ImmutableArray<T> KeepLargest<T>(List<T> rows, Func<T, long> getBytes, List<string> gaps)
    {
        if (rows.Count > MaxRows)
            gaps.Add($"host {node.HostName} sent only the largest {MaxRows} of {rows.Count} rows. Select one network.");
        return [.. rows.OrderByDescending(getBytes).Take(MaxRows)];
    }
}
