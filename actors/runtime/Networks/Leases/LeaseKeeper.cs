using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Leases;

/// <summary>Renews, ends and releases DHCP leases. <see cref="LeaseRecovery"/> replaces lost ones.</summary>
internal sealed class LeaseKeeper(HostNetworkActor network, NodeContext node, DhcpClient client)
{
    /// <summary>Limits the burst of requests when many leases are due, as after a restart.</summary>
    private const int MaxBatchSize = 64;

    /// <summary>The longest time for which a step of the system clock or a new host address goes unnoticed.</summary>
    private static readonly TimeSpan MaxCheckInterval = TimeSpan.FromSeconds(10);

    /// <summary>The pause after a renewal that could not be sent. Such an attempt puts no load on the server.</summary>
    private static readonly TimeSpan ParentRetryInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan TimerMargin = TimeSpan.FromMilliseconds(20);

    /// <summary>The last failed attempt to renew each lease.</summary>
    private readonly Dictionary<Lease, FailedRenewal> _failures = [];

    private readonly ClockSetback _clockSetback = new(node.Clock);
    private TimeSpan _totalSetback;

    /// <summary>The state before the event that is being handled.</summary>
    private HostNetworkState _previous = HostNetworkDecider.Initial;

    private bool _isRenewing;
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
    /// <returns>The sum of all backward steps so far.</returns>
    public TimeSpan FollowClock()
    {
        var step = _clockSetback.Measure();
        if (step == TimeSpan.Zero)
            return _totalSetback;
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
    }

    private async ActorTask Renew(ImmutableArray<LeaseRenewal> renewals)
    {
        _isRenewing = true;
        var parent = network.PendingState.Parent!.Name;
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
    public void RequestCheck()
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

    /// <summary>Schedules a call to <see cref="Check"/>.</summary>
    internal sealed record CheckDue;
}

/// <summary>
/// Detects that the system clock was set back, by comparing it with the monotonic clock. Forward steps are ignored,
/// because they cannot be distinguished from a suspend, during which time really passes.
/// </summary>
internal sealed class ClockSetback(TimeProvider clock)
{
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    private (DateTimeOffset Time, long Timestamp) _last = (clock.GetUtcNow(), clock.GetTimestamp());

    /// <summary>Returns how far the clock was set back since the last call, in whole milliseconds, or zero.</summary>
    public TimeSpan Measure()
    {
        // In this order, a delay between two readings of the clocks can only reduce the result.
        var expected = _last.Time + clock.GetElapsedTime(_last.Timestamp);
        _last = (clock.GetUtcNow(), clock.GetTimestamp());
        var step = expected - _last.Time;
        return step > Tolerance ? TimeSpan.FromMilliseconds((long)step.TotalMilliseconds) : TimeSpan.Zero;
    }
}
