using IpvlanActors.Domain.Feeds;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>The latest copy of another host's endpoint feed.</summary>
internal sealed record PeerEndpoints(HostId Host, Feed Feed);

/// <summary>Lists the hosts that are registered or connected. The directory drops the feeds of all others.</summary>
internal sealed record RetainHosts(IReadOnlySet<HostId> Hosts);

/// <summary>
/// Maintains <see cref="ReadModels.Directory"/> and audits it for duplicate addresses. It runs in the host system, so
/// the directory outlives the cluster connection. It has no periodic timer and does nothing while nothing changes.
/// </summary>
/// <param name="ownFeed">Receives this host's feed, which <see cref="FeedsActor"/> sends to the other hosts.</param>
internal sealed class DirectoryActor(NodeContext node, Latest<Feed> ownFeed) : UntypedActor, IWithTimers
{
    /// <summary>Combines a burst of changes into one update, and keeps the work out of the way of a join.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReadModels _models = node.ReadModels;
    private readonly OwnEndpointFeed _own = new(node.Host, node.BootId);
    private readonly DuplicateAudit _audit = new();
    private readonly long _start = node.Clock.GetTimestamp();
    private Catalogue _catalogue = Catalogue.Empty;
    private HashSet<HostId> _departed = [];
    private bool _isWatchingCluster;

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsVoter => _models.View.Current.Host.Voters.Contains(node.Host);

