using Akka.Persistence;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Persists the registry's latest list of networks, hosts and block owners (the catalogue), so that a restarted host
/// knows the networks and can verify peer routes without the registry. There are no events, so each snapshot has the
/// same sequence number and replaces the previous one. This is only a cache: losing it costs time, and it is never
/// authoritative for address ownership. Only <see cref="NetworksActor"/> publishes the catalogue.
/// </summary>
internal sealed class CatalogueCacheActor(NodeContext node) : UntypedPersistentActor, IWithTimers
{
    /// <summary>
    /// Limits the snapshot rate, in networks and address blocks written per second. Each snapshot rewrites them all.
    /// </summary>
    private const double ItemsPerSecond = 3_000;

    private static readonly TimeSpan SaveTimeout = TimeSpan.FromSeconds(10);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private TimeSpan _saveDelay = RelayPacing.GetQuietPeriod(hosts: 1);
    private Catalogue _flushed = Catalogue.Empty;
    private Catalogue _recovered = Catalogue.Empty;

    public override string PersistenceId => PersistenceIds.Catalogue;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(CatalogueCompared));
        base.PreStart();
    }

    protected override void OnRecover(object message)
    {
        if (message is SnapshotOffer { Snapshot: Catalogue cached })
            _flushed = _recovered = cached;
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Load:
                Sender.Tell(BackfillClusterId(_recovered));
                _recovered = Catalogue.Empty;
                break;
            case Flush flush when IsFlushed(node.ReadModels.Catalogue.Current, flush.IncludesHosts):
                Sender.Tell(Done.Instance);
                break;
            case Flush:
                Save(node.ReadModels.Catalogue.Current, Sender, publisher: null);
                break;
            case CatalogueCompared when !Timers.IsTimerActive(new SaveTick()):
                Timers.StartSingleTimer(new SaveTick(), new SaveTick(), _saveDelay);
                break;
            case SaveTick:
                var catalogue = node.ReadModels.Catalogue.Current;
                var items = catalogue.Tombstones.All.Count + catalogue.Networks.Values.Sum(n => 1 + n.Blocks.Count);
                _saveDelay =
                    RelayPacing.GetQuietPeriod(catalogue.Hosts.Count) + TimeSpan.FromSeconds(items / ItemsPerSecond);
                SaveSnapshot(catalogue);
                break;
            case Amend amend:
                Save(amend.Change(node.ReadModels.Catalogue.Current), Sender, amend.Networks);
                break;
            case SaveSnapshotFailure failure:
                _log.Warning("failed to cache the catalogue for the next start: {Cause}", failure.Cause.Message);
                break;
            case CatalogueCompared or SaveSnapshotSuccess:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private bool IsFlushed(Catalogue catalogue, bool includesHosts) =>
        catalogue.Policy.Equals(_flushed.Policy)
        && catalogue.Revoked.Keys.ToHashSet().SetEquals(_flushed.Revoked.Keys)
        && (!includesHosts || catalogue.Hosts.Keys.SequenceEqual(_flushed.Hosts.Keys));

    /// <summary>Saves the copy of the registry's state, then replies. Other messages wait until then.</summary>
    /// <param name="publisher">The actor that must publish the saved catalogue, or null if it is published.</param>
    private void Save(Catalogue catalogue, IActorRef replyTo, IActorRef? publisher) =>
        RunTask(async () =>
        {
            var metadata = new SnapshotMetadata(SnapshotterId, SnapshotSequenceNr, node.Clock.GetUtcNow().UtcDateTime);
            if (await TrySave(new(metadata, catalogue)) is { } cause)
            {
                var text = $"cannot store the catalogue: {cause} Run 'ipvlanctl doctor', then retry.";
                replyTo.Tell(new Refusal(RefusalCodes.JournalFailed, text));
                return;
            }

            _flushed = Catalogue.Empty with
            {
                Hosts = catalogue.Hosts,
                Policy = catalogue.Policy,
                Revoked = catalogue.Revoked,
            };
            replyTo.Reply(
                publisher is null ? null : (await publisher.Request(new PublishAmended(catalogue), SaveTimeout)).Refusal
            );
        });

    /// <summary>Returns why the snapshot was not saved, or null. A timeout must not leave the caller waiting.</summary>
    private async Task<string?> TrySave(SaveSnapshot request)
    {
        try
        {
            return (await SnapshotStore.Ask(request, SaveTimeout) as SaveSnapshotFailure)?.Cause.Message;
        }
        catch (AskTimeoutException)
        {
            return $"the disk did not complete the write within {SaveTimeout.TotalSeconds} s.";
        }
    }

    /// <summary>
    /// Adds the cluster ID to a cache of journal format 1 or 2, which lacks it. Must run before the host can join
    /// another cluster.
    /// </summary>
    private Catalogue BackfillClusterId(Catalogue cached)
    {
        var cluster = node.View.Current.Host.Cluster?.Id ?? default;

        // A host without networks records a new cluster's ID before it has joined. Its cache still describes the old
        // cluster, so it must not get that ID.
        var isJoining =
            cached is { Networks.IsEmpty: true, Hosts.Count: 1 }
            && node.View.Current.Host.Cluster is { Members.IsEmpty: true };
        if (!isJoining && cached.Version > 0 && cached.Cluster == default && cluster != default)
            SaveSnapshot(cached = cached with { Cluster = cluster });
        return cached;
    }

    /// <summary>Requests the cached <see cref="Catalogue"/>, once, when the node starts.</summary>
    internal sealed record Load;

    /// <summary>
    /// Changes the cached registry state while no registry is running. The reply is <see cref="Done"/> or a refusal.
    /// </summary>
    /// <param name="Networks">The <see cref="NetworksActor"/>, which publishes the result once it is stored.</param>
    internal sealed record Amend(Func<Catalogue, Catalogue> Change, IActorRef Networks) : IRequest<Done>;

    /// <summary>
    /// Stores changed rules and revocations immediately, so that a restart without the registry cannot bring back the
    /// previous ones. The reply is <see cref="Done"/> or a refusal.
    /// </summary>
    /// <param name="IncludesHosts">Whether added or removed hosts must be stored too.</param>
    internal sealed record Flush(bool IncludesHosts = false) : IRequest<Done>;

    private sealed record SaveTick;
}
