using System.Reflection;
using DotNext.Diagnostics;
using DotNext.Net.Cluster.Consensus.Raft;

namespace IpvlanActors.Raft;

/// <summary>
/// Controls the library's election timeout, which it fixes at construction and uses for three things: how long a
/// follower waits for a heartbeat, how long it refuses votes after one, and how long a candidate waits for votes.
/// None of them affects safety, because reads use no leases.
/// </summary>
internal sealed class ElectionTimer(RaftCluster<RaftPeer> cluster)
{
    /// <summary>An election starts after this many milliseconds without a leader.</summary>
    public static readonly ElectionTimeout Range = new() { LowerValue = 1_500, UpperValue = 2_200 };

    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly FieldInfo TimeoutField = typeof(RaftCluster<RaftPeer>).GetField("electionTimeout", Hidden)!;
    private static readonly FieldInfo HeartbeatField = typeof(RaftCluster<RaftPeer>).GetField("lastUpdated", Hidden)!;

    private volatile bool _wasExtended;

    /// <summary>Lets the candidacy that is about to start last as long as its requests, which wait for disks.</summary>
    public void Extend()
    {
        _wasExtended = true;
        TimeoutField.SetValue(cluster, (int)Packets.MaxWait.TotalMilliseconds);
    }

    /// <summary>Restores the normal timeout. Timers that have started keep theirs.</summary>
    public void Restore() => TimeoutField.SetValue(cluster, Range.RandomTimeout(Random.Shared));

    /// <summary>Restarts a former candidate's timer, which may have started with the extended timeout.</summary>
    public async Task OnHeartbeat()
    {
        if (!_wasExtended)
            return;
        _wasExtended = false;
        Restore();
        if (await cluster.EnableStandbyModeAsync())
            await cluster.RevertToNormalModeAsync();
    }

    /// <summary>Lets this voter grant votes, although its last heartbeat was recent.</summary>
    public void ForgetLeader() => HeartbeatField.SetValue(cluster, default(Timestamp));

    /// <summary>Makes a follower ask for votes now.</summary>
    public async Task Expire()
    {
        if (!await cluster.EnableStandbyModeAsync())
            return;
        TimeoutField.SetValue(cluster, 1);
        await cluster.RevertToNormalModeAsync();
        Restore();
    }
}
