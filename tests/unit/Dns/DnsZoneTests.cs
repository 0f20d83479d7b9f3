using System.Collections.Immutable;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Runtimes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dns;

public sealed class DnsZoneTests
{
    private const string Db = "db.shop.ipvland.internal";

    private readonly TestZone _zone = new();

    [Fact]
    public void Full_name_resolves_to_the_requested_family_in_any_case()
    {
        _zone.Add("Db", "10.7.0.2 fd00:7::2");
        Assert.Equal(["A 10.7.0.2"], _zone.Ask(Db).Answers);
        Assert.Equal(["AAAA fd00:7::2"], _zone.Ask("dB.sHOp.IPvland.internal", RecordType.Aaaa).Answers);
        Assert.True(_zone.Ask(Db).IsAuthoritative);
    }

    [Fact]
    public void Name_is_not_denied_while_the_records_of_a_host_are_missing()
    {
        var entry = _zone.Add("web", "10.7.0.3");
        _zone.Models.Writers.Catalogue.Update(c => c with { Hosts = c.Hosts.Add(Host('c'), new("c", 1)) });
        Assert.Equal(ResponseCode.ServerFailure, _zone.Ask(Db).Code);
        Assert.Equal(ResponseCode.ServerFailure, _zone.Ask("2.0.7.10.in-addr.arpa", RecordType.Ptr).Code);
        Assert.Equal(["A 10.7.0.3"], _zone.Ask("web.shop.ipvland.internal").Answers);

        _zone.Add("other", "10.7.0.4", e => e with { Host = Host('c'), Network = entry.Network });
        Assert.Equal(ResponseCode.NameError, _zone.Ask(Db).Code);
    }

    [Fact]
    public void Every_name_that_the_directory_knows_resolves()
    {
        var names = new EndpointNames
        {
            Container = "shop_db_1",
            ContainerId = "0123456789ab",
            Service = "db",
            Pod = "db-0",
            Aliases = ["pg", "pg.example.com"],
            Project = "project",
        };
        var entry = _zone.Add("", "10.7.0.2", e => e with { Name = e.Endpoint.Short, Names = names });
        Assert.All(names.GetLookupNames(entry.Name), name =>
            Assert.Equal(["A 10.7.0.2"], _zone.Ask($"{name}.shop.ipvland.internal").Answers)
        );
        Assert.Equal(ResponseCode.NameError, _zone.Ask("project.shop.ipvland.internal").Code);
    }

    [Fact]
    public void Shared_alias_returns_the_addresses_of_all_hosts_in_rotating_order()
    {
        _zone.Add("db", "10.7.0.2", e => e with { Host = HostA, Names = new() { Aliases = ["db"] } });
        _zone.Add("two", "10.7.1.2", e => e with { Names = new() { Aliases = ["db"] } });
        _zone.Add("db", "10.8.0.2", e => e with { Network = _zone.AddNetwork("other", "10.8.0.0/24") });
        var first = _zone.Ask(Db).Answers;
        Assert.Equal(["A 10.7.0.2", "A 10.7.1.2"], first.Order());
        Assert.Equal(
            first.AsEnumerable().Reverse(),
            DnsMessages.Decode(_zone.Respond(DnsMessages.Query(Db, id: 1))).Answers
        );
    }

    [Theory]
    [InlineData("shop", true)]
    [InlineData("db.shop", true)] // has no IPv6 address
    [InlineData("eu.shop", true)]
    [InlineData("prod", true)]
    [InlineData("net", true)]
    [InlineData("db.net", true)]
    [InlineData("nothing", false)]
    [InlineData("nothing.shop", false)]
    [InlineData("x.db.shop", false)]
    [InlineData("d b.shop", false)]
    public void Name_without_records_is_NXDOMAIN_only_if_nothing_exists_at_or_below_it(string name, bool exists)
    {
        _zone.Add("db", "10.7.0.2");
        _zone.Add("web.eu", "10.7.0.3");
        _zone.AddNetwork("team.prod", "10.8.0.0/24");
        _zone.Publish(HostB, DirectoryItems.SetNetworkName(_zone.Shop, "db.net"));
        var reply = _zone.Ask($"{name}.ipvland.internal", RecordType.Aaaa);
        Assert.Equal(exists ? ResponseCode.NoError : ResponseCode.NameError, reply.Code);
        Assert.Empty(reply.Answers);
        Assert.Equal("ipvland.internal.", reply.Zone);
    }

