using System.Collections.Immutable;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests Compose's up and down on several hosts, with real actors, journals and connections.</summary>
[Trait("run", "ci")]
[Trait("run", "first")]
public sealed class ComposeLifeCycleTests : MergeScenario
{
    private const string Subnet = "10.8.0.0/24";
    private static readonly ComposeNetwork Shop = new("shop");

    [Fact]
    public async Task Networks_that_are_created_at_the_same_time_get_different_pools()
    {
        await StartCluster(H1);
        await using var docker = await ComposeHost.Start(H1);
        List<string> ids = [];

        // dockerd has created the first network, but does not list it yet.
        var first = await docker.Create(Shop, async () =>
            ids.AddRange(await Task.WhenAll("abcd".Select(name => docker.Create(new($"net-{name}")))))
        );

        foreach (var id in ids.Append(first))
            await docker.Run(id);
        Assert.Equal(5, H1.View.Networks.Values.SelectMany(n => n.Binding!.Pools).Distinct().Count());
    }

    [Fact]
    public async Task Docker_29_can_request_a_subnet_size_and_set_its_own_options()
    {
        await StartCluster(H1);
        await using var docker = await ComposeHost.Start(H1);
        const string Options = "com.docker.network.advertise_addr_nmsgs=1 com.docker.network.enable_ipv6=false";
        var sized = Shop with { Subnet = "0.0.0.0/26", Options = Options };

        docker.ApiVersion = "1.51";
        await AssertRefused(sized, "needs Docker 29");
        docker.ApiVersion = "1.52";
        await AssertRefused(sized with { Subnet = "0.0.0.0/8" }, "can supply a /8 subnet");
        await AssertRefused(sized with { Subnet = "0.0.0.0/31" }, "can supply a /31 subnet");
        var shop = await docker.Up(sized);

        Assert.Equal("10.64.0.0/26", $"{Assert.Single(H1.View.Networks[shop].Spec!.Subnets).Prefix}");

        async Task AssertRefused(ComposeNetwork network, string text)
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(() => docker.Create(network));
            Assert.Contains(text, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Named_network_without_a_subnet_is_shared_until_its_last_user_is_down()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var shop = await first.Up(Shop);
        Assert.Equal("shop", H1.View.Networks[shop].Spec!.Name);
        await Eventually.True(() => H2.View.Networks.ContainsKey(shop), "the network is attached");
        Assert.True(H2.View.Networks[shop].Spec!.HasDns);

        var joined = await second.Create(Shop with { Project = "other", Options = "nat=only" });
        Assert.Equal(shop, await second.Run(joined));
        var placeholder = Assert.Single(H2.View.Networks[shop].Binding!.Pools);
        await AssertRefused(second.Create(new("x", Subnet: $"{placeholder}")), "lists subnet");
        Assert.Contains($"rm {joined[..12]}'", UninstallCommand.GetDockerAdvice(H2.View), StringComparison.Ordinal);

        // Another network may get the subnet by which Docker refers to the shared one.
        var unrelated = await first.Up(new("unrelated", Subnet: $"{placeholder}"));
        await Restart(H2, H1);
        await WaitForCluster(H1, H2);
        await Eventually.True(() => H2.View.Networks.ContainsKey(unrelated), "the network is attached");
        second.Reconnect();
        await second.ReplayPools();
        Assert.Equal(shop, await second.Run(joined));

        await H2.Kill();
        H2.LoseJournal();
        await H2.Start();
        await Eventually.True(
            () => H2.ReadModels.Catalogue.Current.Networks.ContainsKey(shop) && H2.View.Networks.ContainsKey(shop),
            "the network is attached"
        );
        second.Reconnect();
        await second.RestoreBindings();
        Assert.Equal(shop, await second.Run(joined));

        await first.Down();
        Assert.Equal(shop, await second.Run(joined));
        await second.Down();
        await Eventually.True(() => H1.View.Networks.IsEmpty, "the networks are removed");
    }

    [Fact]
    public async Task Concurrent_creations_of_a_DHCP_network_are_shared_if_their_parents_are_equal()
    {
        await StartCluster(H1, H2);

        foreach (var vlan in Enumerable.Range(10, 5))
            Assert.Single((await Task.WhenAll(Create(H1, 'a', vlan), Create(H2, 'b', vlan))).Distinct());
        Assert.Distinct(await Task.WhenAll(Create(H1, 'a', 20), Create(H2, 'b', 21)));

        static async Task<NetworkId> Create(ClusterHost host, char user, int vlan)
        {
            var request = TestNode
                .BuildCreate($"{user}{vlan}", "", ("parent", $"eth0.{vlan}"), ("addresses", "dhcp"))
                .Request;
            var command = new CreateNetworkCommand(request with { Subnets = [] })
            {
                SharedAs = NetworkUsers.ForDocker(new(user, 64)),
            };
            return Assert.IsType<NetworkReply>(await host.Ask(command)).Network;
        }
    }

    [Fact]
    public async Task Concurrent_creations_with_one_subnet_are_shared_only_by_explicit_name_and_equal_options()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);

