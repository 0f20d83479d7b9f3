using Akka.Configuration;
using IpvlanActors.Runtime.Protocol;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

[Trait("run", "first")]
public sealed class UnresponsiveMemberProbeTests
{
    private static readonly string[] Roles = [MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry)];
    private static readonly Config Breakable = ConfigurationFactory.ParseString(
        """
        akka.remote.dot-netty.tcp.applied-adapters = ["trttl"]
        akka.cluster.failure-detector { heartbeat-interval = 200 ms, acceptable-heartbeat-pause = 1 s }
        """
    );

    /// <summary>
    /// Simulates a badly timed restart, after which Akka.Remote still sends to the host's previous process.
    /// </summary>
    [Fact]
    public async Task Newer_member_rejoins_when_traffic_between_two_members_is_dropped()
    {
        var ports = FreePort.Take(2);
        await using var older = new BareCluster(ports[0], ports[0], Breakable, Roles);
        await Eventually.True(() => older.IsUpWith(1), "the first host forms a cluster", seconds: 60);
        await using var newer = new BareCluster(ports[1], ports[0], Breakable, Roles);
        await Eventually.True(() => older.IsUpWith(2) && newer.IsUpWith(2), "both are members", seconds: 60);

        foreach (var starts in new[] { 2, 3 }) // the failure can recur after a rejoin
        {
            Assert.True(await newer.DropTrafficWith(older));
            await Eventually.True(
                () => newer.Starts == starts && older.IsUpWith(2) && newer.IsUpWith(2),
                "the newer host rejoins the cluster",
                seconds: 60
            );
        }

        Assert.Equal(1, older.Starts);
    }
}
