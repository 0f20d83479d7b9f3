using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests the registry location reported to users, clients and <c>doctor</c>.</summary>
[Trait("run", "ci")]
public class RegistryPlaceTests
{
    [Fact]
    public async Task Registry_is_reported_on_the_oldest_eligible_member_regardless_of_address()
    {
        var ports = FreePort.Take(2);
        string[] roles = [MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry), MemberRoles.Registry];
        await using var older = new BareCluster(ports[1], ports[1], Akka.Configuration.Config.Empty, roles);
        await Eventually.True(() => older.IsUpWith(1), "the first host forms a cluster", seconds: 60);
        await using var newcomer = new BareCluster(ports[0], ports[1], Akka.Configuration.Config.Empty, roles);

        foreach (var host in (BareCluster[])[older, newcomer])
        {
            await Eventually.True(() => host.IsUpWith(2), "both are members", seconds: 60);
            Assert.EndsWith($"127.0.0.1:{older.Port}", host.Cluster.Registry, StringComparison.Ordinal);
        }
    }
}