    /// <summary>
    /// Publishes the stored endpoints of the catalogue's other hosts, and this host's names for its networks. Call this
    /// before starting any actor that reads them.
    /// </summary>
    public static async Task PublishCached(NodeContext node, DirectoryCache? cache, DockerNetworkLister listNetworks)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        var directory = cache?.Load(catalogue.Hosts.Keys.Union([node.Host])) ?? node.ReadModels.Directory.Current;
        var names = await StoredNetworkNames.Load(directory.FindFeed(node.Host), node, listNetworks);
        node.InitializeDockerNetworkNames(names);
        directory = directory.WithRestored(node.Host, StoredNetworkNames.ToFeed(names));
        node.Writers.Directory.Current = WithNetworkKeys(directory, catalogue);
    }

    protected override void PreStart() => Self.Tell(Signal.Refresh);

    protected override void OnReceive(object message)
    {
        var directory = _models.Directory.Current;
        switch (message)
        {
            case Signal.Changed:
                Timers.StartSingleTimer(Signal.Refresh, Signal.Refresh, BatchDelay);
                return;
            case Signal.Refresh:
                Task.WhenAny(
                        _models.View.NextChange,
                        _models.Catalogue.NextChange,
                        _models.Kernel.NextChange,
                        _models.Rollout.Applied.NextChange,
                        _models.Reported.NextChange,
                        _models.DockerNetworkNames.NextChange,
                        _models.DockerContainers.NextChange,
                        _models.PodmanHealth.NextChange,
                        _models.ReadyMembers.NextChange,
                        _models.UnjournaledClaims.NextChange,
                        _models.Discovery.Containers.NextChange,
                        IsVoter ? _models.Cluster.NextChange : _models.View.NextChange
                    )
                    .PipeTo(Self, success: _ => Signal.Changed);
                directory = ApplyCatalogue(ApplyOwnChanges(directory));
                break;
            case PeerEndpoints peer:
                directory = directory.With(peer.Host, peer.Feed);
                break;
            case RetainHosts retain:
                _departed = [.. directory.Hosts.Where(host => host != node.Host && !retain.Hosts.Contains(host))];
                directory = DropDeparted(directory);
                break;
            case Signal.ClusterChanged:
                _isWatchingCluster = false;
                break;
            case Signal.Audit or PeerEndpoints:
                break;
            default:
                Unhandled(message);
                return;
        }

        if (!ReferenceEquals(directory, _models.Directory.Current))
            node.Writers.Directory.Current = directory;
        Audit(directory);
    }

    private EndpointDirectory ApplyOwnChanges(EndpointDirectory directory)
    {
        var view = DesiredServices.WithClaims(_models.View.Current, _models.UnjournaledClaims.Current);
        var degraded = new LinkProblemIndex(_models.Kernel.Current, view).FindEndpoints(view);
        var feed = _own.Update(
            ownFeed.Current,
            view,
            _models.DockerNetworkNames.Current,
            degraded,
            _models.Rollout.Applied.Current,
            DiskConditions.GetOwnState(_models.Reported),
            VoterSummary.FindOwnIntermediary(_models),
            _models.ContainerHealth,
            _models.ReadyMembers.Current,
            _models.Discovery.Containers.Current,
            _models.EndpointsWithoutIpv6
        );
        if (_own.ServiceNetworks != _models.ServiceNetworks.Current)
            node.Writers.ServiceNetworks.Current = _own.ServiceNetworks;
        if (_own.DiscoveryNetworks != _models.DiscoveryNetworks.Current)
            node.Writers.DiscoveryNetworks.Current = _own.DiscoveryNetworks;
        if (ReferenceEquals(feed, directory.FindFeed(node.Host)))
            return directory;
        ownFeed.Current = feed;
        return directory.With(node.Host, feed);
    }

    private EndpointDirectory ApplyCatalogue(EndpointDirectory directory)
    {
        var (previous, catalogue) = (_catalogue, _models.Catalogue.Current);
        _catalogue = catalogue;
        directory = DropDeparted(directory);
        var aliases = catalogue.Tombstones.Aliases;
        if (ReferenceEquals(previous, catalogue) || (aliases.IsEmpty && previous.Tombstones.Aliases.IsEmpty))
            return directory;
        return WithNetworkKeys(directory, catalogue);
    }

    private static EndpointDirectory WithNetworkKeys(EndpointDirectory directory, Catalogue catalogue)
    {
        var aliases = catalogue.Tombstones.Aliases;
        return directory.WithNetworkKeys(
            aliases.Keys.Union(aliases.Values).ToImmutableDictionary(id => id, catalogue.GetKey)
        );
    }

    /// <summary>
    /// Keeps a host until the accepted catalogue lacks it too. During a merge, the other cluster's catalogue lacks this
    /// host's peers at first, but this host's report and rules still need their names.
    /// </summary>
    private EndpointDirectory DropDeparted(EndpointDirectory directory)
    {
        if (_departed.Count == 0)
            return directory;
        var gone = _departed.Except(_models.Catalogue.Current.Hosts.Keys).ToHashSet();
        _departed.ExceptWith(gone);
        return directory.Hosts.Where(gone.Contains).Aggregate(directory, (rest, host) => rest.Without(host));
    }

    private void Audit(EndpointDirectory directory)
    {
        // Whether a shared address counts depends on which of its hosts are reachable.
        if (!directory.SharedAddresses.IsEmpty && !_isWatchingCluster)
        {
            _isWatchingCluster = true;
            _models.Cluster.NextChange.PipeTo(Self, success: () => Signal.ClusterChanged);
        }

        var now = node.Clock.GetElapsedTime(_start);
        _audit.Update(directory, host => DirectoryListing.IsCurrent(host, _models), now);
        if (_audit.NextDeadline is { } deadline)
            Timers.StartSingleTimer(Signal.Audit, Signal.Audit, deadline - now);

        var previous = _models.Duplicates.Current;
        if (_audit.Confirmed.SequenceEqual(previous))
            return;
        node.Writers.Duplicates.Current = _audit.Confirmed;
        foreach (var duplicate in _audit.Confirmed.ExceptBy(previous.Select(d => d.Address), d => d.Address))
            _log.Warning("{Duplicate}", DirectoryListing.Describe(duplicate, _models));
    }

    private enum Signal
    {
        Changed,
        Refresh,
        ClusterChanged,
        Audit,
    }
}
