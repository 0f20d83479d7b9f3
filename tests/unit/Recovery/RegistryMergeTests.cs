using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Clustering.Protocol.Mapping;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

public class RegistryMergeTests
{
    private static readonly NetworkId Web = Network('1');

    private static readonly RegistrySnapshot Initialized = RegistrySnapshot
        .Empty.Apply(new ClusterFounded(At(), Host('c').Value, 1))
        .Apply(new HostRegistered(At(), HostA, "a"))
        .Apply(new HostRegistered(At(), HostB, "b"));

    private static readonly RegistrySnapshot WithWeb = Create(Initialized, Web)
        .Apply(Web, new BlockClaimed(At(), P("10.1.0.0/28"), HostB, 1));

    [Fact]
    public void Merging_an_empty_network_list_of_an_old_cache_removes_no_networks()
    {
        var standalone = new HostReport(
            HostA,
            Catalogue.Empty with
            {
                Version = 500,
            },
            SortedMap<NetworkId, Holding>.Empty
        );

        var result = Merge(WithWeb, standalone);

        Assert.Empty(result.NetworkEvents);
        Assert.IsType<VersionsSkipped>(Assert.Single(result.RegistryEvents));
        Assert.True(result.After.Version > 500);
    }

    [Fact]
    public void Merging_an_empty_host_from_another_cluster_records_only_the_ID_of_that_cluster()
    {
        var foreign = Report(HostA, Catalogue.Empty with { Version = 500, Cluster = Host('d').Value });

        Assert.Equal(
            new TombstoneRecorded(At(), new MergedCluster(Host('d').Value)),
            Assert.Single(Merge(WithWeb, foreign).RegistryEvents)
        );
    }

    [Fact]
    public void Registry_recovery_also_waits_for_hosts_that_it_learns_about_from_other_hosts()
    {
        var result = Merge(BeginRecovery(RegistrySnapshot.Empty), Report(HostA, CatalogueOf(WithWeb)));

        Assert.Equal(HostB, Assert.Single(result.Missing));
        Assert.True(result.After.State.IsInRecovery);
    }

    [Fact]
    public void Restored_registry_takes_the_newest_rules_and_does_not_bring_back_removed_ones()
    {
        var backup = WithWeb.Apply(new PolicyChanged(At(), 1, 1, ["any web 22/tcp"], []));
        var later = backup.Apply(new PolicyChanged(At(1), 1, 2, ["any web 80/tcp"], ["any web 22/tcp"]));

        var result = Merge(
            BeginRecovery(backup),
            Report(HostA, CatalogueOf(backup)),
            Report(HostB, CatalogueOf(later))
        );

        Assert.Equal(["any web 80/tcp"], result.After.State.Policy.Rules);
    }

    [Fact]
    public void Rule_for_a_Docker_name_survives_a_merge_and_the_preview_lists_lost_and_extended_rules()
    {
        string[] rules = ["any@outside shop/web 80/tcp", "192.0.2.1 any 90/tcp"];
        var catalogue = CatalogueOf(WithWeb.Apply(new PolicyChanged(At(), 1, 9, [.. rules], [])));
        var joining = Report(HostB, catalogue with { Cluster = Host('d').Value }) with
        {
            DockerNames = SortedMap<NetworkId, string>.Empty.SetItem(Web, "shop"),
        };
        string[] others = ["any db 1/tcp", "db db 2/tcp", "shop shop 3/tcp"];
        var target = Initialized.Apply(new PolicyChanged(At(), 1, 1, [.. others], []));

        var preview = MergePreview.Compute(At(), [Report(HostA, CatalogueOf(target))], [joining]);

        Assert.Contains(rules[0], Merge(target, joining).After.State.Policy.Rules);
        var name = Spec("10.1.0.0/24").Name;
        Assert.Equal<string>([name], preview.Imported);
        Assert.Equal(KeyValuePair.Create(name, "shop"), Assert.Single(preview.DockerNames));
        Assert.Equal<string>([rules[1]], preview.DroppedRules);
        Assert.Equal<string>([others[0], others[2]], preview.ExtendedRules);
    }

    [Fact]
    public void Merged_cluster_contributes_only_the_rules_that_name_its_networks()
    {
        var own = $"any {Spec("10.1.0.0/24").Name} 80/tcp";
        var joining = CatalogueOf(WithWeb.Apply(new PolicyChanged(At(), 1, 9, [own, "any any all"], [])));
        var target = Initialized.Apply(new PolicyChanged(At(), 1, 1, ["any shop 22/tcp"], []));

        var result = Merge(target, Report(HostB, joining with { Cluster = Host('d').Value }));

        Assert.Equal(
            [.. new[] { own, "any shop 22/tcp" }.Order(StringComparer.Ordinal)],
            result.After.State.Policy.Rules.ToList()
        );
    }

    [Fact]
    public void Restored_registry_learns_from_a_host_what_was_removed_after_the_backup()
    {
        var backup = WithWeb.Apply(new AccessRevoked(At(1), "ops"));
        var later = backup
            .Apply(new AccessAllowed(At(2), "ops"))
            .Apply(new HostForgotten(At(), HostB))
            .Apply(new NetworkNameFreed(At(), Web, 4));

        var state = Merge(BeginRecovery(backup), Report(HostA, CatalogueOf(later))).After.State;

        Assert.Empty(state.Revoked);
        Assert.Empty(state.Networks);
        Assert.Equal([HostA], state.Hosts.Keys);
    }

