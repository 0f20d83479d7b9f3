namespace IpvlanActors.Domain.Clustering;

/// <summary>The position of one of two running daemons that have the same host ID.</summary>
/// <param name="HasMoved">It runs at another address than the one at which the cluster last accepted it.</param>
/// <param name="IsMember">It is in the cluster, as a member or an agent.</param>
public readonly record struct TwinStatus(bool HasMoved, bool IsMember);

/// <summary>Decides which of two running daemons with the same host ID is the copy.</summary>
public static class CopyRules
{
    /// <summary>
    /// Returns whether this daemon must give up the ID. The daemon at the recorded address keeps it, and otherwise the
    /// one that joined first. False for both daemons while neither has joined.
    /// </summary>
    /// <param name="isTwinOlder">Both are in one roster, and the other daemon is older.</param>
    public static bool IsCopy(TwinStatus own, TwinStatus twin, bool isTwinOlder) =>
        own.HasMoved != twin.HasMoved ? own.HasMoved : twin.IsMember && (!own.IsMember || isTwinOlder);
}
