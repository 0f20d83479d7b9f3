using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>A message for <see cref="PlacementRequests"/>.</summary>
internal interface IPlacementMessage;

/// <summary>
/// Moves the registry to this host. The reply comes once the registry is ready, or is blocked by an unreachable host.
/// </summary>
internal sealed record MoveRegistryHere(Stamp Stamp) : IPlacementMessage, IRequest<RegistryMoved>;

/// <param name="WaitingFor">Absent hosts that must return or be removed before the registry accepts changes.</param>
internal sealed record RegistryMoved(ImmutableArray<string> WaitingFor);

/// <summary>
/// Asks the leader to do without this host. The reply comes once the host is no voter. It then stays ineligible.
/// </summary>
internal sealed record GiveUpSeat : IPlacementMessage, IRequest<Done>
{
    /// <summary>Enough for a leader to add its successor, hand over and be removed.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
}

/// <summary>Makes this host eligible as a voter again, because it stays in the cluster.</summary>
internal sealed record CancelLeave : IPlacementMessage;

/// <summary>
/// Carries out <c>cluster promote</c> and the voter's part of <c>cluster leave</c>. Both outlast a cluster connection,
/// so this runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
internal sealed class PlacementRequests(
    NodeContext node,
    ClusterConnection connection,
    RegistryRole role,
    IActorRef supervisor
)
{
    private static readonly Refusal Superseded = new(
        RefusalCodes.HostAlive,
        "another host took the registry over at the same time. Check 'ipvlanctl cluster status', and retry if the "
            + "registry should run here."
    );

    private static readonly Refusal StillNeeded = new(
        RefusalCodes.RegistryHere,
        "this host cannot leave the cluster yet: it is a voter, and the registry cannot do without it while "
            + "another voter is unavailable or its replacement is catching up. Check 'ipvlanctl cluster status'. Start "
            + "a missing voter, or run 'ipvlanctl cluster forget HOST' if it is permanently lost, then retry."
    );

    private readonly List<Move> _moves = [];
    private readonly List<(IActorRef ReplyTo, long StartedAt)> _leaves = [];
    private (RegistrationReadModel? Model, long Number) _registration;
    private VoterIntent _sentIntent;
    private bool _isLeaving;
    private bool _isWatching;

    private ReadModels Models => node.ReadModels;

    private ImmutableArray<HostId> Voters => node.View.Current.Host.Voters;

    /// <summary>
    /// The names of unreachable hosts. Omits this host, whose old identity is listed if it lost its data directory.
    /// </summary>
    private ImmutableArray<string> Missing => KnownMembers.GetMissingNames(Models).RemoveAll(n => n == node.HostName);

    public void Handle(IPlacementMessage message, IActorRef replyTo)
    {
        switch (message)
        {
            case MoveRegistryHere request:
                _moves.Add(new(request.Stamp, replyTo));
                break;
            case Forced { Refusal: { } refusal } forced:
                _moves.Remove(forced.Move);
                forced.Move.ReplyTo.Tell(refusal);
                break;
            case Forced forced:
                forced.Move.Progress = forced.Move.Progress.OnForced();
                break;
            case Confirmed confirmed:
                confirmed.Move.IsConfirmed = true;
                break;
            case GiveUpSeat:
                _isLeaving = true;
                _leaves.Add((replyTo, TimeProvider.System.GetTimestamp()));
                break;
            case CancelLeave:
                _isLeaving = false;
                break;
            case ModelsChanged:
                _isWatching = false;
                break;
        }

        Review();
    }

    /// <summary>Advances the requests. Call it once a second for their timeouts, and for each new connection.</summary>
    public void Review()
    {
        if (!_isWatching && _moves.Count + _leaves.Count > 0)
        {
            _isWatching = true;
            Task.WhenAny(node.View.NextChange, Models.Cluster.NextChange, Models.Registration.NextChange)
                .PipeTo(supervisor, success: _ => new ModelsChanged());
        }

        _moves.RemoveAll(Advance);
        _leaves.RemoveAll(leave => Advance(leave.ReplyTo, GetAge(leave.StartedAt)));
        var intent =
            _moves.Exists(m => m.Progress.IsAskingVoters) ? VoterIntent.Lead
            : _isLeaving ? VoterIntent.Leave
            : VoterIntent.None;

        // Repeat an intent, because the connection or one of its actors may be new.
        if (intent != VoterIntent.None || intent != _sentIntent)
            connection.Cluster?.SetIntent(intent);
        _sentIntent = intent;
    }

    private static TimeSpan GetAge(long startedAt) => TimeProvider.System.GetElapsedTime(startedAt);

    /// <returns>Whether the request has been answered.</returns>
    private bool Advance(IActorRef leaver, TimeSpan age)
    {
        var isVoter = Voters.Contains(node.Host);
        if (isVoter && age < GiveUpSeat.Timeout)
            return false;
        _isLeaving &= !isVoter;
        leaver.Reply(isVoter ? StillNeeded : null);
        return true;
    }

    /// <returns>Whether the request has been answered.</returns>
    private bool Advance(Move move)
    {
        var before = move.Progress.Phase;
        var view = Observe() with { IsConfirmed = move.IsConfirmed };
        move.Progress = move.Progress.Advance(view, GetAge(move.StartedAt));
        if (move.Progress.IsAskingVoters && view.IsRegistryHere && move.Confirmation.IsCompleted)
            move.Confirmation = Confirm(move);
        _isLeaving &= !move.Progress.IsAskingVoters;
        if (move.Progress.Phase == PromotionPhase.Forcing && before != PromotionPhase.Forcing)
            role.Promote(move.Stamp, refusal => supervisor.Tell(new Forced(move, refusal)));
        if (move.Progress.HasEnded)
            move.ReplyTo.Tell(GetReply(move.Progress.Phase));
        return move.Progress.HasEnded;
    }

    /// <summary>A leader that has lost its majority keeps running the registry for a few seconds.</summary>
    private async Task Confirm(Move move)
    {
        if (connection.Cluster is not { } cluster)
            return;
        var confirmation = cluster.Replica?.Confirm() ?? Task.CompletedTask;
        await confirmation.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (confirmation.IsCompletedSuccessfully)
            supervisor.Tell(new Confirmed(move), ActorRefs.Nobody);
    }

    private PromotionView Observe()
    {
        var (cluster, registration, voters) = (Models.Cluster.Current, Models.Registration.Current, Voters);
        if (!ReferenceEquals(registration, _registration.Model))
            _registration = (registration, _registration.Number + 1);
        return new()
        {
            HasJoined = cluster.Members.Any(m =>
                m.IsSelf && (!m.CanRunRegistry || m.Status == nameof(MemberStatus.Up))
            ),
            HasRegistry = cluster.Registry is not null,
            IsRegistryHere = cluster.IsRegistryHere,
            IsSuperseded = cluster.Members.Any(m => m is { IsSelf: true, CanRunRegistry: false }),
            HasAnnouncedVoters = cluster.HasVoters,
            HasVoters = !voters.IsEmpty,
            ReachesMostVoters = 2 * voters.Count(v => !Models.IsHostStale(v)) > voters.Length,
            Registration = _registration.Number,
            IsRegistered = registration is { Refusal: null, IsPending: false },
            IsRecoveryBlocked = registration.Refusal is { Code: RefusalCodes.NotReady } && !Missing.IsEmpty,
        };
    }

    private object GetReply(PromotionPhase result) =>
        result switch
        {
            PromotionPhase.HandedOver => new RegistryMoved([]),
            PromotionPhase.Recovered => new RegistryMoved(_registration.Model!.Refusal is null ? [] : Missing),
            PromotionPhase.Superseded => Superseded,
            _ => TimedOut(),
        };

    private Refusal TimedOut()
    {
        var cluster = Models.Cluster.Current;
        var cause = cluster is { IsRegistryHere: false, Registry: { } other }
            ? $"it runs at {other}."
            : cluster.Problem ?? Models.Registration.Current.Refusal?.Text ?? "it has not started.";
        return new(
            RefusalCodes.OutcomeUnknown,
            $"the registry is not ready on this host after {PromotionProgress.Timeout.TotalSeconds:0} s: {cause} The "
                + "move may still complete. Check 'ipvlanctl cluster status'; it is safe to retry."
        );
    }

    private sealed class Move(Stamp stamp, IActorRef replyTo)
    {
        public Stamp Stamp => stamp;

        public IActorRef ReplyTo => replyTo;

        public long StartedAt { get; } = TimeProvider.System.GetTimestamp();

        public PromotionProgress Progress { get; set; } = new();

        public Task Confirmation { get; set; } = Task.CompletedTask;

        public bool IsConfirmed { get; set; }
    }

    /// <param name="Refusal">The failure, or null if the promotion is journaled.</param>
    private sealed record Forced(Move Move, Refusal? Refusal) : IPlacementMessage;

    private sealed record Confirmed(Move Move) : IPlacementMessage;

    private sealed record ModelsChanged : IPlacementMessage;
}
