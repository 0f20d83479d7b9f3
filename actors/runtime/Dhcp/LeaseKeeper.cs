using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Dhcp;

/// <summary>Renews, ends and releases DHCP leases, and replaces lost ones.</summary>
internal sealed class LeaseKeeper(
    HostNetworkActor network,
    NodeContext node,
    NetworkServices services,
    DhcpClient client
)
{
    /// <summary>Limits the burst of requests when many leases are due, as after a restart.</summary>
    private const int MaxBatchSize = 64;

    /// <summary>The longest time for which a step of the system clock or a new host address goes unnoticed.</summary>
    private static readonly TimeSpan MaxCheckInterval = TimeSpan.FromSeconds(10);

    /// <summary>The pause after a renewal that could not be sent. Such an attempt puts no load on the server.</summary>
    private static readonly TimeSpan ParentRetryInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan SetbackTolerance = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TimerMargin = TimeSpan.FromMilliseconds(20);

    /// <summary>The last failed attempt to renew each lease.</summary>
    private readonly Dictionary<Lease, FailedRenewal> _failures = [];

    /// <summary>The recovery of each lost lease.</summary>
    private readonly Dictionary<Lease, Progress> _progress = [];

    /// <summary>Delays all requests while no server responds, so that many lost leases do not hold up joins.</summary>
    private readonly LeaseBackoff _silence = new(node.Clock);

    private (DateTimeOffset Time, long Timestamp) _lastReading = (node.Clock.GetUtcNow(), node.Clock.GetTimestamp());
    private TimeSpan _totalSetback;

    /// <summary>The state before the event that is being handled.</summary>
    private HostNetworkState _previous = HostNetworkDecider.Initial;

    private bool _isRenewing;
    private bool _isRequesting;
    private bool _isCheckRequested;

    /// <summary>Completes when all releases so far have been sent. Never fails.</summary>
    public Task Releases { get; private set; } = Task.CompletedTask;

    public void OnRecovered()
    {
        _previous = network.State;
        if (network.State.Spec is { UsesDhcp: true })
            RequestCheck();
    }

    public void OnEventPersisted(HostNetworkEvent @event)
    {
        var previous = _previous;
        _previous = network.State;
        if (previous.Spec is not { UsesDhcp: true })
            return;
        if (
            @event is AddressReleased e
            && previous.FindHolder(e.Address) == e.Endpoint
            && previous.FindLease(e.Address) is { } lease
        )
        {
            ReleaseIfUnused(lease);
        }

        if (@event is LeaseLost lost)
        {
            network.Log.Error(
                "endpoint {Endpoint} lost its lease of {Address}: {Reason}",
                lost.Endpoint,
                lost.Address,
                lost.Reason
            );
        }

        if (@event is LeaseRegained regained)
        {
            network.Log.Info(
                "endpoint {Endpoint} has a new lease of {Address}",
                regained.Endpoint,
                regained.Lease.Address
            );
        }
        RequestCheck();
    }

    /// <summary>
    /// Returns a lease to its server, unless it has ended or its address is in use. After an older journal is
    /// restored, a container that is missing from it may have the same address under the same client identifier.
    /// </summary>
    public void ReleaseIfUnused(Lease lease)
    {
        if (
            network.PendingState.FindHolder(lease.Address.Address) is null
            && !node.ReadModels.Kernel.Current.Orphans.Addresses.ContainsKey(lease.Address.Address)
            && network.State.Parent is { } parent
            && lease.Loss is null
            && node.Clock.GetUtcNow() < lease.Term.ExpiresAt
        )
        {
            Releases = Release(Releases, parent.Name, lease, network.Log);
        }
    }

    /// <summary>Moves the leases' times back with the system clock, so that they end when the server's do.</summary>
    /// <remarks>
    /// A backward step is detected by comparison with the monotonic clock. Forward steps are ignored, because they
    /// cannot be distinguished from a suspend, during which time really passes.
    /// </remarks>
    /// <returns>The sum of all backward steps so far.</returns>
    public TimeSpan FollowClock()
    {
        // In this order, a delay between two readings of the clocks can only reduce the step.
        var expected = _lastReading.Time + node.Clock.GetElapsedTime(_lastReading.Timestamp);
        _lastReading = (node.Clock.GetUtcNow(), node.Clock.GetTimestamp());
        if (expected - _lastReading.Time <= SetbackTolerance)
            return _totalSetback;
        var step = TimeSpan.FromMilliseconds((long)(expected - _lastReading.Time).TotalMilliseconds);
        foreach (var (_, lease) in network.PendingState.GetLeases().ToList())
            _ = network.Execute(new RenewLease(node.Now(), lease, lease.Term.MoveBack(step)));
        _totalSetback += step;
        return _totalSetback;
    }

    /// <summary>Starts the renewals that are due, ends expired leases and updates the health conditions.</summary>
    public void Check()
    {
        _isCheckRequested = false;
        FollowClock();
        var now = node.Clock.GetUtcNow();
        var own = GetHostAddresses();
        var leases = network.PendingState.GetLeases().ToList();
        foreach (var ended in _failures.Keys.Except(leases.Select(l => l.Lease)).ToList())
            _failures.Remove(ended);

        var due = new List<LeaseRenewal>();
        var next = now + MaxCheckInterval;
        foreach (var (endpoint, lease) in leases)
        {
            var failure = _failures.GetValueOrDefault(lease);
            var attempt = LeaseSchedule.GetNextAttempt(lease.Term, failure?.Start);
            if (failure is { ParentProblem: not null } && failure.Start + ParentRetryInterval < attempt)
                attempt = failure.Start + ParentRetryInterval;
            if (own.Contains(lease.Address.Address))
                _ = network.Execute(new LoseLease(node.Now(), lease, "this host now has the same address"));
            else if (LeaseSchedule.HasEnded(lease.Term, failure?.Start, now))
                _ = network.Execute(new LoseLease(node.Now(), lease, $"it expired because {failure!.Cause}"));
            else if (attempt <= now && !_isRenewing && due.Count < MaxBatchSize)
                due.Add(new(lease, IsJoined(endpoint), DhcpClient.NewTransaction(), now));

            var wake = attempt > now ? attempt : lease.Term.ExpiresAt;
            if (wake > now && wake < next)
                next = wake;
        }

        if (due.Count > 0)
            _ = Renew([.. due]);
        Report();
        if (!network.PendingState.Holders.IsEmpty)
            network.Timers.StartSingleTimer(new CheckDue(), new CheckDue(), next - now + TimerMargin);
        RecoverLost();
    }

    private async ActorTask Renew(ImmutableArray<LeaseRenewal> renewals)
    {
        _isRenewing = true;
        var parent = network.PendingState.Parent!.Name;

        // After a boot, the reconciler may have yet to create the parent.
        if (_failures.Count == 0 && node.ReadModels.Kernel.Current.Observed.Link(parent) is not { Up: true })
            await network.WaitFor(services.Reconcile(), NetworkServices.KernelFailure);
        var sent = await network.WaitFor(client.Renew(parent, renewals), e => new(RefusalCodes.LeaseFailed, e.Message));
        _isRenewing = false;
        var hasNoCarrier = node.ReadModels.Kernel.Current.Observed.Link(parent) is { Up: true, Running: false };
        var problem = sent.Refusal?.Text ?? (hasNoCarrier ? $"{parent} has no carrier" : null);
        if (problem is not null && !_failures.Values.Any(f => f.ParentProblem == problem))
            network.Log.Warning("failed to renew DHCP leases: {Reason}", problem);
        foreach (var renewal in renewals)
        {
            if (renewal.Term is { } term)
                _ = network.Execute(new RenewLease(node.Now(), renewal.Lease, term));
            else if (renewal.Loss is { } loss)
                _ = network.Execute(new LoseLease(node.Now(), renewal.Lease, loss));
            else
                _failures[renewal.Lease] = new(renewal.Start, problem);
        }

        RequestCheck();
    }

    private void Report() =>
        node.ReadModels.Reported.Set(
            $"{HealthCodes.LeaseUnrenewed} {network.Id}",
            [
                .. from held in network.State.GetLeases()
                where _failures.ContainsKey(held.Lease)
                orderby held.Endpoint
                select LeaseConditions.Unrenewed(
                    LeaseConditions.DescribeHolder(held.Endpoint, network.State, node.ReadModels),
                    held.Lease,
                    _failures[held.Lease].ParentProblem
                ),
            ]
        );

    /// <summary>
    /// Recovers endpoints from lost leases in three steps: it removes the address from the link, requests a new lease
    /// until a server grants one, and adds that lease's address. The journal determines the next step, so a restart of
    /// the daemon resets only the delays.
    /// </summary>
    /// <remarks>
    /// The address must be gone before the first request, because a server pings an address before it offers it.
    /// </remarks>
    private void RecoverLost()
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
            network.Timers.StartSingleTimer(nameof(RecoverLost), new CheckDue(), waits.Min());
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
        RequestCheck();
    }

    private async ActorTask Request(Pending item)
    {
        var (endpoint, lease, progress) = item;
        (_isRequesting, progress.IsBusy) = (true, true);
        var attempt = await network.LeaseAllocator.Regain(endpoint, lease);
        (_isRequesting, progress.IsBusy, progress.LastAttempt) = (false, false, attempt);
        progress.Backoff.RecordFailure(attempt.IsUnanswered); // A success replaces the lease and its progress.
        if (attempt.IsUnanswered)
            _silence.RecordFailure(isUnanswered: true);
        else
            _silence.Reset();
        RequestCheck();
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

    private async Task Release(Task earlier, LinkName parent, Lease lease, ILoggingAdapter log)
    {
        await earlier;
        try
        {
            await client.Release(parent, lease);
        }
        catch (Exception e) // The lease then expires on the server.
        {
            log.Warning("failed to release the DHCP lease of {Address}: {Reason}", lease.Address.Address, e.Message);
        }
    }

    /// <summary>Returns the host's addresses, except those of its <c>host_access</c> endpoint.</summary>
    private HashSet<Ip> GetHostAddresses()
    {
        var kernel = node.ReadModels.Kernel.Current.Observed;
        var endpoint = kernel.Link(Ownership.HostSlaveName(network.Id))?.Index;
        return [.. kernel.Addresses.Where(a => a.LinkIndex != endpoint).Select(a => a.Address.Address)];
    }

    private bool IsJoined(EndpointId endpoint) =>
        node.View.Current.Endpoints.GetValueOrDefault(endpoint)?.IsJoined == true;

    /// <summary>Requests one check for a whole batch of events.</summary>
    private void RequestCheck()
    {
        if (!_isCheckRequested)
            network.Self.Tell(new CheckDue());
        _isCheckRequested = true;
    }

    /// <param name="ParentProblem">Why the request could not reach any server, or null if it was sent.</param>
    private sealed record FailedRenewal(DateTimeOffset Start, string? ParentProblem)
    {
        public string Cause => ParentProblem ?? "no server renewed it";
    }

    private sealed record Pending(EndpointState Endpoint, Lease Lease, Progress Progress)
    {
        /// <summary>Whether the link was deleted for a lost address or, in journal format 3, a lost lease.</summary>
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

    /// <summary>Schedules a call to <see cref="Check"/>.</summary>
    internal sealed record CheckDue;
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
