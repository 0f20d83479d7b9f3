using System.Diagnostics.CodeAnalysis;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Dns;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// The reconciler's worker for network policy. It has a thread of its own, because the namespace of a Docker container
/// must get its filters within milliseconds, even during a full run. Without a policy, it only watches the networks.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "PostStop disposes the reconciler.")]
internal sealed class FilterActor(NodeContext node, Func<IFilterTables> openTables) : UntypedActor, IWithTimers
{
    /// <summary>Docker takes at least 18 ms between creating a namespace and moving a link into it.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan OverduePollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The interval for retries, and for ending the wait for other hosts after a start.</summary>
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    private readonly ReadModels _models = node.ReadModels;

    /// <summary>The senders of <see cref="SyncFilters"/> that the current round answers, and the next one.</summary>
    private List<IActorRef> _current = [],
        _next = [];
    private FilterReconciler _filters = null!;
    private (bool IsActive, Task? Change) _watch;
    private bool _isPolling;
    private bool _isInRound;
    private bool _isRoundDue;
    private bool _hasTicked;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        var self = Self;
        _filters = new(node, openTables, () => self.Tell(Signal.HostTableDeleted, ActorRefs.NoSender));
        node.Queries.Register<DenialsQuery, DenialsReply>(
            (query, cancel) => self.Ask<Result<DenialsReply>>(query, QueryTimeout, cancel)
        );
        Context.System.EventStream.Subscribe(self, typeof(ResolverBlockChanged));
        self.Tell(Signal.Changed);
    }

    protected override void PostStop() => _filters.Dispose();

    protected override void PreRestart(Exception reason, object message)
    {
        foreach (var sender in _current.Union(_next).Union([Sender]))
            sender.Tell(new Status.Failure(reason));
        base.PreRestart(reason, message);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case FilterEndpoint request:
                Sender.Tell(new FiltersApplied(_filters.Update(request.Endpoint, request.Mode)));
                break;
            case ResolverBlockChanged changed:
                if (_models.Policy.IsUsed)
                    _filters.Update(changed.Endpoint, FilterMode.Update); // The next tick covers a failure.
                break;
            case ReleaseFilters release:
                Sender.Tell(new FiltersApplied(_filters.Release(release.Endpoint)));
                break;
            case DenialsQuery:
                Sender.Tell(_filters.ReadDenials());
                return;
            case SyncFilters or Signal.Changed or Signal.Tick:
                (_isRoundDue, _hasTicked) = (true, _hasTicked || message is Signal.Tick);
                if (message is SyncFilters)
                    _next.Add(Sender);
                break;
            case HostTableFound:
                _isRoundDue |= _filters.AdoptHostTable();
                break;
            case QuarantineFound:
                _filters.AdoptQuarantines();
                _isRoundDue = true;
                break;
            case Signal.Step when _isInRound && _filters.ContinueRound():
                Self.Tell(Signal.Step, ActorRefs.NoSender);
                break;
            case Signal.Step:
                EndRound();
                break;
            case Signal.HostTableDeleted:
                _filters.VerifyHost();
                Report();
                break;
            case Signal.Poll:
                _isPolling = false;
                var wasWaiting = _filters.IsWaitingForRuntime;
                _filters.Poll();
                if (wasWaiting && !_filters.IsWaitingForRuntime)
                    Report();
                break;
            default:
                Unhandled(message);
                return;
        }

        if (!_isInRound && (_isRoundDue || _filters.NeedsRound))
            BeginRound();
        if (!_isPolling && (_filters.IsWaitingForRuntime || _filters.HasOverdueContainers))
        {
            _isPolling = true;
            var delay = _filters.IsWaitingForRuntime ? PollInterval : OverduePollInterval;
            AlarmThread.Set(new MessageAlarm(Self, Signal.Poll), delay);
        }
    }

    private void BeginRound()
    {
        Watch();
        (_current, _next, _isRoundDue) = (_next, [], false);
        (_isInRound, _hasTicked) = (_filters.BeginRound(_hasTicked), false);
        if (_isInRound)
            Self.Tell(Signal.Step, ActorRefs.NoSender);
        else
            EndRound();
    }

    private void EndRound()
    {
        _isInRound = false;
        Report();
        _current.ForEach(sender => sender.Tell(new FiltersApplied(_filters.Faults.FirstOrDefault())));
        _current.Clear();
    }

    /// <summary>Subscribes before the models are read, so that no change is missed.</summary>
    private void Watch()
    {
        Task[] always =
        [
            _models.Catalogue.NextChange,
            _models.Compared.NextChange,
            _models.Policy.Workloads.NextChange,
        ];
        var isActive = _models.Policy.IsUsed;
        if (_watch.Change is { IsCompleted: false } && _watch.IsActive == isActive)
            return;
        Task[] inputs = isActive ? [_models.Directory.NextChange, _models.Kernel.NextChange] : [];
        _watch = (isActive, Task.WhenAny([.. always, .. inputs]));
        _watch.Change.PipeTo(Self, success: () => Signal.Changed);
        if (!isActive)
            Timers.Cancel(Signal.Tick);
        else if (!Timers.IsTimerActive(Signal.Tick))
            Timers.StartPeriodicTimer(Signal.Tick, Signal.Tick, TickInterval);
    }

    private void Report() =>
        _models.Reported.Set("policy", [.. _filters.GetConditions(), .. PolicyConditions.Evaluate(_models)]);

    private enum Signal
    {
        Changed,
        Tick,
        Step,
        Poll,
        HostTableDeleted,
    }
}
