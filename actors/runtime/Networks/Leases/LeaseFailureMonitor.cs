using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Networks.Leases;

/// <summary>
/// Reports a join that got no lease as a health condition, because a container runtime may only log the error. The
/// condition ends when a lease is granted, when a server that was silent responds to a probe, or after a time limit.
/// </summary>
internal sealed class LeaseFailureMonitor(HostNetworkActor network, NodeContext node)
{
    /// <summary>Limits the probes, which a server that ignores this one client would never respond to.</summary>
    private static readonly TimeSpan UnansweredLifetime = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan RefusedLifetime = TimeSpan.FromMinutes(1);

    private readonly LeaseBackoff _backoff = new(node.Clock);
    private Failure? _failure;
    private bool _isProbing;

    /// <param name="probe">Asks for an offer without requesting it.</param>
    public void Report(string error, bool isUnanswered, Func<ActorTask<LeaseAttempt>> probe)
    {
        if (error != _failure?.Error)
            network.Log.Warning("{Error}", error);
        _failure = new(error, isUnanswered, node.Clock.GetTimestamp(), probe);
        _backoff.Reset();
        _backoff.RecordFailure(isUnanswered);
        Check();
    }

    public void Clear()
    {
        _failure = null;
        Check();
    }

    /// <summary>Starts a probe if one is due, and updates the health condition.</summary>
    public void Check()
    {
        var left = _failure is null ? TimeSpan.Zero : _failure.Lifetime - node.Clock.GetElapsedTime(_failure.At);
        if (left <= TimeSpan.Zero || !network.State.IsAttached)
            _failure = null;
        node.ReadModels.Reported.Set(
            LeaseConditions.GetFailureSource(network.Id),
            _failure is null ? [] : [LeaseConditions.Failed(_failure.Error)]
        );
        if (_failure is null || _isProbing)
            return;
        if ((_failure.IsUnanswered ? _backoff.Remaining : left) is { Ticks: > 0 } wait)
            network.Timers.StartSingleTimer(nameof(LeaseFailureMonitor), new LeaseKeeper.CheckDue(), wait);
        else
            _ = Probe(_failure);
    }

    private async ActorTask Probe(Failure failure)
    {
        _isProbing = true;
        var attempt = await failure.Probe();
        _isProbing = false;
        _backoff.RecordFailure(isUnanswered: true);
        if (!attempt.IsUnanswered && _failure is { IsUnanswered: true })
            _failure = null;
        Check();
    }

    private sealed record Failure(string Error, bool IsUnanswered, long At, Func<ActorTask<LeaseAttempt>> Probe)
    {
        public TimeSpan Lifetime => IsUnanswered ? UnansweredLifetime : RefusedLifetime;
    }
}

/// <summary>The result of one request for a new lease.</summary>
/// <param name="Lease">The lease, or null if none was obtained.</param>
/// <param name="Failure">The reason for having no lease, with advice, or null if there is a lease.</param>
internal sealed record LeaseAttempt(Lease? Lease, string? Failure)
{
    /// <summary>Whether no server responded, or the parent link could not be used.</summary>
    public bool IsUnanswered { get; init; }

    /// <summary>The identity that was used, or null if the parent link could not be used.</summary>
    public DhcpIdentity? Client { get; init; }

    /// <inheritdoc cref="LeaseAcquisition.Unwanted"/>
    public Ip? Offered { get; init; }
}