    [Fact]
    public void Retirement_in_another_cluster_does_not_remove_a_present_host()
    {
        var foreign = CatalogueOf(Initialized.Apply(new HostForgotten(At(), HostB))) with { Cluster = Guid.NewGuid() };

        var result = Merge(Initialized, Report(HostA, foreign), Report(HostB, CatalogueOf(Initialized)));

        Assert.Equal([HostA, HostB], result.After.State.Hosts.Keys);
    }

    [Fact]
    public void Recovery_restores_the_issued_credentials_of_this_cluster_only()
    {
        var issued = new CredentialIssued(At(1), "billing", "client", "", "ab", "cd", At(1).At.AddYears(100));
        var catalogue = CatalogueOf(Initialized.Apply(issued));
        var foreign = CatalogueOf(Initialized.Apply(issued with { Fingerprint = "ef" })) with
        {
            Cluster = Guid.NewGuid(),
        };

        var result = Merge(BeginRecovery(Initialized), Report(HostA, catalogue), Report(HostB, foreign));

        Assert.Equal([issued], result.After.State.Credentials.Values);
    }

    [Fact]
    public void Recovery_keeps_the_latest_access_revocation_even_if_the_clock_went_backwards()
    {
        var lifted = Initialized.Apply(new AccessRevoked(At(50), "ops")).Apply(new AccessAllowed(At(60), "ops"));
        var renewed = lifted.Apply(new AccessRevoked(At(10), "ops"));

        var result = Merge(
            BeginRecovery(Initialized),
            Report(HostA, CatalogueOf(lifted)),
            Report(HostB, CatalogueOf(renewed))
        );

        Assert.Equal(At(10), result.After.State.Revoked["ops"]);
    }

    [Fact]
    public void Deletion_of_a_network_is_announced_again_when_a_host_still_has_it_long_afterwards()
    {
        var registry = WithWeb.Apply(new NetworkNameFreed(At(), Web, 4));
        for (var n = 0; n < RegistryState.MaxPublishedRemovals; n++)
        {
            registry = registry.Apply(
                new TombstoneRecorded(At(), new RemovedNetwork(NetworkId.Parse(Endpoint(n).Value), "old", Noon))
            );
        }

        Assert.False(registry.State.Tombstones.IsRemoved(Web));

        var state = Merge(registry, Report(HostB, CatalogueOf(WithWeb))).After.State;

        Assert.Empty(state.Networks);
        Assert.True(state.Tombstones.IsRemoved(Web));
        Assert.Equal(RegistryState.MaxPublishedRemovals, state.Tombstones.Networks.Count);
    }

    [Fact]
    public void Applying_diffs_reproduces_every_version_of_the_cluster_state_in_a_random_simulation()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var (world, copy) = (new RecoveryWorld(new(Bug.None, [])), Catalogue.Empty);
            foreach (var step in History.Generate(seed))
            {
                world.Apply(step);
                var next = world.Hosts[0].Disk.Catalogue;
                copy = CatalogueItems.Apply(copy, next.Version, CatalogueItems.Diff(copy, next));
                Assert.Equal(next, copy);
            }
        }
    }

    private static RegistrySnapshot Create(RegistrySnapshot registry, NetworkId id) =>
        registry
            .Apply(new NetworkNameReserved(At(), id, Spec("10.1.0.0/24")))
            .Apply(id, new NetworkCreated(At(), id, Spec("10.1.0.0/24")));

    private static RegistrySnapshot BeginRecovery(RegistrySnapshot registry) =>
        registry.Apply(new RegistryDoubted(At(), "test", 0));

    private static Catalogue CatalogueOf(RegistrySnapshot registry) =>
        registry.State.ToCatalogue(
            registry.Version,
            registry.Networks.ToSortedMap(n => n.Key, n => n.Value.State.ToEntry())
        );

    [Theory]
    [InlineData("A.example.com", "ops", "are both named a")]
    [InlineData("b", "B.example.com", "access allow B.example.com")]
    [InlineData("b.x.example", "b.y.example", null)]
    public void Preview_reports_a_host_name_that_matches_another_or_a_revoked_one(
        string name,
        string revoked,
        string? conflict
    )
    {
        var target = RegistrySnapshot
            .Empty.Apply(new HostRegistered(At(), HostA, "a"))
            .Apply(new AccessRevoked(At(), revoked));
        var joining = RegistrySnapshot.Empty.Apply(new HostRegistered(At(), HostB, name));

        var preview = MergePreview.Compute(At(), [ReportOf(HostA, target)], [ReportOf(HostB, joining)]);

        Assert.Equal(conflict is null ? 0 : 1, preview.Conflicts.Length);
        Assert.All(preview.Conflicts, c => Assert.Contains(conflict!, c.Text + c.Advice, StringComparison.Ordinal));

        static HostReport ReportOf(HostId host, RegistrySnapshot registry) =>
            Report(
                host,
                Catalogue.Empty with
                {
                    Version = 1,
                    Hosts = registry.State.Hosts,
                    Revoked = registry.State.Revoked,
                }
            );
    }

    private static HostReport Report(HostId host, Catalogue catalogue) =>
        new(host, catalogue, SortedMap<NetworkId, Holding>.Empty);

    private static MergeResult Merge(RegistrySnapshot registry, params HostReport[] reports) =>
        RegistryMerge.Run(At(), registry, reports, new([.. reports.Select(r => r.Host)]));
}
