using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Tests a promotion onto an empty or outdated journal.</summary>
public sealed class PromotedRegistryTests
{
    private static readonly NetworkId Web = Network('1');
    private static readonly NetworkId Other = Network('2');
    private static readonly HostId HostC = Host('d');
    private static readonly Prefix Block = P("10.1.0.0/28");

    private static readonly RegistrySnapshot Founded = RegistrySnapshot
        .Empty.Apply(new ClusterFounded(At(), Host('c').Value, 1))
        .Apply(new HostRegistered(At(), HostA, "a"))
        .Apply(new HostRegistered(At(), HostB, "b"));

    private static readonly RegistrySnapshot WithWeb = Create(Founded, Web, "web", "10.1.0.0/24");

    private static readonly RegistrySnapshot WithOwner = WithWeb
        .Apply(new HostRegistered(At(), HostC, "c"))
        .Apply(Web, new BlockClaimed(At(), Block, HostC, 1));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Block_of_a_forgotten_host_stays_in_cooldown(bool hasOldJournal)
    {
        var latest = WithOwner
            .Apply(new HostForgotten(At(), HostC))
            .Apply(Web, new BlockFenced(At(10), Block, HostC, 2));

        var network = Promote(hasOldJournal ? WithOwner : Founded, latest, WithOwner).Journal(Web).State;

        Assert.Equal(new(HostC, At(10).At, ByForce: true), network.CoolingDown[Block]);
        Refused(RefusalCodes.NotReady, NetworkDecider.Decide(Claim("10.1.0.2", 1_809), network), "cooldown");
        Assert.Single(Accepted(NetworkDecider.Decide(Claim("10.1.0.2", 1_810), network)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Loan_of_a_forgotten_host_stays_in_cooldown(bool hasOldJournal)
    {
        var address = I("10.1.0.20");
        var lent = WithOwner.Apply(Web, new AddressLent(At(), address, default, HostC, 2));
        var latest = lent.Apply(Web, new AddressReturned(At(10), address, 2) { ByForce = true });

        var network = Promote(hasOldJournal ? lent : Founded, latest, latest, HostC).Journal(Web).State;

        Assert.Empty(network.Loans);
        Refused(RefusalCodes.NotReady, NetworkDecider.Decide(Claim("10.1.0.20", 1_809), network), "cooldown");
        Assert.Equal(HostC, network.GetPreviousOwner(Prefix.Single(address)));
    }

    [Fact]
    public void Host_that_the_other_side_of_a_split_forgot_stays_retired_although_it_has_reported()
    {
        var forgotten = WithOwner
            .Apply(new HostForgotten(At(), HostC))
            .Apply(Web, new BlockFenced(At(10), Block, HostC, 2));

        var after = Promote(Founded, WithOwner, forgotten, HostC);

        Assert.Equal([HostA, HostB], after.State.Hosts.Keys);
        Assert.True(after.State.Tombstones.IsRetired(HostC));
        Assert.Empty(after.Journal(Web).State.Owners);
        Assert.Contains(Block, after.Journal(Web).State.CoolingDown.Keys);
    }

    [Fact]
    public void Revocation_on_either_side_of_a_split_holds()
    {
        var after = Promote(
            Founded,
            Founded.Apply(new AccessRevoked(At(), "ci")),
            Founded.Apply(new AccessRevoked(At(), "ops"))
        );

        Assert.Equal(["ci", "ops"], after.State.Revoked.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Cooldown_in_an_old_catalogue_does_not_affect_a_later_claim_or_release()
    {
        var old = WithOwner.Apply(new HostForgotten(At(), HostC)).Apply(Web, new BlockFenced(At(10), Block, HostC, 2));
        var claimed = old.Apply(Web, new BlockClaimed(At(20), Block, HostA, 3));
        var released = claimed.Apply(Web, new BlockReleased(At(30), Block, 3));

        Assert.Equal(claimed.Journal(Web).State.ToEntry(), Promote(Founded, claimed, old).Journal(Web).State.ToEntry());
        Assert.Equal(
            new(HostA, At(30).At, ByForce: false),
            Promote(Founded, released, old).Journal(Web).State.CoolingDown[Block]
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Networks_whose_tombstones_aged_out_do_not_return_from_an_old_journal(bool wasHostAway)
    {
        var old = Create(WithWeb, Network('3'), "kept", "10.3.0.0/24");
        var later = Remove(old.Apply(new ClusterFounded(At(), Host('c').Value, 2)), Web);
        var latest = Create(AgeOutTombstones(later), Other, "web", "10.1.0.0/24")
            .Apply(Other, new BlockClaimed(At(), Block, HostA, 1));

        var after = Promote(old, latest, wasHostAway ? old : latest);

        Assert.Equal([Other, Network('3')], after.State.Networks.Keys);
        Assert.Empty(after.State.Conflicts);
        Assert.Equal(HostA, after.Journal(Other).State.Owners[Block].Host);
        Assert.NotNull(after.State.Tombstones.Networks[Web].Spec);
    }

    [Fact]
    public void Network_that_only_a_host_from_an_earlier_term_knows_is_kept()
    {
        var old = Create(WithWeb, Other, "new", "10.2.0.0/24");
        var latest = AgeOutTombstones(WithWeb.Apply(new ClusterFounded(At(), Host('c').Value, 2)));

        Assert.Equal([Web, Other], Promote(old, latest, old).State.Networks.Keys);
    }

    /// <summary>A voter's journal has a lower term than the hosts, and may be ahead of their catalogues.</summary>
    [Fact]
    public void Network_that_only_a_nearly_complete_journal_knows_is_kept()
    {
        var shared = AgeOutTombstones(WithWeb);
        var published = Remove(shared.Apply(new ClusterFounded(At(), Host('c').Value, 2)), Web, seconds: 5_000);

        var after = Promote(Create(shared, Other, "new", "10.2.0.0/24"), published, published);

        Assert.Equal([Other], after.State.Networks.Keys);
    }

    private static ClaimBlock Claim(string address, int seconds) =>
        new(At(seconds, HostB), P("10.1.0.0/24"), I(address), TimeSpan.FromMinutes(30));

    private static RegistrySnapshot Create(RegistrySnapshot registry, NetworkId id, string name, string subnet) =>
        registry
            .Apply(new NetworkNameReserved(At(), id, Spec(subnet, name: name)))
            .Apply(id, new NetworkCreated(At(), id, Spec(subnet, name: name)));

    private static RegistrySnapshot Remove(RegistrySnapshot registry, NetworkId id, int seconds = 1) =>
        registry.Apply(new NetworkNameFreed(At(seconds), id, registry.Journal(id).Events));

    private static RegistrySnapshot AgeOutTombstones(RegistrySnapshot registry) =>
        Enumerable
            .Range(2, RegistryState.MaxPublishedRemovals)
            .Select(n => new RemovedNetwork(NetworkId.Parse(Endpoint(n).Value), "ci", At(n).At))
            .Aggregate(registry, (r, tombstone) => r.Apply(new TombstoneRecorded(At(), tombstone)));

    /// <summary>
    /// Recovers a journal from the catalogues of hosts a and b. Checks that the networks' events are valid, and that a
    /// second merge adds none.
    /// </summary>
    private static RegistrySnapshot Promote(
        RegistrySnapshot journal,
        RegistrySnapshot seenByA,
        RegistrySnapshot seenByB,
        params HostId[] others
    )
    {
        HostReport[] reports =
        [
            Report(HostA, seenByA),
            Report(HostB, seenByB),
            .. others.Select(h => Report(h, seenByA)),
        ];
        var context = new MergeContext([.. reports.Select(r => r.Host)]);
        var before = journal
            .Apply(new ClusterFounded(At(), Host('c').Value, 3))
            .Apply(new RegistryDoubted(At(), "test", 0));
        var result = RegistryMerge.Run(At(1_500), before, reports, context);
        Assert.False(result.After.State.IsInRecovery);
        foreach (var events in result.NetworkEvents)
        {
            var state = before.Journal(events.Key).State;
            foreach (var @event in events)
            {
                Assert.Empty(JournalEvents.Validate(PersistenceIds.Network(events.Key), state, @event));
                state = NetworkDecider.Evolve(state, @event);
            }
        }

        Assert.Empty(RegistryMerge.Run(At(1_600), result.After, reports, context).NetworkEvents);
        return result.After;
    }

    private static HostReport Report(HostId host, RegistrySnapshot seen) =>
        new(
            host,
            seen.State.ToCatalogue(seen.Version, seen.Networks.ToSortedMap(n => n.Key, n => n.Value.State.ToEntry())),
            SortedMap<NetworkId, Holding>.Empty
        );
}