    [Fact]
    public void Docker_network_name_resolves_unless_an_ipvland_network_has_that_name()
    {
        _zone.Add("db", "10.7.0.2");
        _zone.Publish(HostB, DirectoryItems.SetNetworkName(_zone.Shop, "db_net"));
        _zone.Publish(HostA, DirectoryItems.SetNetworkName(_zone.Shop, "db_net"));
        Assert.Equal(["A 10.7.0.2"], _zone.Ask("db.db_net.ipvland.internal").Answers);
        _zone.AddNetwork("db_net", "10.8.0.0/24");
        Assert.Equal(ResponseCode.NameError, _zone.Ask("db.db_net.ipvland.internal").Code);
    }

    [Fact]
    public void Reverse_record_has_the_name_in_Docker_instead_of_a_generated_one()
    {
        var network = _zone.AddNetwork("docker-a863b4a271ab", "10.8.0.0/22");
        _zone.Add("db", "10.8.0.2", entry => entry with { Network = network });
        _zone.Publish(HostB, DirectoryItems.SetNetworkName(network, "db_net"));
        Assert.Equal(["PTR db.db_net.ipvland.internal."], _zone.Ask("2.0.8.10.in-addr.arpa", RecordType.Ptr).Answers);
    }

    [Fact]
    public void Record_goes_when_the_endpoint_leaves_or_its_network_is_removed()
    {
        var entry = _zone.Add("db", "10.7.0.2");
        _zone.Publish(HostB, DirectoryItems.Put(entry with { IsJoined = false }));
        Assert.Equal(ResponseCode.NameError, _zone.Ask(Db).Code);
        _zone.Publish(HostB, DirectoryItems.Put(entry));
        Assert.NotEmpty(_zone.Ask(Db).Answers);
        _zone.Models.Writers.Catalogue.Update(c => c with { Networks = c.Networks.Remove(_zone.Shop) });
        Assert.Equal(ResponseCode.NameError, _zone.Ask("shop.ipvland.internal").Code);
        Assert.Equal(ResponseCode.Refused, _zone.Ask("2.0.7.10.in-addr.arpa", RecordType.Ptr).Code);
    }

    [Fact]
    public void Record_of_an_unreachable_host_stays_until_its_next_hops_are_dead()
    {
        _zone.Add("db", "10.7.0.2");
        var (models, hop) = (_zone.Models, new Hop(I("10.0.0.2"), Link("eth0")));
        models.Writers.Hops.Current = [hop];
        models.Writers.OtherHosts.Update(hosts => hosts.Add(hop.Address, HostB));
        _zone.SetReachable(false);
        Assert.NotEmpty(_zone.Ask(Db).Answers);
        models.Writers.Peers.Update(peers => peers with { Dead = [hop] });
        Assert.Equal(ResponseCode.NameError, _zone.Ask(Db).Code);
    }

    [Fact]
    public void Shared_name_in_an_L2_network_omits_an_unreachable_host()
    {
        _zone.Add("db", "10.7.0.2", e => e with { Host = HostA });
        _zone.Add("db", "10.7.1.2");
        Assert.Equal(2, _zone.Ask(Db).Answers.Length);
        _zone.SetReachable(false);
        Assert.Equal(["A 10.7.0.2"], _zone.Ask(Db).Answers);
    }

    [Fact]
    public void Shared_name_in_a_routed_network_keeps_an_unreachable_host()
    {
        var routed = _zone.AddNetwork("routed", "10.8.0.0/22", options: "parent=eth1 ipvlan_mode=l3");
        _zone.Add("db", "10.8.0.2", e => e with { Network = routed, Host = HostA });
        _zone.Add("db", "10.8.1.2", e => e with { Network = routed });
        _zone.SetReachable(false);
        Assert.Equal(2, _zone.Ask("db.routed.ipvland.internal").Answers.Length);
    }

