using System.Net;
using System.Net.Sockets;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Verifies that incompatible hosts do not form a cluster.</summary>
[Trait("run", "ci")]
public sealed class MemberCompatibilityTests
{
    private static readonly string Sqlite = MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry);
    private static readonly string Postgres = MemberRoles.ProtocolRole(MemberRoles.PostgresRegistry);

    [Fact]
    public void Joining_host_is_compatible_when_it_uses_the_protocol_of_the_existing_members()
    {
        Assert.Null(MemberCompatibility.FindMismatch(CreateMember("me", Sqlite), []));
        Assert.Null(
            MemberCompatibility.FindMismatch(
                CreateMember("me", Sqlite),
                [CreateMember("one", Sqlite, MemberRoles.Registry), CreateMember("two", Sqlite)]
            )
        );
        Assert.Null(
            MemberCompatibility.FindMismatch(
                CreateMember("me", Postgres, MemberRoles.Registry),
                [CreateMember("one", Postgres, MemberRoles.Registry)]
            )
        );
    }

    [Theory]
    [InlineData("speaks-5-postgresql")]
    [InlineData("speaks-4-sqlite")]
    [InlineData("legacy-role-without-a-protocol")]
    public void Protocol_mismatch_is_rejected_and_names_both_protocols(string theirs)
    {
        var reason = MemberCompatibility.FindMismatch(
            CreateMember("me", Sqlite),
            [CreateMember("one", Sqlite), CreateMember("10.0.0.9:4053", theirs)]
        );
        Assert.Contains("'5-sqlite', but 10.0.0.9:4053", reason, StringComparison.Ordinal);
        Assert.Contains(
            theirs.StartsWith("speaks-", StringComparison.Ordinal) ? $"'{theirs[7..]}'" : "'none'",
            reason,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Member_with_the_service_role_is_exempt_from_the_protocol_check() =>
        Assert.Null(
            MemberCompatibility.FindMismatch(
                CreateMember("me", Sqlite),
                [CreateMember("10.0.0.9:4053", MemberRoles.Service)]
            )
        );

    [Fact]
    public void Second_SQLite_registry_is_rejected()
    {
        var reason = MemberCompatibility.FindMismatch(
            CreateMember("me", Sqlite, MemberRoles.Registry),
            [CreateMember("10.0.0.9:4053", Sqlite, MemberRoles.Registry)]
        );
        Assert.Contains("10.0.0.9:4053 both have ipvland.cluster.registry = true", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Incompatible_new_member_leaves_with_a_reason_without_affecting_the_older_member()
    {
        var ports = FreePort.Take(2);
        await using var older = new BareCluster(ports[0], ports[0], Akka.Configuration.Config.Empty, [Sqlite]);
        await Eventually.True(() => older.IsUpWith(1), "the first host forms a cluster", seconds: 60);
        await using var newcomer = new BareCluster(ports[1], ports[0], Akka.Configuration.Config.Empty, [Postgres]);

        await Eventually.True(
            () => newcomer.Cluster.Problem?.Contains("Use the same ipvland version", StringComparison.Ordinal) == true,
            "the new host reports the mismatch",
            seconds: 60
        );
        await Eventually.True(
            () =>
                newcomer.Starts >= 2
                && newcomer.Cluster.Problem?.Contains("Use the same ipvland version", StringComparison.Ordinal) == true,
            "the new host retries and reports the same mismatch",
            seconds: 60
        );
        await Eventually.True(
            () => older.IsUpWith(1) && older.Cluster.Members.Length == 1,
            "the first host is the only member again",
            seconds: 60
        );
        Assert.Equal(1, older.Starts);
    }

    [Fact]
    public async Task Host_reports_a_seed_that_does_not_reply_and_keeps_its_cluster_connection()
    {
        using var seed = new TcpListener(IPAddress.Loopback, 0);
        seed.Start();
        var ports = FreePort.Take(1);

        await using var host = new BareCluster(
            ports[0],
            ((IPEndPoint)seed.LocalEndpoint).Port,
            Akka.Configuration.Config.Empty,
            [Sqlite]
        );
        await Eventually.True(
            () => host.Cluster.Problem?.Contains("accepts TCP connections", StringComparison.Ordinal) == true,
            "the host reports the silent seed",
            seconds: 60
        );

        await SearchRounds.AssertKeepsSearching(host.ReadModels);
        Assert.Equal(1, host.Starts);
    }

    [Fact]
    public void Registry_candidate_with_a_different_database_is_rejected()
    {
        var older = CreateMember("10.0.0.9:4053", Postgres, MemberRoles.Registry, "store-7.1");
        var reason = MemberCompatibility.FindMismatch(
            CreateMember("me", Postgres, MemberRoles.Registry, "store-7.2"),
            [older]
        );
        Assert.Contains("database 7.2 on this host, but to 7.1 on 10.0.0.9:4053", reason, StringComparison.Ordinal);
        Assert.Null(
            MemberCompatibility.FindMismatch(CreateMember("me", Postgres, MemberRoles.Registry, "store-7.1"), [older])
        );
        // The database identity is not known yet.
        Assert.Null(MemberCompatibility.FindMismatch(CreateMember("me", Postgres, MemberRoles.Registry), [older]));
        Assert.Null(MemberCompatibility.FindMismatch(CreateMember("me", Postgres), [older]));
    }

    /// <summary>
    /// A database outage must not keep a host out of the cluster, because routes do not need the database. A wrong
    /// database must be detected once it is up, even if it responds more slowly than the startup timeout.
    /// </summary>
    [Fact]
    public async Task Unreachable_database_is_retried_and_a_mismatch_is_detected_later()
    {
        var ports = FreePort.Take(2);
        var isDown = true;
        string[] roles = [Postgres, MemberRoles.Registry];
        await using var older = new BareCluster(ports[0], ports[0], Akka.Configuration.Config.Empty, roles, store: _ =>
            Task.FromResult("right")
        );
        await Eventually.True(() => older.IsUpWith(1), "the first host forms a cluster", seconds: 60);
        await using var newcomer = new BareCluster(
            ports[1],
            ports[0],
            Akka.Configuration.Config.Empty,
            roles,
            store: timeout =>
                Volatile.Read(ref isDown) || timeout.TotalSeconds < 10
                    ? Task.FromException<string>(new IOException("late"))
                    : Task.FromResult("wrong")
        );
        await Eventually.True(() => newcomer.IsUpWith(2), "the new host joins while its database is down", seconds: 60);

        Volatile.Write(ref isDown, false);

        await Eventually.True(
            () =>
                newcomer.Cluster.Problem?.Contains(
                    "database wrong on this host, but to right",
                    StringComparison.Ordinal
                ) == true,
            "the new host reports the mismatch",
            seconds: 60
        );
        await Eventually.True(
            () => older.IsUpWith(1) && older.Cluster.Members.Length == 1,
            "the first host is the only member again",
            seconds: 60
        );
    }

    private static MemberProfile CreateMember(string address, params string[] roles) => new(address, [.. roles]);
}
