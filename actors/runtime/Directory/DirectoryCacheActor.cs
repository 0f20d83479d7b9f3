using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Runtime.Directory;

/// <summary>
/// Stores the other hosts' endpoints after they have changed, so that a restarted host knows their names and applies
/// the rules that select them even if their daemons are down. Of its own feed, a host stores only
/// <see cref="StoredNetworkNames"/>.
/// </summary>
internal sealed class DirectoryCacheActor(NodeContext node, DirectoryCache cache) : UntypedActor, IWithTimers
{
    /// <summary>Limits the rate of writing, in endpoints per second. A change rewrites all of its host's.</summary>
    private const double ItemsPerSecond = 1_000;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private int _lastItems;
    private bool _hasFailed;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Signal.Changed);

    protected override void OnReceive(object message)
    {
        var models = node.ReadModels;
        switch (message)
        {
            case Signal.Changed:
                var delay = RelayPacing.GetQuietPeriod(models.Catalogue.Current.Hosts.Count);
                Timers.StartSingleTimer(
                    Signal.Save,
                    Signal.Save,
                    delay + TimeSpan.FromSeconds(_lastItems / ItemsPerSecond)
                );
                break;
            case Signal.Save:
                var (change, directory) = (models.Directory.NextChange, models.Directory.Current);
                var feeds = directory
                    .Hosts.Where(h => h != node.Host)
                    .ToDictionary(h => h, h => directory.FindFeed(h)!);
                if (models.DockerNetworkNames.Current is { IsEmpty: false } names)
                    feeds[node.Host] = StoredNetworkNames.ToFeed(names);
                Task.Run(() => new Saved(cache.Save(feeds), change)).PipeTo(Self);
                break;
            case Saved saved:
                (_lastItems, _hasFailed) = (saved.Items, false);
                saved.NextChange.PipeTo(Self, success: () => Signal.Changed);
                break;
            case Status.Failure { Cause: var cause }:
                if (!_hasFailed)
                {
                    _log.Warning(
                        "failed to cache the other hosts' endpoints: {Cause}",
                        cause.GetBaseException().Message
                    );
                }

                _hasFailed = true;
                Timers.StartSingleTimer(Signal.Save, Signal.Save, RetryDelay);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private sealed record Saved(int Items, Task NextChange);

    private enum Signal
    {
        Changed,
        Save,
    }
}