    [Fact]
    public void Short_name_resolves_in_the_first_of_the_containers_networks_that_has_it()
    {
        var other = _zone.AddNetwork("other", "10.8.0.0/24");
        _zone.Add("db", "10.7.0.2");
        _zone.Add("db", "10.8.0.2", e => e with { Network = other });
        _zone.Add("web", "10.7.0.3");
        var inBoth = DnsScope.ForContainer([other, _zone.Shop]);
        Assert.Equal(["A 10.8.0.2"], _zone.Ask("db", scope: inBoth).Answers);
        Assert.Equal(["A 10.7.0.3"], _zone.Ask("web", scope: inBoth).Answers);
        Assert.Equal(ResponseCode.NoError, _zone.Ask("web", RecordType.Aaaa, inBoth).Code);
        Assert.Equal(ResponseCode.Refused, _zone.Ask("web", scope: DnsScope.ForContainer([other])).Code);
        Assert.Equal(ResponseCode.Refused, _zone.Ask("web").Code);
    }

    [Fact]
    public void Short_name_means_the_own_project_then_Dockers_other_networks_then_any_container()
    {
        var (other, app) = (_zone.AddNetwork("other", "10.8.0.0/24"), Endpoint('1'));
        var scope = DnsScope.ForContainer([_zone.Shop, other]) with { Endpoints = [app] };
        _zone.View.Update(view =>
            view with
            {
                Endpoints = view.Endpoints.SetItem(app, EndpointDecider.Initial with { Names = Of("blog", "app") }),
            }
        );
        _zone.Add("a", "10.7.0.2", e => e with { Names = Of("shop", "db") });
        Assert.Equal(["A 10.7.0.2"], _zone.Ask("db", scope: scope).Answers);

        _zone.Models.Writers.DockerContainers.Current = DockerContainers
            .None.With("app", new("", [new("shop", app, ["app"]), new("bridged", null, ["app"])]))
            .With("unrelated", new("", [new("third", null, ["db"])]));
        Assert.Equal(["A 10.7.0.2"], _zone.Ask("db", scope: scope).Answers);
        _zone.Models.Writers.DockerContainers.Update(all => all!.With("db", new("", [new("bridged", null, ["DB"])])));
        Assert.Equal(ResponseCode.Refused, _zone.Ask("db", scope: scope).Code);

        _zone.Add("b", "10.8.0.2", e => e with { Network = other, Names = Of("blog", "db"), Health = "starting" });
        Assert.Equal(["A 10.8.0.2"], _zone.Ask("db", scope: scope).Answers);
        Assert.Equal(["A 10.7.0.2"], _zone.Ask("db.shop", scope: scope).Answers);

        static EndpointNames Of(string project, string service) => new() { Project = project, Service = service };
    }

    [Fact]
    public void Name_with_its_network_resolves_only_in_the_containers_own_networks()
    {
        _zone.Add("db", "10.7.0.2");
        _zone.Add("db", "10.8.0.2", e => e with { Network = _zone.AddNetwork("other", "10.8.0.0/24") });
        _zone.Models.Writers.DockerNetworkNames.Update(names => names.SetItem(_zone.Shop, "shop_default"));
        Assert.Equal("A 10.7.0.2", _zone.AskInShop("db.Shop", RecordType.A, searchDomains: null));
        Assert.Equal("A 10.7.0.2", _zone.AskInShop("db.shop_default", RecordType.A, searchDomains: null));
        Assert.Equal("Foreign", _zone.AskInShop("db.other", RecordType.A, []));
    }

    [Fact]
    public void Pods_of_the_same_name_have_separate_records_that_hide_no_Service()
    {
        _zone.Add("a", "10.7.0.2", e => e with { Names = new() { Pod = "db", Namespace = "test" } });
        Assert.Equal([$"PTR {Db}."], _zone.Ask("2.0.7.10.in-addr.arpa", RecordType.Ptr).Answers);
        _zone.Add("b", "10.7.0.3", e => e with { Names = new() { Pod = "db", Namespace = "live" } });

        Assert.Equal(["A 10.7.0.3"], _zone.Ask("db.live.shop.ipvland.internal").Answers);
        Assert.Equal(
            ["PTR db.test.shop.ipvland.internal."],
            _zone.Ask("2.0.7.10.in-addr.arpa", RecordType.Ptr).Answers
        );
        Assert.Equal(ResponseCode.NoError, _zone.Ask("live.shop.ipvland.internal").Code);
        Assert.Equal("Foreign", _zone.AskInShop("db.live", RecordType.A, []));
    }

