using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

public sealed class MergeCheckTests
{
    private static readonly HostId One = new(Guid.Parse(new string('1', 32)));
    private static readonly HostId Two = new(Guid.Parse(new string('2', 32)));
    private static readonly MergePreview Clean = new([], [], [], [], []);
    private static readonly MergeCheck Joiner = Check(Report(Two), Report(One));

    [Theory]
    [InlineData("other self", false, true)]
    [InlineData("self other", false, false)]
    [InlineData("self other", true, true)]
    [InlineData("self", true, false)]
    [InlineData("third other self", false, false)]
    [InlineData("", true, false)]
    public void Standalone_host_auto_merges_depending_on_its_seed_list(string seeds, bool hasPeers, bool expected)
    {
        var check = Joiner with
        {
            Seeds = [.. seeds.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
            Other = Joiner.Other with { KnownHosts = hasPeers ? [One, new(Guid.NewGuid())] : [One] },
        };
        Assert.Equal(expected, check.IsAutomatic);
        Assert.False((check with { Own = check.Own with { IsAlone = false } }).IsAutomatic);
    }

    [Fact]
    public void Only_one_cluster_must_join_the_other_when_their_merge_records_contradict()
    {
        var (one, two) = (Report(One, new MergedCluster(Two.Value)), Report(Two, new MergedCluster(One.Value)));
        Assert.Equal((false, true), (Check(one, two).MustFollow, Check(two, one).MustFollow));
        Assert.Single(Check(one, two).Evaluate(Clean));
        Assert.True(Check(Report(One), two).MustFollow);
    }

    [Fact]
    public void Cluster_merge_is_refused_if_misconfigured_or_the_target_is_not_ready()
    {
        var noRegistry = Joiner with { Other = Joiner.Other with { Registry = default } };
        Assert.Empty(noRegistry.Evaluate(Clean));
        AssertRefused(RefusalCodes.RegistryUnreachable, noRegistry with { Own = Joiner.Own with { IsAlone = false } });
        AssertRefused(RefusalCodes.ConfigurationInvalid, noRegistry with { Seeds = [] });
        AssertRefused(RefusalCodes.ConfigurationInvalid, Joiner with { Incompatibility = "the journals differ." });
        AssertRefused(RefusalCodes.NotReady, Joiner with { Other = Joiner.Other with { ReachableCount = 0 } });
        AssertRefused(
            RefusalCodes.NotReady,
            Joiner with
            {
                Other = Joiner.Other with { Registry = new(Guid.NewGuid()) },
            }
        );
        AssertRefused(
            RefusalCodes.NotReady,
            Joiner with
            {
                Target = [Report(One) with { Catalogue = Catalogue.Empty }],
            }
        );

        static void AssertRefused(string code, MergeCheck check) =>
            Assert.Equal(code, Assert.Single(check.Evaluate(Clean)).Code);
    }

    [Fact]
    public void Standalone_host_joins_a_cluster_without_published_state_only_if_its_registry_lists_the_host()
    {
        var awaited = Joiner with
        {
            Other = Joiner.Other with { KnownHosts = [One, Two] },
            Target = [Report(One) with { Catalogue = Catalogue.Empty }],
        };
        Assert.True(awaited.IsUnsettled);
        Assert.Empty(awaited.Evaluate(Clean));

        var stranger = awaited with { Other = awaited.Other with { KnownHosts = [One, new(Guid.NewGuid())] } };
        Assert.Equal(RefusalCodes.NotReady, Assert.Single(stranger.Evaluate(Clean)).Code);
        var withPeers = awaited with { Own = awaited.Own with { IsAlone = false } };
        Assert.Equal(RefusalCodes.NotReady, Assert.Single(withPeers.Evaluate(Clean)).Code);
    }

    [Fact]
    public void Standalone_host_cannot_join_without_a_merge_even_if_either_cluster_ID_is_missing()
    {
        var unnamed = Joiner.Own with { Cluster = default };
        Assert.False(ClusterSearch.CanJoin(unnamed, Joiner.Other));
        Assert.False(ClusterSearch.CanJoin(Joiner.Own, Joiner.Other with { Cluster = default }));
        Assert.True(ClusterSearch.CanJoin(unnamed with { IsAlone = false }, Joiner.Other));
    }

    private static HostReport Report(HostId host, params Tombstone[] tombstones) =>
        new(
            host,
            Catalogue.Empty with
            {
                Version = 1,
                Cluster = host.Value,
                Tombstones = Tombstones.Create(tombstones),
            },
            SortedMap<NetworkId, Holding>.Empty
        );

    private static MembershipReport Member(HostId host) =>
        new(host, host.Value, 1, 1)
        {
            ReachableCount = 1,
            Registry = host,
            IsAlone = true,
        };

    private static MergeCheck Check(HostReport own, HostReport other) =>
        new("other", Member(own.Host), Member(other.Host), [own], [other]) { Self = "self", Seeds = ["other"] };
}
