using System.Runtime.CompilerServices;
using IpvlanActors.Client.Actors;

namespace IpvlanActors.Client;

/// <summary>Reads and follows the state of networks, endpoints and the cluster.</summary>
public sealed partial class IpvlanClient
{
    public Task<NetworkDetail> Network(string network, CancellationToken cancel = default) =>
        Ask(new GetNetwork(network), cancel);

    public Task<EndpointInfo> Endpoint(string endpoint, CancellationToken cancel = default) =>
        Ask(new GetEndpoint(endpoint), cancel);

    public Task<IReadOnlyList<NetworkInfo>> Networks(CancellationToken cancel = default) =>
        Ask(new ListNetworks(), cancel);

    /// <summary>Lists all items of this kind that the responding host knows.</summary>
    /// <param name="network">The network to filter by, or empty for all networks.</param>
    public Task<IReadOnlyList<EndpointInfo>> Endpoints(string network = "", CancellationToken cancel = default) =>
        Ask(new ListEndpoints(network), cancel);

    /// <inheritdoc cref="Endpoints"/>
    public Task<IReadOnlyList<BlockInfo>> Blocks(string network = "", CancellationToken cancel = default) =>
        Ask(new ListBlocks(network), cancel);

    /// <summary>Lists the routes that one host advertises or has received, with their status.</summary>
    /// <inheritdoc cref="Endpoints"/>
    public Task<IReadOnlyList<RouteInfo>> Routes(string network = "", CancellationToken cancel = default) =>
        Ask(new ListRoutes(network), cancel);

    /// <summary>
    /// Lists the endpoints of all hosts. The responding host uses its own copy, so the call also succeeds while other
    /// hosts are unreachable.
    /// </summary>
    /// <param name="network">The network to filter by, or empty for all networks.</param>
    /// <exception cref="IpvlanRefusedException">The network does not exist.</exception>
    public Task<ClusterEndpoints> AllEndpoints(string network = "", CancellationToken cancel = default) =>
        Ask(new ListAllEndpoints(network), cancel);

    /// <summary>
    /// Finds the endpoints that have or had an address or a name, on any host. Check
    /// <see cref="WhoisReport.IsComplete"/> before concluding that there is none.
    /// </summary>
    /// <param name="addressOrName">
    /// An address, a CIDR prefix, a name, or at least 12 digits of a container or endpoint ID.
    /// </param>
    /// <param name="at">Selects only the endpoints that existed at this time.</param>
    /// <param name="limit">The maximum number of entries, 100 by default. About 250 fit in one response.</param>
    public Task<WhoisReport> Whois(
        string addressOrName,
        DateTimeOffset? at = null,
        int? limit = null,
        CancellationToken cancel = default
    ) => Ask(new Whois(addressOrName) { At = at, Limit = limit }, cancel);

    /// <summary>Like <see cref="Whois"/>, but takes a request, which can also select a period.</summary>
    public Task<WhoisReport> FindEndpoints(Whois search, CancellationToken cancel = default) => Ask(search, cancel);

    /// <summary>
    /// Returns the networks, endpoints and rules of the whole cluster at a past time. Check
    /// <see cref="PastState.IsComplete"/> before concluding that one did not exist.
    /// </summary>
    public Task<PastState> GetPastState(DateTimeOffset at, CancellationToken cancel = default) =>
        Ask(new GetPastState(at), cancel);

    /// <summary>
    /// Returns the client's local view of the whole cluster. Only the first call waits for a host. During an outage,
    /// the view keeps its items and has a warning.
    /// </summary>
    /// <exception cref="IpvlanRefusedException">The host rejects the client.</exception>
    public Task<ClusterState> GetClusterState(CancellationToken cancel = default) => Ask(new GetClusterState(), cancel);

    /// <summary>Returns the responding host's view of the cluster.</summary>
    public Task<ClusterInfo> Cluster(CancellationToken cancel = default) => Ask(new GetCluster(), cancel);

    /// <summary>
    /// Streams the current state and then changes until cancelled. Resume from the last processed
    /// <see cref="News.Next"/> to continue across host and service restarts. If a host is selected with
    /// <see cref="On"/>, the stream pauses while it is down and then catches up. Otherwise the client fails over to
    /// another host, which resends its full state.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// Events were requested without selecting a host, or a time range without requesting events.
    /// </exception>
    /// <exception cref="IpvlanRefusedException">
    /// The network or endpoint does not exist, a cursor is invalid, or journal compaction has deleted events after
    /// the cursor (<c>history-compacted</c>).
    /// </exception>
    public IAsyncEnumerable<News> Follow(FollowFrom? from = null, CancellationToken cancel = default)
    {
        from ??= new();
        LongPoller.Validate(from, _host);
        return ReadNews(from, cancel);
    }

    private async IAsyncEnumerable<News> ReadNews(FollowFrom from, [EnumeratorCancellation] CancellationToken cancel)
    {
        var poller = new LongPoller(poll => Ask(poll, cancel), cancel);
        var hadMore = false; // If the previous batch had More set, yield the final batch even if it is empty.
        for (var isLast = false; !isLast; )
        {
            cancel.ThrowIfCancellationRequested();
            if (await poller.Poll(from) is not { } batch)
                continue;
            (from, isLast) = (batch.Next, batch.IsLast);
            if (
                batch.Events.Count == 0
                && batch.State.Count == 0
                && !batch.StateReset
                && !batch.EventsReset
                && (batch.More || !hadMore)
            )
            {
                continue;
            }

            hadMore = batch.More;
            yield return batch;
        }
    }
}