    [Theory]
    [InlineData("starting", false)]
    [InlineData("unhealthy", false)]
    [InlineData("healthy", true)]
    public void Container_that_is_not_ready_is_returned_only_if_the_name_has_no_other(string health, bool isDegraded)
    {
        _zone.Add("db", "10.7.0.2", e => e with { Health = health, IsDegraded = isDegraded });
        Assert.Equal(["A 10.7.0.2"], _zone.Ask(Db).Answers);
        _zone.Add("db", "10.7.0.3", e => e with { Health = "healthy" });
        Assert.Equal(["A 10.7.0.3"], _zone.Ask(Db).Answers);
    }

    [Theory]
    [InlineData("example.com")]
    [InlineData("internal")]
    [InlineData("notipvland.internal")]
    [InlineData("")]
    [InlineData("9.0.7.10.in-addr.arpa")]
    public void Name_that_the_containers_server_may_know_is_relayed_or_else_refused(string name)
    {
        Assert.Equal("Foreign", _zone.AskInShop(name, RecordType.A, searchDomains: null));
        var reply = _zone.Ask(name, scope: DnsScope.ForContainer([_zone.Shop]));
        Assert.Equal((ResponseCode.Refused, false), (reply.Code, reply.IsAuthoritative));
    }

    [Theory]
    [InlineData("db", null, "A 10.7.0.2")]
    [InlineData("db.lan", null, "NeedsSearchDomains")]
    [InlineData("nas.lan", null, "Foreign")]
    [InlineData("DB.Lan", "example.com lan", "A 10.7.0.2")]
    [InlineData("db.example.com", "example.com lan", "A 10.7.0.2")]
    [InlineData("web.eu.lan", "lan", "A 10.7.0.3")]
    [InlineData("db.example.com", "lan com", "Foreign")]
    [InlineData("nas.lan", "lan", "Foreign")]
    [InlineData("nas.shop.ipvland.internal", "lan", "")]
    public void Short_name_with_a_search_domain_means_the_container(string name, string? search, string expected)
    {
        _zone.Add("db", "10.7.0.2");
        _zone.Add("web.eu", "10.7.0.3");
        Assert.Equal(expected, _zone.AskInShop(name, RecordType.A, search?.Split(' ').ToImmutableArray()));
    }

    [Fact]
    public void Short_name_hides_only_the_record_types_that_Docker_answers()
    {
        _zone.Add("app", "10.7.0.2");
        Assert.Equal("", _zone.AskInShop("app.lan", RecordType.Aaaa, ["lan"]));
        Assert.Equal("", _zone.AskInShop("app", RecordType.Mx, ["lan"]));
        Assert.Equal("Foreign", _zone.AskInShop("app.lan", RecordType.Mx, ["lan"]));
        Assert.Equal("Foreign", _zone.AskInShop("app", RecordType.Ns, ["lan"]));
        Assert.Equal("Foreign", _zone.AskInShop("app.lan", RecordType.Soa, ["lan"]));
        Assert.Equal("Foreign", _zone.AskInShop("example.com", RecordType.Axfr, ["lan"]));
    }

    [Fact]
    public void Internal_network_sees_only_its_local_containers_and_is_hidden_from_others()
    {
        const string Vault = "vault.closed.ipvland.internal";
        var closed = _zone.AddNetwork("closed", "10.9.0.0/24", isInternal: true);
        _zone.Add("db", "10.7.0.2");
        _zone.Add("vault", "10.9.0.2", e => e with { Network = closed, Host = HostA });
        _zone.Add("vault", "10.9.0.130", e => e with { Network = closed });
        var inside = DnsScope.ForContainer([closed]);
        Assert.Equal(["A 10.9.0.2"], _zone.Ask(Vault, scope: inside).Answers);
        Assert.Empty(_zone.Ask(Db, scope: inside).Answers);
        Assert.Empty(_zone.Ask(Vault).Answers);
        Assert.Empty(_zone.Ask(Vault, scope: DnsScope.ForContainer([_zone.Shop])).Answers);
        Assert.Empty(_zone.Ask("2.0.9.10.in-addr.arpa", RecordType.Ptr).Answers);
    }

