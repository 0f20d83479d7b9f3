namespace IpvlanActors.Domain.Clustering;

/// <summary>This host's copy of the registry's journal, and its part in replicating that journal.</summary>
/// <remarks>The methods for leaders fail if this host stops leading. Their change may still take effect.</remarks>
public interface IReplica : IDisposable
{
    ReplicaState State { get; }

    /// <summary>Null while this host may not write the registry's journal.</summary>
    Tenure? Tenure { get; }

    /// <summary>Loads the log, gives up an obsolete seat and updates snapshots. Call it periodically.</summary>
    Task Refresh();

    /// <summary>Handles a packet from another host's replica, and returns the reply.</summary>
    Task<byte[]> Receive(byte[] packet);

    /// <summary>Makes this host the only voter of a new group. The registry keeps running.</summary>
    Task Found(VoterGroup group);

    /// <summary>Gives up this host's seat if it has the given ID.</summary>
    Task GiveUp(Guid seat);

    /// <summary>Copies the journal to a host, then makes it a voter.</summary>
    /// <param name="replacedSeat">The obsolete seat that the host holds, or default.</param>
    /// <param name="outgoing">A voter to remove once the host has caught up, or null.</param>
    Task Add(HostId candidate, Guid replacedSeat, Seat? outgoing = null);

    Task Remove(Seat seat);

    /// <summary>Stops leading, and has the successor stand immediately. Fails if it does not store entries.</summary>
    Task HandOver(Seat successor);

    /// <summary>Completes once a majority has confirmed, after this call, that this host still leads.</summary>
    Task Confirm();
}

/// <summary>What an <see cref="IReplica"/> needs from its host.</summary>
/// <param name="Journal">Identifies the journal's file. A seat is valid only in the file that received it.</param>
/// <param name="IsCurrent">Returns whether the host may take part in a group.</param>
/// <param name="Send">Delivers a packet to a host's replica, and returns the reply or fails after the timeout.</param>
/// <param name="Changed">Called after the seat, the tenure or the failure has changed.</param>
public sealed record ReplicaHost(
    HostId Id,
    string Journal,
    Func<VoterGroup, bool> IsCurrent,
    Func<HostId, byte[], TimeSpan, Task<byte[]>> Send,
    Action Changed
)
{
    /// <summary>Returns whether a host's silence may be due to load, because its kernel still responds.</summary>
    public Func<HostId, bool> MayBeSlow { get; init; } = static _ => false;
}
