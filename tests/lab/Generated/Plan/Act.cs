namespace IpvlanActors.Tests.Lab.Generated.Plan;

/// <summary>
/// The kinds of step. N is the step's number, which selects a variant unless it has a unit. A step that is impossible
/// in the current state does nothing, and a fault lasts until another step or the end of its round undoes it.
/// </summary>
public enum Act
{
    // Work, at the named host.
    Create,
    Update,
    RemoveNetwork,
    Join,

    /// <summary>Joins at a fixed address, which is often in another host's block.</summary>
    JoinAt,

    /// <summary>Adds a container to a second network.</summary>
    Connect,
    Remove,

    /// <summary>Deletes a container's namespace without telling the daemon.</summary>
    Die,
    Allow,
    Disallow,

    /// <summary>Issues a profile, uses it and revokes it.</summary>
    Revoke,

    /// <summary>Runs <c>docker compose up</c>.</summary>
    Up,

    /// <summary>Runs <c>docker compose run</c>.</summary>
    RunOnce,

    /// <summary>Runs <c>docker compose down</c> and <c>up</c>, after editing the network if N is odd.</summary>
    Redeploy,

    /// <summary>Runs an invalid command.</summary>
    Bogus,

    /// <summary>Sends garbage to the second host's cluster port.</summary>
    Noise,

    // Administration.

    /// <summary>Restarts the daemon while a container pings, with SIGKILL if N is even.</summary>
    Restart,

    /// <summary>Reboots cleanly. If N is odd, the host saves its firewall and loads it at boot.</summary>
    Reboot,
    Upgrade,

    /// <summary>Runs <c>nft flush ruleset</c>, as a reload of the firewall does.</summary>
    Reload,
    Promote,

    /// <summary>
    /// Adds a spare machine. If N is odd, it has run containers standalone. If N is 3 modulo 4, it has also run
    /// <c>cluster init</c>, and merges with a token.
    /// </summary>
    Add,
    Leave,

    /// <summary>Runs <c>cluster forget</c> for a host that is off. It returns as a new host.</summary>
    Forget,
    Backup,

    /// <summary>
    /// Restores a backup: with the command if N is odd, or else by copying it, with the daemon left off. N / 2 counts
    /// back from the latest one. The earliest are from before the first network, and before the founder had peers.
    /// </summary>
    Restore,

    /// <summary>Deletes all history that the host can do without.</summary>
    Compact,

    /// <summary>Removes a network with its containers, and creates it again.</summary>
    Recreate,

    /// <summary>Gives the host new addresses. Without faults, waits until the others use them.</summary>
    Renumber,

    /// <summary>Restarts the daemon as a second registry host, which the cluster must refuse.</summary>
    Misfit,

    // Faults of a host.
    Stop,
    Kill,
    Pause,

    /// <summary>Also drops the writes that were not synced.</summary>
    PowerOff,

    /// <summary>Ends the host's own faults, and starts its daemon.</summary>
    Start,

    /// <summary>Erases the machine. It is forgotten and replaced after the round.</summary>
    Destroy,

    /// <summary>Deletes the data directory, while containers keep running.</summary>
    Lose,

    /// <summary>Deletes one of the daemon's routes or links.</summary>
    Meddle,

    /// <summary>Moves the clock by -200, -1, 3, 200, 400 or 9,000 days, which is beyond the CA's expiry.</summary>
    StepClock,

    // Faults of a disk.

    /// <summary>Freezes the file system.</summary>
    Stall,

    /// <summary>Delays each fsync by N milliseconds.</summary>
    Slow,

    /// <summary>Uses up the free space.</summary>
    Fill,

    /// <summary>Copies the disk image, as a hypervisor does.</summary>
    Snapshot,

    /// <summary>Powers off and puts the snapshot back, with the same inodes.</summary>
    Revert,

    /// <summary>
    /// Starts a spare machine with a copy of the disk. If N is odd and there has been no fault in this round, it has
    /// the same name and IDs too. Without a running original, such a copy would look like a host that has moved.
    /// </summary>
    Clone,

    /// <summary>Fails the database over to a replica that lacks the last N seconds.</summary>
    FailOver,

    // Faults of the network.

    /// <summary>Drops the packets between the host and all others.</summary>
    Cut,

    /// <summary>Drops the packets that the host sends.</summary>
    Mute,

    /// <summary>Drops the packets that the host receives.</summary>
    Deafen,

    /// <summary>Drops the packets between two hosts.</summary>
    Split,

    /// <summary>Drops the packets from the first host to the second.</summary>
    OneWay,

    /// <summary>Drops the packets between two daemons, but not those between their containers.</summary>
    SplitDaemons,

    /// <summary>Drops only the large packets between two daemons, as a wrong MTU does.</summary>
    BlackHole,

    /// <summary>Drops N percent of the host's packets.</summary>
    Lossy,

    /// <summary>Pulls the cable.</summary>
    Unplug,

    /// <summary>Takes eth0 down and up again.</summary>
    Flap,

    /// <summary>Pulls and reconnects the cable five times, at intervals of up to 4 s.</summary>
    Flicker,

    /// <summary>Deletes eth0, and with it the links of the containers.</summary>
    LoseParent,

    /// <summary>
    /// Cuts the hosts off together and promotes the first, while the other side revokes a name. If N is odd and there
    /// are several hosts, the last one then fails, and the other side forgets it. The split ends with the step.
    /// </summary>
    Secede,

    /// <summary>Ends all faults of the network.</summary>
    Heal,

    // Steps of the test itself.

    /// <summary>Checks safety, liveness and truthfulness while the faults last.</summary>
    Check,

    /// <summary>Waits N seconds.</summary>
    Wait,

    /// <summary>Requires the registry to serve the background clients.</summary>
    Serve,

    /// <summary>Waits up to N seconds for the registry to serve them.</summary>
    Try,

    /// <summary>Waits until every voter has stored two new writes.</summary>
    Sync,

    /// <summary>Requires healthy hosts to replace the other voters.</summary>
    Seat,
}
