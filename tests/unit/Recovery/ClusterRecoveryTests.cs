using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Journal;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Networks and containers survive restored and lost data directories.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class ClusterRecoveryTests : ClusterRecoveryTestBase
{
    [Fact]
    public async Task Cluster_keeps_its_networks_when_joined_by_a_standalone_host_with_a_longer_history()
    {
        var shop = await Create(H1, "shop");
        await H1.Join("shop", "c1");
        H2.Seeds = [H2.Port];
        await H2.Start();
        while (H2.ReadModels.Catalogue.Current.Version < H1.ReadModels.Catalogue.Current.Version + 20)
        {
            await Create(H2, "trial");
            Assert.IsType<NetworkReply>(await H2.Ask(new RemoveNetworkCommand("trial")));
        }

        await WaitForStoredCatalogue(H2);
        await H2.Stop();

        H2.Seeds = H1.Seeds;
        await H2.Start();

        await WaitUntilAttached(H2, shop);
        await H2.Join("shop", "c2");
        await WaitUntilAllRouted(2);
    }

    [Fact]
    public async Task Hosts_journal_the_term_of_the_registry_that_accepted_an_update()
    {
        var web = await StartBoth();
        var change = new NetworkChange
        {
            Add = new() { Name = "", Subnets = ["10.2.0.0/24"] },
        };
        Assert.IsType<NetworkUpdatedReply>(await H2.Ask(new UpdateNetworkCommand("web", change)));
        await H2.Stop();

        var stored = HostJournal.LoadView(Path.Combine(H2.Folder, "journal.db")).Networks[web].Spec!;
        Assert.Equal((1, 1), (stored.Term, stored.Revision));
    }

    [Fact]
    public async Task Promoted_registry_keeps_the_cooldown_of_a_forgotten_host()
    {
        var web = await StartBoth();
        var block = await H2.Join("web", "c2");
        await H2.Stop();
        await Eventually.True(async () => await H1.Ask(new ForgetHostCommand("h2")) is HostReply, "h2 is forgotten");
        await using var h3 = new ClusterHost("h3", "10.0.0.3", FreePort.Take(1)[0], H1.Port);
        await h3.Start();
        await WaitUntilAttached(h3, web);
        await WaitForStoredCatalogue(h3);
        var cooldown = StoredJournal.ReadCatalogue(Path.Combine(h3.Folder, "journal.db")).Networks[web].Cooldowns[
            block
        ];
        Assert.True(cooldown.ByForce);

        await Eventually.True(async () => await h3.Ask(new PromoteHostCommand()) is PromotedReply, "h3 is promoted");

        await Eventually.True(() => h3.ReadModels.Catalogue.Current.Term > 1, "h3 has recovered", seconds: 45);
        Assert.Equal(cooldown, h3.ReadModels.Catalogue.Current.Networks[web].Cooldowns[block]);
    }

    [Fact]
    public async Task Recreated_network_survives_a_restore_of_the_registry()
    {
        var old = await StartBoth();
        var backup = H1.Backup();
        Assert.IsType<NetworkReply>(await H1.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !H2.View.Networks.ContainsKey(old), "h2 has detached the old network");
        var web = await Create(H2, "web");
        await H2.Join("web", "c2");
        await H1.Stop();

        H1.Restore(backup);
        await H1.Start();

        await Eventually.True(
            () => !H1.ReadModels.IsFenced && H1.View.Networks.Keys.SequenceEqual([web]),
            "h1 has only the new network"
        );
        await H1.Join("web", "c1");
        await WaitUntilAllRouted(2);
    }

    [Fact]
    public async Task Registry_host_recovers_its_running_containers_after_losing_its_journal()
    {
        await StartBoth();
        await H1.Join("web", "c1");
        await H2.Join("web", "c2");
        await H1.Stop();

        H1.LoseJournal();
        await H1.Start();

        await WaitUntilAllRouted(2);
        await Eventually.True(() => H2.ReadModels.Catalogue.Current.Hosts.Count == 2, "the old identity is gone");
    }

    [Fact]
    public async Task Recover_command_restores_a_network_that_was_removed_while_it_still_had_containers()
    {
        var web = await StartBoth();
        var block = await H2.Join("web", "c2");
        await H1.Stop();
        var at = new Stamp(DateTimeOffset.UnixEpoch, H1.View.Host.Id!.Value);
        JournalFile.Append(
            Path.Combine(H1.Folder, "journal.db"),
            (PersistenceIds.Network(web), new BlockReleased(at, block, 1)),
            (PersistenceIds.Network(web), new NetworkRemoved(at)),
            (PersistenceIds.Registry, new NetworkNameFreed(at, web, 4))
        );
        await H1.Start();
        await WaitForProblemOnAllHosts($"ipvlanctl network recover {web.Short}");

        var recovered = Assert.IsType<NetworkReply>(await H1.Ask(new RecoverNetworkCommand("web")));

        await WaitUntilAttached(H1, recovered.Network);
        await H1.Join(web.Short, "c1");
        await WaitUntilAllRouted(2);
        await H2.Join("web", "c3", "10.1.0.200");
        await H1.Join("web", "c4", "10.1.0.201");
        await WaitUntilAllRouted(4);
    }

    [Fact]
    public async Task Recovering_a_network_is_refused_when_its_subnet_has_been_reused()
    {
        var web = await Create(H1, "web");
        Assert.IsType<NetworkReply>(await H1.Ask(new RemoveNetworkCommand("web")));
        await Create(H1, "other");
        await Eventually.True(
            () => H1.ReadModels.Catalogue.Current.Tombstones.IsRemoved(web),
            "the catalogue has a tombstone for the network"
        );

        var refused = Assert.IsType<Refused>(await H1.Ask(new RecoverNetworkCommand("web")));

        Assert.Equal(RefusalCodes.SubnetTaken, refused.Reasons[0].Code);
        await H1.Join("other", "c1");
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Removed_network_can_be_recovered_by_a_registry_that_never_had_it()
    {
        var web = await StartBoth();
        Assert.IsType<NetworkReply>(await H1.Ask(new RemoveNetworkCommand("web")));
        await Eventually.True(() => !H2.View.Networks.ContainsKey(web), "h2 has detached the network");
        await PromotionTests.Promote(H2);
        await Eventually.True(
            () => H2.ReadModels.Cluster.Current.Members.Count(m => m.Reachable) == 2,
            "h1 has rejoined, which recovering a network requires",
            seconds: 30
        );

        var reply = await H2.Ask(new RecoverNetworkCommand("web"));
        Assert.Empty((reply as Refused)?.Reasons ?? []);
        var recovered = Assert.IsType<NetworkReply>(reply);

        await WaitUntilAttached(H1, recovered.Network);
        Assert.Equal(Prefix.Parse(Subnet), H1.View.Networks[recovered.Network].Spec!.Subnets[0].Prefix);
    }

    [Fact]
    public async Task Restoring_the_backup_of_another_cluster_host_is_refused()
    {
        await StartBoth();
        await Eventually.True(() => H2.View.Host.Cluster?.Members.Count == 2, "h2 remembers both hosts");
        await H2.Stop();

        var error = Assert.Throws<IOException>(() =>
            JournalRestore.Run(Path.Combine(H2.Folder, "journal.db"), H1.Backup(), DateTimeOffset.UnixEpoch)
        );

        Assert.Contains("belongs to h1", error.Message, StringComparison.Ordinal);
    }
}
