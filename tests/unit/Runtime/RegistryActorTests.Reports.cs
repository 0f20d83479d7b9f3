using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests the state reports that hosts send to a recovering registry. Large reports are sent in parts, which may be lost
/// or duplicated, and the transfer may restart.
/// </summary>
public sealed partial class RegistryActorTests
{
    private const int Blocks = 3_000;

    [Fact]
    public async Task Registry_recovers_a_large_host_state_despite_lost_duplicate_and_stale_parts()
    {
        var (one, two) = (CreateTestProbe(), CreateTestProbe());
        await Ask(new RegisterHostRequest(At(Two), "h2"));
        (_hosts.Known[One], _hosts.Known[Two]) = (one, two);
        var parts = SplitReport(Two, CreateLargeCatalogue(version: 5_000));
        Assert.True(parts.Length > 3);
        Assert.All(parts, p => Assert.True(p.Part.Changes.Sum(c => c.Bytes) < 64_000));

        AssertRefused("accepts no changes", await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 5_000)));
        await ExpectPartRequest(0);
        two.Reply(SplitReport(Two, CreateLargeCatalogue(version: 4_999))[0]); // part of an older report
        await ExpectPartRequest(1);
        two.Reply(parts[1]);
        await ExpectPartRequest(0);
        for (var n = 0; n < parts.Length; n++)
        {
            two.Reply(parts[n]);
            two.Reply(parts[n]);
            if (n == 1)
            {
                await ExpectPartRequest(2); // dropped; the next registration requests it again
                AssertRefused(
                    "accepts no changes",
                    await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 5_000))
                );
            }

            if (n < parts.Length - 1)
                await ExpectPartRequest(n + 1);
        }

        AssertRefused("accepts no changes", await Ask(new RegisterHostRequest(At(One), "h1", 1)));
        await one.ExpectMsgAsync<HostReportRequest>(WaitTimeout);
        one.Reply(SplitReport(One, Domain.Registry.Catalogue.Empty).Single());
        await Eventually.True(
            async () => await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 5_000)) is HostKnown,
            "the registry has recovered"
        );
        Assert.Equal(Blocks, Assert.Single((await Catalogue()).Networks).Value.Blocks.Count);

        async Task ExpectPartRequest(int part) =>
            Assert.Equal(part, (await two.ExpectMsgAsync<HostReportRequest>(WaitTimeout)).Part);
    }

    /// <summary>After a database restore, a block request can arrive before any host has registered again.</summary>
    [Fact]
    public async Task Registry_refuses_block_requests_when_its_journal_is_older_than_the_cached_cluster_state()
    {
        await Create(Id('a'), "web");
        await Stop();
        _node.ReadModels.Writers.Catalogue.Current = CreateLargeCatalogue(version: 5_000);
        Start();
        AssertRefused("accepts no changes", await Claim(Two, Id('a')));
        await _published.ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Recovering_registry_waits_for_the_local_host_state_even_after_that_host_was_removed()
    {
        await Ask(new ForgetHostRequest(At(Two), One));
        await Stop();
        _node.ReadModels.Writers.Catalogue.Current = CreateLargeCatalogue(version: 5_000);
        _registry = Sys.ActorOf(Props.Create<RegistryActor>(_node, _hosts, CreateTestProbe().Ref));
        AssertRefused("Waiting for h1, h2", await Ask(new RegisterHostRequest(At(Two), "h2", 1)));
    }

    [Fact]
    public async Task Registry_host_retires_when_a_report_shows_that_the_other_side_of_a_split_forgot_it()
    {
        var two = CreateTestProbe();
        await Ask(new RegisterHostRequest(At(Two), "h2"));
        _hosts.Known[Two] = two;
        var seen = await Catalogue();
        var retirement = new RemovedHost(One, 1) { IsRetired = true };
        seen = seen with { Hosts = seen.Hosts.Remove(One), Tombstones = seen.Tombstones.With(retirement) };

        AssertRefused("accepts no changes", await Ask(new RegisterHostRequest(At(Two), "h2", 1, SeenVersion: 5_000)));
        await two.ExpectMsgAsync<HostReportRequest>(WaitTimeout);
        two.Reply(SplitReport(Two, seen).Single());

        Assert.Equal(IdentityEnd.Retired, await _node.Ended.Task.WaitAsync(WaitTimeout));
    }

    private static ImmutableArray<HostReportPart> SplitReport(HostId host, Catalogue catalogue) =>
        HostReportParts.Split(new(host, catalogue, SortedMap<NetworkId, Holding>.Empty));

    private static Catalogue CreateLargeCatalogue(long version)
    {
        var subnet = Prefix.Parse("10.64.0.0/10");
        var blocks = Enumerable
            .Range(0, Blocks)
            .ToPrefixMap(n => subnet.GetSubnet(26, (ulong)n), n => new BlockOwner(Two, n + 1));
        return Domain.Registry.Catalogue.Empty with
        {
            Version = version,
            Hosts = Domain.Registry.Catalogue.Empty.Hosts.Add(Two, new("h2", 1)),
            Networks = Domain.Registry.Catalogue.Empty.Networks.Add(
                Id('a'),
                new(BuildCreate(Id('a'), "web", "10.64.0.0/10").Spec, DateTimeOffset.UnixEpoch, blocks, Blocks)
            ),
        };
    }
}
