using System.Runtime.CompilerServices;
using IpvlanActors.Client.Messages;

namespace IpvlanActors.Client;

/// <summary>Reads and follows the state of networks, endpoints and the cluster.</summary>
public sealed partial class IpvlanClient
{
    public async Task<NetworkDetail> Network(string network, CancellationToken cancel = default) =>
        FromWire.Detail(await QueryNetwork(network, cancel));

    public async Task<EndpointInfo> Endpoint(string endpoint, CancellationToken cancel = default) =>
        Endpoint(await SendQuery(new() { Endpoint = new() { Endpoint = endpoint } }, cancel));

    public Task<IReadOnlyList<NetworkInfo>> Networks(CancellationToken cancel = default) =>
        List<NetworkInfo>(ItemKind.Network, "", cancel);

    /// <summary>Lists all items of this kind that the responding host knows.</summary>
    /// <param name="network">The network to filter by, or empty for all networks.</param>
    public Task<IReadOnlyList<EndpointInfo>> Endpoints(string network = "", CancellationToken cancel = default) =>
        List<EndpointInfo>(ItemKind.Endpoint, network, cancel);

    /// <inheritdoc cref="Endpoints"/>
    public Task<IReadOnlyList<BlockInfo>> Blocks(string network = "", CancellationToken cancel = default) =>
        List<BlockInfo>(ItemKind.Block, network, cancel);

    /// <summary>Lists the routes that one host advertises or has received, with their status.</summary>
    /// <inheritdoc cref="Endpoints"/>
    public Task<IReadOnlyList<RouteInfo>> Routes(string network = "", CancellationToken cancel = default) =>
        List<RouteInfo>(ItemKind.Route, network, cancel);

    /// <summary>
    /// Lists the endpoints of all hosts. The responding host uses its own copy, so the call also succeeds while other
    /// hosts are unreachable.
    /// </summary>
    /// <param name="network">The network to filter by, or empty for all networks.</param>
    /// <exception cref="IpvlanRefusedException">The network does not exist, or the host runs version 0.9.</exception>
    public async Task<ClusterEndpoints> AllEndpoints(string network = "", CancellationToken cancel = default)
    {
        var (endpoints, warnings, after) = (new List<ClusterEndpoint>(), new List<string>(), "");
        do
        {
            var request = new Wire.Request
            {
                Directory = new() { Network = network, After = after },
            };
            var page = Require((await SendQuery(request, cancel)).Directory);
            endpoints.AddRange(page.Endpoints.Select(FromWire.ClusterEndpoint));
            warnings.AddRange(page.Warnings);
            after = page.Next;
        } while (after.Length > 0);
        return new() { Endpoints = endpoints, Warnings = warnings };
    }

    /// <summary>
    /// Finds the endpoints that have or had an address or a name, on any host. Check
    /// <see cref="WhoisReport.IsComplete"/> before concluding that there is none.
    /// </summary>
    /// <param name="addressOrName">An address, a name, or at least 12 digits of a container or endpoint ID.</param>
    /// <param name="at">Selects only the endpoints that existed at this time.</param>
    /// <param name="limit">The maximum number of entries, 100 by default. About 250 fit in one response.</param>
    public async Task<WhoisReport> Whois(
        string addressOrName,
        DateTimeOffset? at = null,
        int? limit = null,
        CancellationToken cancel = default
    )
    {
        var whois = new Wire.Whois { Text = addressOrName };
        if (at is { } time)
            whois.AtMs = time.ToUnixTimeMilliseconds();
        if (limit is { } max)
            whois.Limit = max;

        // The host waits for slow peers for longer than the timeout of other queries.
        return FromWire.Whois(Require((await SendIdempotent(new() { Whois = whois }, cancel)).Whois));
    }

    /// <summary>Returns the responding host's view of the cluster.</summary>
    public async Task<ClusterInfo> Cluster(CancellationToken cancel = default)
    {
        var view = Require((await SendQuery(new() { Cluster = new() }, cancel)).Cluster);
        return new()
        {
            Self = FromWire.Node(Require(view.Self), ""),
            Registry = view.Registry,
            Hosts = await List<HostInfo>(ItemKind.Host, "", cancel),
        };
    }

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
        if (from.Events is null && (from.Since ?? from.Until) is not null)
        {
            throw new ArgumentException(
                $"Since and Until apply only to events. Set Events, for example to {nameof(FollowFrom)}.Beginning.",
                nameof(from)
            );
        }

        return from.Events is null || _host.Length > 0
            ? Follow(from, new LongPoller(this), cancel)
            : throw new ArgumentException(
                "following events requires a host, because each host has its own journal. Select one, as in "
                    + $"client.{nameof(On)}(\"h1\").{nameof(Follow)}(...).",
                nameof(from)
            );
    }

    private static async IAsyncEnumerable<News> Follow(
        FollowFrom from,
        LongPoller poller,
        [EnumeratorCancellation] CancellationToken cancel
    )
    {
        var hadMore = false; // If the previous batch had More set, yield the final batch even if it is empty.
        for (var isLast = false; !isLast; )
        {
            cancel.ThrowIfCancellationRequested();
            if (await poller.Poll(from, cancel) is not { } batch)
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

    private async Task<IReadOnlyList<T>> List<T>(ItemKind kind, string network, CancellationToken cancel)
        where T : ItemInfo
    {
        var items = new List<T>();
        var after = "";
        do
        {
            var list = new Wire.List
            {
                Kind = (uint)kind,
                Network = network,
                After = after,
            };
            var page = Require((await SendQuery(new() { List = list }, cancel)).Page);
            items.AddRange(page.Items.Select(FromWire.Item).OfType<T>());
            after = page.Next;
        } while (after.Length > 0);
        return items;
    }

    private EndpointInfo Endpoint(Wire.Reply reply)
    {
        var endpoint = Require(reply.Endpoint);
        return FromWire.Endpoint(endpoint, endpoint.Id);
    }

    /// <summary>Sends one long poll at a time, with exponential backoff after failures.</summary>
    private sealed class LongPoller(IpvlanClient client)
    {
        /// <summary>
        /// The long-poll duration. Kept short because a failed host is noticed only when the poll times out.
        /// </summary>
        private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(5);

        private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(250);
        private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(4);
        private static readonly string[] RetryableCodes =
        [
            "host-unreachable",
            "not-ready",
            "journal-failed",
            "registry-unreachable",
            OutcomeUnknown, // The host stopped during the poll, which changes nothing.
        ];

        private TimeSpan _backoff = InitialBackoff;
        private bool _isCaughtUp;

        /// <returns>The next batch, or null after a transient failure.</returns>
        public async Task<News?> Poll(FollowFrom from, CancellationToken cancel)
        {
            var wait = _isCaughtUp ? PollDuration : TimeSpan.Zero;
            try
            {
                var batch = FromWire.News(
                    client.Require((await client.Send(ToWire.Convert(from, wait), wait + QueryTimeout, cancel)).News),
                    from
                );
                (_backoff, _isCaughtUp) = (InitialBackoff, !batch.More);
                return batch;
            }
            catch (Exception e)
                when (e is Akka.Actor.AskTimeoutException
                    || (e is IpvlanRefusedException refused && RetryableCodes.Contains(refused.Code))
                )
            {
                _isCaughtUp = false;
                await TryDelay(_backoff, cancel);
                _backoff = _backoff * 2 < MaxBackoff ? _backoff * 2 : MaxBackoff;
                return null;
            }
        }
    }
}