    [Fact]
    public void Address_resolves_to_the_container_name_or_else_the_endpoint_name()
    {
        _zone.Add("one", "10.7.1.2 fd00:7::2", e => e with { Names = new() { Container = "Db" } });
        _zone.Add("two", "10.7.1.3", e => e with { Names = new() { Container = new string('x', 64) } });
        var v6 = "2.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.7.0.0.0.0.0.D.f.ip6.arpa";
        Assert.Equal([$"PTR {Db}."], _zone.Ask("2.1.7.10.in-addr.arpa", RecordType.Ptr).Answers);
        Assert.Equal([$"PTR {Db}."], _zone.Ask(v6, RecordType.Ptr, DnsScope.ForContainer([_zone.Shop])).Answers);
        Assert.Equal(["PTR two.shop.ipvland.internal."], _zone.Ask("3.1.7.10.in-addr.arpa", RecordType.Ptr).Answers);
    }

    [Theory]
    [InlineData("9.3.7.10.in-addr.arpa", "NameError", "3.7.10.in-addr.arpa.")]
    [InlineData("3.7.10.in-addr.arpa", "NoError", "3.7.10.in-addr.arpa.")]
    [InlineData("0.8.10.in-addr.arpa", "NoError", "0.8.10.in-addr.arpa.")]
    [InlineData("0.0.0.0.0.0.0.0.0.7.0.0.0.0.0.d.f.ip6.arpa", "NoError", "0.0.0.0.0.0.0.0.7.0.0.0.0.0.d.f.ip6.arpa.")]
    [InlineData("9.4.7.10.in-addr.arpa", "Refused", null)]
    [InlineData("7.10.in-addr.arpa", "Refused", null)]
    [InlineData("09.3.7.10.in-addr.arpa", "Refused", null)]
    [InlineData("256.3.7.10.in-addr.arpa", "Refused", null)]
    [InlineData("1.9.3.7.10.in-addr.arpa", "Refused", null)]
    public void Host_listener_is_authoritative_for_the_reverse_zones_of_subnets(string name, string code, string? zone)
    {
        _zone.AddNetwork("small", "10.8.0.64/26");
        var reply = _zone.Ask(name, RecordType.Ptr);
        Assert.Equal((code, zone), (reply.Code.ToString(), reply.Zone));
    }

    [Fact]
    public void Apex_has_SOA_NS_and_the_listeners_address_and_refuses_transfers()
    {
        Assert.Equal(["SOA ipvland.internal."], _zone.Ask(DnsZone.Origin, RecordType.Soa).Answers);
        Assert.Equal(["NS ipvland.internal."], _zone.Ask(DnsZone.Origin, RecordType.Ns).Answers);
        Assert.Equal(["A 192.0.2.1"], _zone.Ask(DnsZone.Origin).Answers);
        Assert.Equal(ResponseCode.Refused, _zone.Ask(DnsZone.Origin, RecordType.Axfr).Code);
    }

    [Theory]
    [InlineData(Db)]
    [InlineData("db")]
    [InlineData("nothing.shop.ipvland.internal")]
    [InlineData("example.com")]
    public void Address_query_allocates_nothing(string name)
    {
        _zone.Add("db", "10.7.0.2");
        var (zone, scope) = (new DnsZone(_zone.Models), DnsScope.ForContainer([_zone.Shop]));
        var (query, response) = (DnsMessages.Query(name), new byte[DnsResponseWriter.MaxUdpSize]);
        zone.Respond(query, response, scope, isTcp: false, searchDomains: null);
        var before = GC.GetAllocatedBytesForCurrentThread();
        zone.Respond(query, response, scope, isTcp: false, searchDomains: null);
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }
}
