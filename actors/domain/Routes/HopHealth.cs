using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks a next hop's liveness with two independent signals: echo probes to its daemon, and neighbour resolution,
/// which works without the daemon. A hop is dead only if both fail, and recovers as soon as either succeeds.
/// </summary>
/// <param name="Lost">The number of consecutive lost probes.</param>
/// <param name="Deaf">The number of consecutive checks in which neighbour resolution had no response.</param>
/// <param name="Awaiting">Whether a probe is outstanding.</param>
/// <param name="IsDead">Whether the hop is down. Its routes are then withdrawn so that senders get an error.</param>
public sealed record HopHealth(int Lost, int Deaf, bool Awaiting, bool IsDead)
{
    /// <summary>One check triggers neighbour resolution, and the second observes that it failed.</summary>
    private const int LooksToBeDeaf = 2;

    /// <summary>Counters saturate at this value so that the state stops changing during a long outage.</summary>
    private const int Many = 1000;

    public static HopHealth Fresh { get; } = new(0, 0, false, false);

    /// <summary>
    /// Whether to probe now. An unresponsive hop is probed every tick until its state is settled, and others only on
    /// their turn.
    /// </summary>
    public bool IsDue(bool turn, int count) => turn || (Awaiting && Lost < count + LooksToBeDeaf);

    /// <summary>Records a new probe, counting the previous one as lost if it is still outstanding.</summary>
    public HopHealth Asked() => this with { Lost = Awaiting ? Math.Min(Lost + 1, Many) : Lost, Awaiting = true };

    /// <summary>
    /// Records the neighbour state. It is ignored unless probes are being lost, because an earlier result may be stale.
    /// </summary>
    /// <param name="count">The number of lost probes required to declare the hop dead.</param>
    public HopHealth Seen(NeighbourState neighbour, int count)
    {
        if (Lost == 0)
            return this;
        if (neighbour is not (NeighbourState.Asked or NeighbourState.Failed))
            return this with { Deaf = 0, IsDead = IsDead && neighbour == NeighbourState.Unproven };
        var deaf = Math.Min(Deaf + 1, Many);
        return this with { Deaf = deaf, IsDead = IsDead || (Lost >= count && deaf >= LooksToBeDeaf) };
    }
}
