namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks a next hop's liveness with two independent signals: echo probes to its daemon, and neighbour resolution,
/// which works without the daemon. A hop is dead only if both fail, and recovers as soon as either succeeds.
/// </summary>
/// <param name="LostProbes">The number of consecutive lost probes.</param>
/// <param name="NeighbourFailures">
/// The number of consecutive checks in which neighbour resolution had no response.
/// </param>
/// <param name="IsProbePending">Whether a probe is outstanding.</param>
/// <param name="IsDead">Whether the hop is down. Its routes are then withdrawn so that senders get an error.</param>
public sealed record HopHealth(int LostProbes, int NeighbourFailures, bool IsProbePending, bool IsDead)
{
    /// <summary>One check triggers neighbour resolution, and the second observes that it failed.</summary>
    internal const int NeighbourFailureThreshold = 2;

    /// <summary>Counters saturate at this value so that the state stops changing during a long outage.</summary>
    private const int MaxCount = 1000;

    public static HopHealth Healthy { get; } = new(0, 0, false, false);

    /// <summary>
    /// Whether to probe the next hop now. An unresponsive hop gets extra, unscheduled probes until enough are lost to
    /// decide whether it is down.
    /// </summary>
    public bool IsDue(bool isScheduled, int lossThreshold) =>
        isScheduled || (IsProbePending && LostProbes < lossThreshold + NeighbourFailureThreshold);

    /// <summary>Returns whether more probes are needed to decide if an unresponsive hop is dead.</summary>
    public bool IsUndecided(int lossThreshold) =>
        !IsDead && LostProbes > 0 && (NeighbourFailures > 0 || IsDue(isScheduled: false, lossThreshold));

    /// <summary>Records a new probe, counting the previous one as lost if it is still outstanding.</summary>
    public HopHealth OnProbeSent() =>
        this with
        {
            LostProbes = IsProbePending ? Math.Min(LostProbes + 1, MaxCount) : LostProbes,
            IsProbePending = true,
        };

    /// <summary>
    /// Records the next hop's ARP/NDP state. Ignores it while echo probes succeed, because it may then be stale.
    /// </summary>
    /// <param name="lossThreshold">The number of lost probes required to declare the hop dead.</param>
    public HopHealth OnNeighbourState(NeighbourState neighbour, int lossThreshold)
    {
        if (LostProbes == 0)
            return this;
        if (neighbour is not (NeighbourState.Probing or NeighbourState.Failed))
            return this with { NeighbourFailures = 0, IsDead = IsDead && neighbour == NeighbourState.Unconfirmed };
        var failures = Math.Min(NeighbourFailures + 1, MaxCount);
        return this with
        {
            NeighbourFailures = failures,
            IsDead = IsDead || (LostProbes >= lossThreshold && failures >= NeighbourFailureThreshold),
        };
    }
}
