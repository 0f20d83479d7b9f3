using Xunit;

namespace IpvlanActors.Tests.Lab.Crash;

/// <summary>
/// The points at which a test can make the daemon kill itself, grouped by command. Add every new crash point here,
/// except those of the upgrade, which are in tests/upgrade/nat.sh.
/// </summary>
internal static class CrashPoints
{
    public static readonly TheoryData<string> Create =
    [
        "network-create.reserved",
        "network-create.created",
        "network-create.stands",
        "network-create.granted",
        "network-create.attached",
        "network-create.linked",
    ];

    public static readonly TheoryData<string> Join =
    [
        "block-claim.journaled",
        "endpoint-join.granted",
        "endpoint-join.allocated",
        "endpoint-join.journaled",
        "kernel-link.handled",
        "endpoint-join.plugged",
    ];

    public static readonly TheoryData<string> Leave =
    [
        "endpoint-leave.unplugged",
        "endpoint-rm.journaled",
        "endpoint-rm.released",
    ];

    /// <summary>Crash points on the host that leaves the cluster.</summary>
    public static readonly TheoryData<string> LeaveCluster = ["cluster-leave.surrendered", "cluster-leave.forgotten"];

    /// <summary>Crash points on the registry host while <c>cluster forget</c> removes another host.</summary>
    public static readonly TheoryData<string> Forget = ["host-forget.journaled", "host-forget.taken"];

    /// <summary>
    /// Crash points while one host lends an IP address to another. "loan.lent-out" crashes the lender; the others crash
    /// the host that runs the registry.
    /// </summary>
    public static readonly TheoryData<string> Lend = ["loan.offered", "loan.lent-out", "loan.agreed", "loan.lent"];

    /// <summary>
    /// Crash points of a block release. The first is on the releasing host, the second on the registry host.
    /// </summary>
    public static readonly TheoryData<string> Release = ["block-release.surrendered", "block-release.released"];

    public static readonly TheoryData<string> Remove =
    [
        "network-rm.surrendered",
        "network-rm.removed",
        "network-rm.freed",
        "network-rm.detached",
        "network-rm.unlinked",
    ];
}
