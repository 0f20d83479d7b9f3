namespace IpvlanActors.Domain.Routes;

/// <summary>
/// A peer's cluster membership state. Routes to the peer stay in every state, because its containers keep running
/// without its daemon.
/// </summary>
public enum PeerState : byte
{
    /// <summary>Not a member, or unreachable for a long time. Its last advertised routes remain.</summary>
    Stale,

    /// <summary>A member that cannot be reached.</summary>
    Suspect,

    Live,
}

/// <param name="Since">The time at which the peer entered this state.</param>
public readonly record struct PeerHealth(PeerState State, DateTimeOffset Since)
{
    /// <summary>How long a peer stays suspect before it is considered stale.</summary>
    public static readonly TimeSpan SuspectTimeout = TimeSpan.FromMinutes(1);

    /// <summary>When the peer stopped being live, or null if it is live or this daemon never saw it so.</summary>
    public DateTimeOffset? LostAt { get; init; }

    /// <param name="reachable">Whether the peer is reachable, or null if it is not a member.</param>
    public PeerHealth Next(bool? reachable, DateTimeOffset now)
    {
        var state = reachable switch
        {
            true => PeerState.Live,
            null => PeerState.Stale,
            false
                when State == PeerState.Live
                    || (State == PeerState.Suspect && (now - Since).Duration() < SuspectTimeout) => PeerState.Suspect,
            false => PeerState.Stale,
        };
        return state == State
            ? this
            : new(state, now)
            {
                LostAt =
                    state == PeerState.Live ? null
                    : State == PeerState.Live ? now
                    : LostAt,
            };
    }
}
