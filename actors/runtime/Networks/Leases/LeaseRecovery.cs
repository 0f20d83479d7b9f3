using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Leases;

/// <summary>
/// Recovers endpoints from lost DHCP leases in three steps: it removes the address from the link, requests a new lease
/// until a server grants one, and adds that lease's address. The journal determines the next step, so a restart of the
/// daemon resets only the delays.
/// </summary>
/// <remarks>
/// The address must be gone before the first request, because a server pings an address before it offers it.
/// </remarks>
internal sealed class LeaseRecovery(
    HostNetworkActor network,
    NodeContext node,
    NetworkServices services,
    LeaseKeeper keeper,
    LeaseAllocator allocator
)
{
    private readonly Dictionary<Lease, Progress> _progress = [];

    /// <summary>Delays all requests while no server responds, so that many lost leases do not hold up joins.</summary>
    private readonly LeaseBackoff _silence = new(node.Clock);

    private bool _isRequesting;

    /// <summary>Starts the steps that are due and updates the health conditions.</summary>
    public void Check()
    {
        var pending = FindPending();
        foreach (var finished in _progress.Keys.Except(pending.Select(p => p.Lease)).ToList())
            _progress.Remove(finished);

        var waits = new List<TimeSpan> { _silence.Remaining };
        var active = pending.Where(p => !p.IsDisconnected && !p.Progress.IsBusy);
        foreach (var item in active.OrderBy(p => p.Progress.Backoff.LastFailure).ToList())
        {
            if (item.Progress.Backoff.Remaining is { Ticks: > 0 } wait)
                waits.Add(wait);
            else if (!item.Progress.IsApplied)
                _ = Apply(item);
            else if (item.Lease.Loss is not null && !_isRequesting && _silence.Remaining == TimeSpan.Zero)
                _ = Request(item);
        }

        waits.Remove(TimeSpan.Zero);
        if (waits.Count > 0)
            network.Timers.StartSingleTimer(nameof(LeaseRecovery), new LeaseKeeper.CheckDue(), waits.Min());
        node.ReadModels.Reported.Set(
            $"{HealthCodes.LeaseLost} {network.Id}",
            [.. pending.Select(GetCondition).OfType<HealthCondition>()]
        );
    }

    /// <summary>Returns the endpoints whose lease is lost, or regained but not yet applied.</summary>
    private List<Pending> FindPending()
    {
        var (endpoints, pending) = (node.View.Current.Endpoints, new List<Pending>());
        foreach (var (id, holder) in network.State.Holders)
        {
            if (
                holder.Lease is { } lease
                && endpoints.GetValueOrDefault(id) is { } endpoint
                && (lease.Loss is not null || !endpoint.Reflects(lease))
            )
            {
                _progress.TryAdd(lease, new(new(node.Clock)));
                pending.Add(new(endpoint, lease, _progress[lease]));
            }
        }

        return [.. pending.OrderBy(p => p.Endpoint.Endpoint)];
    }

    private async ActorTask Apply(Pending item)
    {
        var (endpoint, lease, progress) = item;
        progress.IsBusy = true;
        var request = new Readdress(network.Id, endpoint.Endpoint, lease);
        var reply = await network.WaitFor(
            network.Self.Request(request, NetworkServices.KernelTimeout),
            NetworkServices.KernelFailure
        );
        progress.Fault = (reply.Refusal ?? reply.Value.Refusal)?.Text;
        (progress.IsBusy, progress.IsApplied) = (false, progress.Fault is null);
        if (progress.IsApplied) // Updates the link's MTU and the routes for host_access.
            services.Reconciler.Tell(new Reconcile(WithSandboxes: true), ActorRefs.NoSender);
        else
            progress.Backoff.RecordFailure(isUnanswered: true);
        keeper.RequestCheck();
    }

    private async ActorTask Request(Pending item)
    {
        var (endpoint, lease, progress) = item;
        (_isRequesting, progress.IsBusy) = (true, true);
        var attempt = await allocator.Regain(endpoint, lease);
        (_isRequesting, progress.IsBusy, progress.LastAttempt) = (false, false, attempt);
        progress.Backoff.RecordFailure(attempt.IsUnanswered); // A success replaces the lease and its progress.
        if (attempt.IsUnanswered)
            _silence.RecordFailure(isUnanswered: true);
        else
            _silence.Reset();
        keeper.RequestCheck();
    }

    private HealthCondition? GetCondition(Pending item)
    {
        var (endpoint, lease, progress) = item;
        var holder = LeaseConditions.DescribeHolder(endpoint.Endpoint, network.State, node.ReadModels);
        return item.IsDisconnected ? LeaseConditions.Disconnected(holder, lease)
            : progress.Fault is { } fault ? LeaseConditions.NotApplied(holder, lease, fault)
            : lease.Loss is null ? null
            : progress.LastAttempt?.Offered is { } other ? LeaseConditions.NeedsRestart(holder, lease, other, endpoint)
            : LeaseConditions.Lost(holder, lease, progress.LastAttempt?.Failure);
    }

    private sealed record Pending(EndpointState Endpoint, Lease Lease, Progress Progress)
    {
        /// <summary>Whether the link was deleted for a lost address, as version 0.10 did for a lost lease.</summary>
        public bool IsDisconnected =>
            Lease.Loss is not null && Endpoint is { Stage: EndpointStage.Left, Reason.Length: > 0 };
    }

    private sealed class Progress(LeaseBackoff backoff)
    {
        public LeaseBackoff Backoff => backoff;

        public bool IsBusy { get; set; }

        /// <summary>Whether the link is known to match the lease. The endpoint's state does not prove it.</summary>
        public bool IsApplied { get; set; }

        /// <summary>Why the link could not be changed, or null.</summary>
        public string? Fault { get; set; }

        public LeaseAttempt? LastAttempt { get; set; }
    }
}

/// <summary>Tracks the delays of <see cref="LeaseSchedule.GetBackoff"/> on the monotonic clock.</summary>
internal sealed class LeaseBackoff(TimeProvider clock)
{
    private int _failures;
    private bool _isUnanswered;

    /// <summary>The timestamp of the last failure, or 0 if there was none.</summary>
    public long LastFailure { get; private set; }

    /// <summary>The time until the next attempt, or zero if it is due.</summary>
    public TimeSpan Remaining =>
        _failures > 0
        && LeaseSchedule.GetBackoff(_failures, _isUnanswered) - clock.GetElapsedTime(LastFailure) is { Ticks: > 0 } left
            ? left
            : TimeSpan.Zero;

    /// <summary>Starts the next delay. The delays start over when a server begins or ceases to respond.</summary>
    public void RecordFailure(bool isUnanswered)
    {
        _failures = isUnanswered == _isUnanswered ? _failures + 1 : 1;
        (_isUnanswered, LastFailure) = (isUnanswered, clock.GetTimestamp());
    }

    public void Reset() => _failures = 0;
}
