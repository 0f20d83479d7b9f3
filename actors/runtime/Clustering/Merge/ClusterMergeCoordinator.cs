using System.Diagnostics;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Clustering.Merge;

/// <summary>
/// Tracks other clusters that this host has detected, and periodically previews a merge with each. Starts the merge if
/// it needs no operator command, and otherwise reports a conflict. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class ClusterMergeCoordinator(
    NodeContext node,
    ClusterConnection connection,
    ClusterListeners listeners,
    bool autoMerge,
    IActorRef supervisor,
    ILoggingAdapter log
)
{
    private const int MaxListed = 5;

    /// <summary>Hosts query each other twice a second, so a contact that is silent for this long is gone.</summary>
    private static readonly TimeSpan ContactTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan SurveyInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IntervalPerHost = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, (Guid Cluster, long At, bool RunsRegistry)> _contacts = [];
    private readonly Dictionary<Guid, MergeCandidate> _candidates = [];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private MergeNotices _notices = MergeNotices.Empty;
    private StartMerge? _merge;
    private bool _isCommitted;

    /// <summary>Whether this host is alone, has no registry, and is waiting to merge with another cluster.</summary>
    public bool IsWaitingAlone =>
        _merge is null
        && _candidates.Values.Any(m => m.Check is { Own.IsAlone: true, MustFollow: false })
        && node.ReadModels.Cluster.Current.Registry is null;

    private MergeSurvey? Survey => connection.IsOpen ? new(node, connection.Cluster!) : null;

    public void OnClusterDetected(OtherCluster other)
    {
        _contacts[other.Address] = (other.Id, Stopwatch.GetTimestamp(), other.RunsRegistry);
        if (!_candidates.TryGetValue(other.Id, out var candidate))
            _candidates[other.Id] = candidate = new();
        candidate.IsListed |= other.IsListed;
        var interval = SurveyInterval + (IntervalPerHost * (candidate.Check?.Other.KnownHosts.Length ?? 0));
        if (candidate.IsSurveying || (candidate.SurveyedAt is { } at && Stopwatch.GetElapsedTime(at) < interval))
            return;
        candidate.IsSurveying = true;

        // Only the registry's host knows more than a contact that has not received its cluster's state.
        var registry = _contacts.FirstOrDefault(c => c.Value.Cluster == other.Id && c.Value.RunsRegistry).Key;
        var address = candidate.Check is { IsUnsettled: true } ? registry ?? other.Address : other.Address;
        var (survey, empty) = (Survey!, new SurveyCompleted(candidate, address));
        Task.Run(() => RunSurvey(survey, empty)).PipeTo(supervisor, failure: e => empty with { Failure = e });
    }

    public void Handle(IMergeMessage message, IActorRef replyTo)
    {
        switch (message)
        {
            case GetMergeState:
                var contacts = _contacts.OrderByDescending(c => c.Value.At).DistinctBy(c => c.Value.Cluster);
                replyTo.Tell(new MergeState(Survey, [.. contacts.Select(c => c.Key)], _merge is not null));
                break;
            case StartMerge merge:
                Start(merge, replyTo);
                break;
            case MergeAnnounced announced:
                _notices = _notices.With(announced.Host, _clock.Elapsed);
                replyTo.Tell(announced.Reply with { IsMerging = _merge is not null });
                break;
            case SurveyCompleted surveyed:
                OnSurveyCompleted(surveyed);
                break;
            case Committed { Failure: { } failure }:
                log.Error("failed to write the cluster merge to the journal: {Reason}", failure.Text);
                _merge = null;
                replyTo.Tell(failure);
                break;
            case Committed:
                _isCommitted = true;
                _contacts.Clear();
                replyTo.Tell(Done.Instance);
                break;
        }

        Update();
    }

    /// <summary>Announces this cluster to all hosts of each detected cluster, even those that are not seeds.</summary>
    public void Announce()
    {
        foreach (var candidate in _candidates.Values)
        {
            if (connection.IsOpen && candidate is { IsListed: true, Check: { Own.IsMember: true } check })
                connection.Cluster!.Membership.Tell(new Announce([.. check.Target[0].Members.Select(m => m.Address)]));
            candidate.IsListed = false;
        }
    }

    /// <summary>
    /// Forgets other clusters' hosts that went silent or joined this cluster, and publishes the remaining conflicts.
    /// </summary>
    public void Update()
    {
        var (models, own) = (node.ReadModels, node.View.Current.Host.Cluster?.Id ?? default);
        var members = models.Cluster.Current.Members.Where(m => m.Reachable);
        foreach (var (address, (cluster, at, _)) in _contacts)
        {
            if (
                Stopwatch.GetElapsedTime(at) > ContactTimeout
                || (cluster != default && cluster == own)
                || members.Any(m => KnownMembers.HostPort(m.Address) == address)
            )
            {
                _contacts.Remove(address);
            }
        }

        _notices = _notices.Update(members.Select(m => m.Host).OfType<HostId>(), _clock.Elapsed);
        foreach (var expired in _candidates.Keys.Except(_contacts.Values.Select(c => c.Cluster)).ToList())
            _candidates.Remove(expired);
        if (_isCommitted && members.Any() && models.Compared.Current.Includes(own, 1))
            (_merge, _isCommitted) = (null, false);

        ImmutableList<Conflict> conflicts = _merge is null
            ? [.. _candidates.Values.Select(m => m.Conflict).OfType<Conflict>()]
            : [DescribeMerging(_merge)];
        if (!conflicts.SequenceEqual(models.ClusterConflicts.Current))
            node.Writers.ClusterConflicts.Current = conflicts;
    }

    /// <summary>
    /// Previews a merge with another cluster, outside the actor. Queries all hosts only for an automatic merge.
    /// </summary>
    private async Task<SurveyCompleted> RunSurvey(MergeSurvey survey, SurveyCompleted result)
    {
        if (await survey.QueryContact(result.Address) is not { } check)
            return result;
        if (MayJoin(check))
            check = await survey.AddPeerReports(check);
        var preview = MergePreview.Compute(node.Now(), check.Target, check.Joining);
        if (MayJoin(check) && check.Evaluate(preview).IsEmpty)
            check = await survey.Announce(check);
        return result with { Check = check, Preview = preview };
    }

    private bool MayJoin(MergeCheck check) => check.MustFollow || (autoMerge && check.IsAutomatic);

    private void OnSurveyCompleted(SurveyCompleted result)
    {
        var (candidate, check) = (result.MergeCandidate, result.Check);
        (candidate.IsSurveying, candidate.SurveyedAt) = (false, Stopwatch.GetTimestamp());
        if (result.Failure is not null && connection.IsOpen)
            log.Error(result.Failure, "failed to preview a merge with the cluster at {Address}", result.Address);
        if (_merge is not null || !_candidates.ContainsValue(candidate) || check is { IsSameCluster: true })
            return;

        candidate.Check = check ?? candidate.Check;
        var shared = check is { IsUnsettled: false } ? result.Preview!.Shared : candidate.Conflict?.Prefixes ?? [];
        var refusals =
            check is null ? [MergeSurvey.Unreachable(result.Address)]
            : MayJoin(check) ? check.Evaluate(result.Preview!)
            : [];
        if (check is not null && MayJoin(check) && refusals.IsEmpty)
        {
            Start(new(check, result.Preview! with { Shared = shared }, node.Now()), ActorRefs.Nobody);
            return;
        }

        var conflict = DescribeUnmerged(result.Address, check, shared, refusals);
        if (candidate.Conflict is null)
            log.Warning("{Conflict} {Advice}", conflict.Text, conflict.Advice);
        candidate.Conflict = conflict;
    }

    private void Start(StartMerge merge, IActorRef replyTo)
    {
        var own = merge.Check.Own;
        var isStale =
            own.Cluster != (node.View.Current.Host.Cluster?.Id ?? default)
            || (
                own.IsAlone && node.ReadModels.Cluster.Current.Members.Any(m => m is { IsSelf: false, Host: not null })
            );
        if (!connection.IsOpen || isStale)
        {
            replyTo.Tell(
                _merge?.Check.Other.Cluster == merge.Check.Other.Cluster
                    ? Done.Instance
                    : new Refusal(RefusalCodes.NotReady, "this host's cluster changed during the preview. Retry.")
            );
            return;
        }

        if (merge.Check.IsOvertaken(node.ReadModels.Catalogue.Current, _notices, _clock.Elapsed))
        {
            replyTo.Tell(merge.Check.RefuseOppositeMerge());
            return;
        }

        if (merge is { Check.MustFollow: false, Preview.DroppedRules: { IsEmpty: false } dropped })
            log.Warning("the merge drops policy rules that name no network: {Rules}", string.Join(", ", dropped));
        (_merge, _isCommitted) = (merge, false);
        node.Writers.LastMerge.Current = merge.Preview;
        connection.RunWhileClosed(async () =>
        {
            var failure = await Commit(merge);
            if (failure is null)
                merge.Foreign?.Enter();
            supervisor.Tell(new Committed(failure), replyTo);
        });
        connection.Close($"this host is merging into the cluster at {merge.Check.Address}.", resetBackoff: true);
    }

    /// <summary>
    /// Records that this host now belongs to the cluster it is merging into. Close the cluster connection first, or the
    /// old cluster's registry could overwrite the record.
    /// </summary>
    /// <returns>The failure, or null on success.</returns>
    private async Task<Refusal?> Commit(StartMerge merge)
    {
        var (check, other) = (merge.Check, merge.Check.Other);

        // If the cached network list has no cluster ID, give it a placeholder. Otherwise the next start would assume
        // that the list came from the new cluster.
        if (
            check is { MustFollow: false, Joining: [var own, ..] }
            && own.Catalogue.Cluster == default
            && other.Cluster != default
            && await Amend(c => c with { Cluster = node.Host.Value }) is { } failure
        )
        {
            return failure;
        }

        KnownMember[] members =
        [
            new(node.Host, node.HostName, check.Self),
            new(other.Host, check.Target[0].Catalogue.HostName(other.Host), check.Address),
            .. check.Target[0].Members,
        ];
        Promotion? registry =
            !check.OwnsRegistry || !other.Voters.IsEmpty ? null
            : other.Registry != default ? new(other.Registry, other.Term)
            : node.View.Current.Host.Promotion is not null ? new(node.Host, other.Term + 1)
            : null;
        return await Write(
            listeners.Host,
            new PersistMerge(
                new(merge.Stamp, other.Cluster, other.Term, [.. members.DistinctBy(m => m.Host).OrderBy(m => m.Host)])
                {
                    Voters = other.Voters,
                },
                registry
            )
        );
    }

    /// <summary>
    /// Removes an unused network without the registry. A standalone host has no registry while it waits to merge into a
    /// cluster.
    /// </summary>
    public async Task<IClusterMessage> RemoveNetwork(RemoveNetworkRequest request)
    {
        var id = request.Network;
        var tombstone = new RemovedNetwork(id, node.ReadModels.GetSpec(id)?.Name ?? id.Short, request.Stamp.At)
        {
            Spec = node.ReadModels.GetSpec(id),
        };
        var (_, _, refusal) = await new HostRequestHandler(node, listeners.Networks).Handle(new SurrenderRequest(id));

        // Increment the cached network list's version, so that a registry started here later adopts the removal.
        refusal ??= await Amend(c =>
            c with
            {
                Version = c.Version + 1,
                RecordsRemovals = true,
                Networks = c.Networks.Remove(id),
                Tombstones = c.Tombstones.With(tombstone),
            }
        );
        return refusal is null ? new NetworkGone(id) : new RegistryRefused(refusal);
    }

    private Task<Refusal?> Amend(Func<Catalogue, Catalogue> change) =>
        Write(listeners.Catalogue, new CatalogueCacheActor.Amend(change, listeners.Networks));

    private static async Task<Refusal?> Write(IActorRef actor, IRequest<Done> message)
    {
        try
        {
            return (await actor.Request(message, JournalTimeout)).Refusal;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return FailureReplies.Interrupted;
        }
    }

    /// <param name="check">The state of both clusters, or null if the other cluster has not sent its state.</param>
    /// <param name="refusals">Why the automatic merge was refused. Empty if none was attempted.</param>
    private Conflict DescribeUnmerged(
        string address,
        MergeCheck? check,
        ImmutableArray<Prefix> shared,
        ImmutableArray<Refusal> refusals
    )
    {
        var other = check?.Target[0].Catalogue.HostName(check.Other.Host) ?? "the host";
        var reverse = check is { Own.IsMember: true } ? ", or 'ipvlanctl cluster merge' there to join this one" : "";
        var reasons = string.Join(' ', refusals.Take(MaxListed).Select(r => r.Text));
        return CreateConflict(
            shared,
            $"{node.HostName} and {other} at {address} are in different clusters",
            refusals.IsEmpty
                ? $"Run 'ipvlanctl cluster merge {address}' here to join that cluster{reverse}. Add '--dry-run' "
                    + "for a preview. To keep them apart, correct ipvland.cluster.seeds."
                : $"The merge is blocked: {reasons} Run 'ipvlanctl cluster merge --dry-run' to check again."
        );
    }

    private Conflict DescribeMerging(StartMerge merge) =>
        CreateConflict(
            merge.Preview.Shared,
            $"{node.HostName} and the cluster at {merge.Check.Address} are still merging",
            "Retry shortly. If this persists, run 'ipvlanctl status' on both hosts."
        ) with
        {
            IsTemporary = true,
        };

    private static Conflict CreateConflict(ImmutableArray<Prefix> shared, string text, string advice)
    {
        var more = shared.Length > MaxListed ? $" and {shared.Length - MaxListed} more" : "";
        var subnets = shared.IsEmpty ? "" : $", and both use {string.Join(", ", shared.Take(MaxListed))}{more}";
        return new(ConflictKind.Cluster, default, shared, [], $"{text}{subnets}.", advice);
    }

    private sealed class MergeCandidate
    {
        public bool IsListed { get; set; }

        public bool IsSurveying { get; set; }

        public long? SurveyedAt { get; set; }

        public MergeCheck? Check { get; set; }

        public Conflict? Conflict { get; set; }
    }

    private sealed record SurveyCompleted(
        MergeCandidate MergeCandidate,
        string Address,
        MergeCheck? Check = null,
        MergePreview? Preview = null,
        Exception? Failure = null
    ) : IMergeMessage;

    private sealed record Committed(Refusal? Failure) : IMergeMessage;
}