        Assert.Equal(1, await CountNetworks(Shop, Shop));
        Assert.Empty(DockerChecks.CheckNamesakes(H2.ReadModels));
        Assert.Equal(2, await CountNetworks(new("db", Options: "mtu=1300"), new("db", "other", Options: "mtu=1400")));

        async Task<int> CountNetworks(ComposeNetwork onFirst, ComposeNetwork onSecond)
        {
            var other = "";
            var id = await first.Create(onFirst, async () => other = await second.Create(onSecond));
            return (await Task.WhenAll(first.Run(id), second.Run(other))).Distinct().Count();
        }
    }

    [Fact]
    public async Task Definition_that_would_give_a_second_host_its_own_network_is_refused_with_the_missing_line()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var network = await first.Up(new(Name: null));
        await Eventually.True(() => H2.View.Networks.ContainsKey(network), "the network is attached");

        await AssertRefused(second.Up(new(Name: null)), "'name: app'");
        await AssertRefused(second.Create(Shop with { Ipam = "LocalDefault" }), "'ipam: {driver: ipvland}'");
        Assert.NotEqual(network, await second.Up(new(Name: null, Project: "other")));
    }

    [Fact]
    public async Task Separate_networks_of_one_project_are_reported_after_their_hosts_have_merged()
    {
        await StartCluster(H1);
        await StartCluster(H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        await first.Up(new(Name: null));
        await second.Up(new("spare")); // It takes the subnet of the first host's network.
        await second.Up(new(Name: null));
        await second.Down("spare");

        await Restart(H2, H1);
        await WaitForCluster(H1, H2);

        await Eventually.True(() => DockerChecks.CheckNamesakes(H2.ReadModels).Any(), "doctor reports the namesake");
        Assert.Contains("not start with 'app_'", DockerChecks.CheckNamesakes(H2.ReadModels).First().Advice);
    }

    [Fact]
    public async Task Project_whose_file_was_edited_on_one_host_is_refused_until_the_network_is_updated()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var shop = await first.Up(Shop);
        await Eventually.True(() => H2.View.Networks.ContainsKey(shop), "the network is attached");
        Assert.Equal(shop, await second.Up(Shop));
        await Eventually.True(() => NetworkUsers.HasAny(H1.ReadModels.GetSpec(shop)!), "the second user is recorded");

        await first.Down();
        await AssertRefused(first.Up(Shop with { Options = "default_route=no" }), "on every host");
        await first.Down();
        var edited = await first.Create(Shop with { Options = "mtu=1300" });
        await AssertRefused(first.Run(edited), "'ipvlanctl network update -o mtu=1300 shop'");
        await Update(
            H1,
            shop,
            new()
            {
                Add = new() { Name = "", Options = Pair("mtu", "1300") },
            }
        );

        Assert.Equal(shop, await first.Run(edited));
        Assert.Single(H1.ReadModels.Catalogue.Current.Networks);
    }

    [Fact]
    public async Task Edited_project_is_also_refused_if_another_project_created_the_network()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var shop = await second.Up(Shop with { Project = "blog" });
        H2.Kernel.AddSandbox("/run/netns/web");
        var join = TestNode.BuildJoin("shop", "web") with { Names = new() { Project = Shop.Project } };
        Assert.IsType<EndpointReply>(await H2.Ask(join));
        await Eventually.True(
            () =>
                H1.View.Networks.ContainsKey(shop)
                && H1.ReadModels.Directory.Current.All.Any(e => e.Names.Project == Shop.Project),
            "the network and its container are known"
        );
        var edited = Shop with { Options = "mtu=1300" };

        await AssertRefused(first.Up(edited), "'ipvlanctl network update -o mtu=1300 shop'");

        await first.Down();
        Assert.NotEqual(shop, await first.Up(edited with { Project = "unrelated" }));
    }

    [Fact]
    public async Task Network_that_cannot_join_its_namesake_raises_a_warning_until_it_is_removed()
    {
        await StartCluster(H1);
        await using var compose = await ComposeHost.Start(H1);
        await compose.Up(new("shared"));
        Assert.Empty(GetWarnings());
        Assert.IsType<NetworkReply>(
            await H1.Ask(new CreateNetworkCommand(new() { Name = "shop", Subnets = [Subnet] }))
        );

        var separate = await compose.Up(Shop);

        Assert.Contains(separate.Short, Assert.Single(GetWarnings()), StringComparison.Ordinal);
        Assert.Empty(DockerChecks.CheckNamesakes(H1.ReadModels));
        await compose.Down();
        await Eventually.True(() => !GetWarnings().Any(), "the warning ends");

        IEnumerable<string> GetWarnings() =>
            NodeHealth.Evaluate(H1.ReadModels).Where(c => c.Code == HealthCodes.NetworkSplit).Select(c => c.Text);
    }

    [Theory]
    [InlineData("")]
    [InlineData(Subnet)]
    public async Task Networks_that_two_standalone_hosts_created_are_unified_and_removed_by_their_last_user(
        string subnet
    )
    {
        await StartCluster(H1);
        await StartCluster(H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var (one, two) = (
            await first.Create(Shop with { Subnet = subnet }),
            await second.Create(Shop with { Subnet = subnet })
        );
        var (kept, replaced) = (await first.Run(one), await second.Run(two));
        var names = (H1.View.Networks[kept].Spec!.Name, H2.View.Networks[replaced].Spec!.Name);
        await Update(
            H2,
            replaced,
            new()
            {
                Add = new() { Name = "", Labels = Pair("ipvland.user.podman", "h2") },
            }
        );
        await Update(H2, replaced, new() { RemoveLabels = ["ipvland.user.podman"] });

        await Restart(H2, H1);
        await WaitForCluster(H1, H2);
        second.Reconnect();
        await Eventually.True(() => H1.ReadModels.Catalogue.Current.IsUnified(kept), "the networks are unified");
        await first.Synchronize();
        await second.Synchronize();

        Assert.Equal(names.Item1, Assert.Single(H1.ReadModels.Catalogue.Current.Networks).Value.Spec.Name);
        Assert.Equal(replaced, ReferenceResolver.ResolveOwnName(names.Item2, H2.ReadModels).Value);
        await second.Down();
        await first.Run(one);
        await first.Down();
        await Eventually.True(() => H2.View.Networks.IsEmpty, "the network is removed");
    }

    [Theory]
    [InlineData("shop", "", "")]
    [InlineData(null, "", "")]
    [InlineData(null, Subnet, "")]
    [InlineData(null, Subnet, "network=shop")]
    public async Task Update_survives_down_and_up_with_the_unchanged_file(string? name, string subnet, string option)
    {
        await StartCluster(H1);
        await using var compose = await ComposeHost.Start(H1);
        var file = new ComposeNetwork(name, Subnet: subnet, Options: $"mtu=1400 {option}");
        var id = await compose.Up(file);
        var change = new NetworkRequest
        {
            Name = "",
            Subnets = ["10.9.0.0/24"],
            Options = Pair("mtu", "1300").Add("nat", "off"),
        };
        var warning = Assert.Single((await Update(H1, id, new() { Add = change })).Warnings);
        Assert.Contains("now keep this network", warning, StringComparison.Ordinal);

        await compose.Down();
        Assert.Equal(id, await compose.Up(file));
        Assert.Equal(1300, H1.View.Networks[id].Spec!.Settings.Mtu);

        await compose.Down();
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            compose.Up(file with { Options = $"mtu=1200 {option}" })
        );
        Assert.Equal([id], H1.View.Networks.Keys);
    }

    [Fact]
    public async Task Closed_definition_closes_the_open_network_of_its_project_and_is_refused_for_another()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var id = await first.Up(new("store"));
        await Eventually.True(() => H2.View.Networks.ContainsKey(id), "the network is attached");
        var closed = new ComposeNetwork("store", Options: "policy=closed");

        await AssertRefused(second.Up(closed with { Project = "other" }), "update -o policy=closed store'");
        await second.Down();
        Assert.Equal(id, await second.Up(closed));

        Assert.Equal("closed", Assert.Single(H2.View.Networks.Values).Spec!.Options["policy"]);
    }

    [Fact]
    public async Task Opened_network_starts_no_container_until_its_own_definition_closes_it_again()
    {
        const string Options = "policy=closed encrypted=on";
        await StartCluster(H1);
        await using var compose = await ComposeHost.Start(H1);
        ComposeNetwork[] files =
        [
            new("bank", Options: Options),
            new(Name: null, Options: Options),
            new("fixed", Subnet: Subnet, Options: Options),
            new("named", Subnet: "10.9.0.0/24", Options: $"{Options} network=vault"),
        ];
        foreach (var file in files)
        {
            var docker = await compose.Create(file);
            var id = await compose.Run(docker);
            var name = H1.View.Networks[id].Spec!.Name; // Messages replace a generated name with Docker's.
            var fix = "update -o policy=closed -o encrypted=on " + (DockerOrigin.IsGenerated(name) ? "" : $"{name}'");
            var reconciler = compose.CreateReconciler();
            Assert.Empty(await GetAdvice(reconciler));
            await SetProtection(id, "audit", "off");

            Assert.True(reconciler.IsDue);
            Assert.Contains(fix, Assert.Single(await GetAdvice(reconciler)), StringComparison.Ordinal);
            await AssertRefused(compose.Run(docker), fix);

            await compose.Down();
            Assert.True(reconciler.IsDue);
            if (file.Name == "named") // It only refers to the network.
            {
                await AssertRefused(compose.Up(file), fix);
                await compose.Down();
                await SetProtection(id, "closed", "on");
            }

            Assert.Equal(id, await compose.Up(file));
            Assert.True(H1.View.Networks[id].Spec is { IsEncrypted: true } spec && spec.Options["policy"] == "closed");
            Assert.Empty(await GetAdvice(reconciler));
            await compose.Down();
        }

        Task SetProtection(NetworkId id, string policy, string encrypted) =>
            Update(
                H1,
                id,
                new()
                {
                    Add = new() { Name = "", Options = Pair("policy", policy).Add("encrypted", encrypted) },
                }
            );

        async Task<IEnumerable<string>> GetAdvice(DockerReconciler reconciler)
        {
            Assert.True(await reconciler.Poll(CancellationToken.None));
            return NodeHealth
                .Evaluate(H1.ReadModels)
                .Where(c => c.Code == HealthCodes.NetworkUnprotected)
                .Select(c => c.Advice);
        }
    }

    [Fact]
    public async Task Edited_mode_is_refused_with_the_update_that_applies_it()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var (file, edited) = (
            new ComposeNetwork("shop", Options: "nat=off"),
            new ComposeNetwork("shop", Options: "nat=off ipvlan_mode=l3")
        );
        var id = await first.Up(file);
        await Eventually.True(() => H2.View.Networks.ContainsKey(id), "the network is attached");

        await AssertRefused(second.Up(edited), "but this network requires l3/bridge");
        await AssertRefused(second.Up(edited), "'ipvlanctl network update -o ipvlan_mode=l3 shop'");

        await Update(
            H1,
            id,
            new()
            {
                Add = new() { Name = "", Options = Pair("ipvlan_mode", "l3") },
            }
        );
        await Eventually.True(() => H2.View.Networks[id].Spec!.IsRouted, "the update is applied");
        Assert.Equal(id, await second.Up(edited));
    }

    [Fact]
    public async Task Updated_network_that_two_hosts_share_is_joined_again_and_keeps_its_name_while_both_are_down()
    {
        await StartCluster(H1, H2);
        await using var first = await ComposeHost.Start(H1);
        await using var second = await ComposeHost.Start(H2);
        var file = new ComposeNetwork(Name: null, Subnet: Subnet);
        var id = await first.Up(file);
        await Eventually.True(() => H2.View.Networks.ContainsKey(id), "the network is attached");
        Assert.Equal(id, await second.Up(file));
        await Eventually.True(() => H1.View.Networks[id].Spec!.Labels.Count > 0, "the second user is recorded");
        await PublishName("app_back");
        var change = new NetworkRequest { Name = "", Subnets = ["10.9.0.0/24"] };
        await Update(H1, id, new() { Add = change });
        await Eventually.True(() => H2.View.Networks[id].Spec!.Subnets.Length == 2, "the update is applied");

        await second.Down();
        Assert.Equal(id, await second.Up(file));

        await second.Down();
        Assert.Equal(id, await second.Up(file with { Options = "policy=audit" }));
        Assert.Equal("audit", H2.View.Networks[id].Spec!.Options["policy"]);
        await second.Down();
        await first.Down();
        await PublishName(null);
        await AssertRefused(first.Create(file with { Options = "mtu=1200" }), "overlaps network app_back,");
        var removal = Assert.IsType<Refused>(await H1.Ask(new RemoveNetworkCommand("app_back"))).Reasons[0];
        Assert.EndsWith($"so run 'ipvlanctl network rm {id.Short}'.", removal.Text, StringComparison.Ordinal);

        Task PublishName(string? name)
        {
            var models = H1.ReadModels;
            models.Writers.DockerNetworkNames.Update(names =>
                name is null ? names.Remove(id) : names.SetItem(id, name)
            );
            return Eventually.True(
                () => models.Directory.Current.FindNetworkName(id, default) == name,
                "it is published"
            );
        }
    }

    [Fact]
    public async Task Network_is_bound_by_its_first_container_if_ipvland_restarted_after_its_creation()
    {
        await StartCluster(H1);
        await using var compose = await ComposeHost.Start(H1);
        var id = await compose.Create(Shop, async () =>
        {
            await Restart(H1);
            await WaitForCluster(H1);
            compose.Reconnect();
        });

        var network = await compose.Run(id);

        Assert.Equal("shop", H1.View.Networks[network].Spec!.Name);
    }

    [Fact]
    public async Task Network_without_a_subnet_survives_down_and_up_without_the_registry()
    {
        await StartCluster(H1, H2);
        await using var compose = await ComposeHost.Start(H2);
        var id = await compose.Up(new(Name: null));
        await H1.Stop();
        await Eventually.True(
            () => H2.ReadModels.Registration.Current.IsUnanswered,
            "the outage is detected",
            seconds: 60
        );

        await compose.Down();

        Assert.Equal(id, await compose.Up(new(Name: null)));
    }

    private static async Task StartCluster(params ClusterHost[] hosts)
    {
        foreach (var host in hosts)
        {
            host.Seeds = hosts.Length > 1 ? [hosts[0].Port] : [];
            await host.Start();
        }

        await WaitForCluster(hosts);
    }

    private static async Task<NetworkUpdatedReply> Update(ClusterHost host, NetworkId id, NetworkChange change) =>
        Assert.IsType<NetworkUpdatedReply>(await host.Ask(new UpdateNetworkCommand(id.Value, change)));

    private static ImmutableSortedDictionary<string, string> Pair(string key, string value) =>
        ImmutableSortedDictionary<string, string>.Empty.Add(key, value);

    private static async Task AssertRefused(Task call, string text) =>
        Assert.Contains(
            text,
            (await Assert.ThrowsAsync<InvalidOperationException>(() => call)).Message,
            StringComparison.Ordinal
        );
}
