using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>Lists the labelled containers of all hosts on a socket. See actors/design/discovery.md.</summary>
internal sealed class DiscoveryService(NodeContext node, DaemonSettings settings)
{
    private const string ConditionSource = "discovered containers";

    /// <summary>How long a start waits for the other hosts. After that, their stored endpoints stand in.</summary>
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(5);

    /// <summary>Combines a burst of changes, because each listing makes a proxy read every container.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Selects no event. Its reply shows that a daemon is running.</summary>
    private static readonly EventsQuery EmptyQuery = new(new(Range: default) { After = long.MaxValue, Limit = 1 });

    private readonly ReadModels _models = node.ReadModels;
    private readonly DiscoveryFile _file = new(settings.Data);

    public Job Job =>
        new("the discovery socket", Run)
        {
            WaitUntilNeeded = WaitUntilNeeded,
            DescribeFailure = e =>
                HealthCondition.Error(
                    HealthCodes.ListenerFailed,
                    $"cannot serve the discovery socket {settings.DiscoverySocket}: {e.Message}",
                    "Check the setting ipvland.discovery.socket. ipvland keeps trying."
                ),
        };

    private async Task WaitUntilNeeded(CancellationToken stop)
    {
        for (var change = Task.CompletedTask; ; await change.WaitAsync(stop))
        {
            change = _models.DiscoveryNetworks.NextChange;
            if (DiscoverySocket.IsOpen || !_models.DiscoveryNetworks.Current.IsEmpty)
                return;
        }
    }

    private async Task Run(CancellationToken stop)
    {
        var descriptor = DiscoverySocket.Open(settings.DiscoverySocket, settings.DiscoveryGroup);
        await using var server = new DiscoveryServer(kestrel => kestrel.ListenHandle((ulong)descriptor));
        await server.Start();
        _models.Reported.Set(Job.Name, []);
        while (
            _models.Directory.Current.FindFeed(node.Host) is null
            || _models.Directory.Current.Restored.Contains(node.Host)
            || (!DirectoryListing.IsComplete(_models) && node.Clock.GetElapsedTime(node.StartedAt) < MaxStartDelay)
        )
        {
            await Task.Delay(BatchDelay, stop);
        }

        await Follow(server, stop);
    }

    private async Task Follow(DiscoveryServer server, CancellationToken stop)
    {
        var builder = new DiscoveryListingBuilder(_models);
        // Probe before the first listing, so that a restart does not revive the containers of a dead host.
        builder.Build(ImmutableHashSet<HostId>.Empty);
        var silent = await SilentHosts.Find(SelectTargets(), stop);
        var (probe, nextProbe) = ((Task<HashSet<HostId>>?)null, Task.CompletedTask);
        Task<List<HostId>>? replies = null;
        while (true)
        {
            List<Task> changes =
            [
                _models.Directory.NextChange,
                _models.DiscoveryNetworks.NextChange,
                _models.Discovery.Containers.NextChange,
                _models.Discovery.Sidecars.NextChange,
                _models.Discovery.PodmanSidecars.NextChange,
                _models.Peers.NextChange,
                _models.Hops.NextChange,
                _models.Cluster.NextChange,
            ];
            if (probe is { IsCompleted: true })
                (silent, probe, nextProbe) = (await probe, null, Task.Delay(ProbeInterval, stop));
            silent.RemoveWhere(host => DirectoryListing.IsCurrent(host, _models));
            if (replies is { IsCompleted: true })
            {
                (await replies).ForEach(builder.OnReply);
                replies = null;
            }

            var listing = builder.Build(silent);
            server.Publish(listing);
            Report(listing, Save(builder));

            if (SelectTargets() is { Count: > 0 } targets)
                changes.Add((probe ??= nextProbe.IsCompleted ? SilentHosts.Find(targets, stop) : null) ?? nextProbe);
            if (builder.Returning.ToList() is var returning && (returning.Count > 0 || replies is not null))
                changes.Add(replies ??= FindResponsive(returning));
            await Task.WhenAny(changes).WaitAsync(stop);
            await Task.Delay(BatchDelay, stop);
        }

        ILookup<LinkName, DirectoryEntry> SelectTargets() =>
            SilentHosts.SelectTargets(builder.Endpoints.Select(e => e.Endpoint), _models);
    }

    /// <summary>The cluster needs up to 10 s to mark a daemon unreachable, and a host can boot in less.</summary>
    private async Task<List<HostId>> FindResponsive(List<HostId> hosts) =>
        [
            .. from reply in await node.Queries.AskAll(hosts, EmptyQuery, ReplyTimeout)
            where reply.Result.Refusal?.Code != RefusalCodes.HostUnreachable
            select reply.Host,
        ];

    /// <returns>The problem, or null if the file is up to date.</returns>
    private HealthCondition? Save(DiscoveryListingBuilder builder)
    {
        try
        {
            _file.Save(builder.Endpoints.Where(e => e.Endpoint.Host == node.Host));
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return HealthCondition.Warning(
                HealthCodes.Disk,
                $"cannot save this host's containers for discovery, so a restart may remove their routes: {e.Message}"
            );
        }
    }

    private void Report(DiscoveryListing listing, HealthCondition? failure) =>
        _models.Reported.Set(
            ConditionSource,
            [
                .. DiscoveryConditions.FindOmitted(_models),
                .. DiscoveryConditions.FindSidecars(_models),
                .. DiscoveryConditions.FindOutsiders(_models),
                .. DiscoveryConditions.FindConflicts(listing),
                .. DiscoveryConditions.FindRouterConflicts(listing),
                .. failure is null ? [] : new[] { failure },
            ]
        );
}
