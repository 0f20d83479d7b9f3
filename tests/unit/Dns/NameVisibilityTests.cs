using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Policy;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dns;

/// <summary>Tests whether the container web in the network front resolves db in the network back.</summary>
public sealed class NameVisibilityTests
{
    private const string Nat = "nat=on";
    private const string Routed = "ipvlan_mode=l3";
    private const string Closed = "nat=on policy=closed";

    private readonly TestZone _zone = new();

    [Theory]
    [InlineData(Nat, Nat, "", false)]
    [InlineData(Nat, Routed, "", false)]
    [InlineData(Routed, Nat, "", false)]
    [InlineData(Routed, Routed, "", true)]
    [InlineData(Nat, "ipvlan_mode=l2", "", true)]
    [InlineData(Nat, "nat=on nat_allow=front", "", true)]
    [InlineData(Nat, "nat=on nat_allow=10.8.0.2", "", true)]
    [InlineData(Nat, "nat=on nat_allow=10.8.0.3", "", false)]
    [InlineData("nat=on nat_allow=back", Nat, "", false)]
    [InlineData("nat=on nat_allow=back", Routed, "", true)]
    [InlineData(Nat, Closed, "", false)]
    [InlineData(Nat, Closed, "front/web back/db 80/tcp", true)]
    [InlineData(Nat, Closed, "front/web back/cache 80/tcp", false)]
    [InlineData(Nat, Closed, "back front 80/tcp", false)]
    [InlineData(Closed, Nat, "front back 80/tcp", false)]
    [InlineData(Closed, Routed, "front back 80/tcp", true)]
    public void Name_in_another_network_resolves_only_if_the_path_is_open(
        string front,
        string back,
        string rule,
        bool isVisible
    )
    {
        var scope = Join(AddNetwork("front", 8, front), "10.8.0.2");
        AddDatabase(AddNetwork("back", 9, back));
        _zone.Models.Writers.Catalogue.Update(c => c with { Policy = RuleSet.Create(1, 1, rule == "" ? [] : [rule]) });

        AssertVisible(isVisible, scope);
        AssertVisible(true, TestZone.OnHost);
    }

    [Fact]
    public void Container_resolves_the_full_names_of_its_network_without_dns()
    {
        var back = AddNetwork("back", 9, "nat=on dns=off");
        var scope = Join(AddNetwork("front", 8, Nat), "10.8.0.2");
        AddDatabase(back);
        Join(back, "10.9.0.4", "/run/netns/other");
        AssertVisible(false, scope);

        Join(back, "10.9.0.3");

        AssertVisible(true, scope);
    }

    [Fact]
    public void Internal_NAT_network_resolves_its_members_on_all_hosts_and_is_hidden_from_others()
    {
        var back = _zone.AddNetwork("back", "10.9.0.0/24", isInternal: true, "parent=eth0 nat=on");
        var member = Join(back, "10.9.0.3");
        AddDatabase(back);
        _zone.Add("printer", "10.7.0.2");

        AssertVisible(true, member);
        Assert.Empty(_zone.Ask("printer.shop.ipvland.internal", scope: member).Answers);
        AssertVisible(false, Join(_zone.Shop, "10.7.0.3", "/run/netns/other"));
        AssertVisible(false, TestZone.OnHost);
    }

    private NetworkId AddNetwork(string name, int number, string options) =>
        _zone.AddNetwork(name, $"10.{number}.0.0/24", options: $"parent=eth{number} {options}");

    private void AddDatabase(NetworkId network) => _zone.Add("db", "10.9.0.2", e => e with { Network = network, Names =
                    new() { Aliases = ["pg"] } });

    private DnsScope Join(NetworkId network, string address, string path = "/run/netns/web")
    {
        var endpoint = EndpointDecider.Initial with
        {
            Endpoint = EndpointId.From(Guid.NewGuid()),
            Network = network,
            Name = "web",
            Addresses = [new(I(address), 24)],
            Sandbox = new(path, 0, ""),
            Stage = EndpointStage.Joined,
        };
        _zone.View.Update(view => view with { Endpoints = view.Endpoints.SetItem(endpoint.Endpoint, endpoint) });
        return DnsScope.ForContainer([network]) with { Endpoints = [endpoint.Endpoint] };
    }

    private void AssertVisible(bool isVisible, DnsScope scope)
    {
        foreach (var name in (string[])["db.back.ipvland.internal", "pg.back.ipvland.internal"])
        {
            Assert.All([RecordType.A, RecordType.Aaaa, RecordType.Mx, RecordType.Any], type =>
                Assert.Equal(
                    isVisible ? ResponseCode.NoError : ResponseCode.NameError,
                    _zone.Ask(name, type, scope).Code
                )
            );
        }

        Assert.Equal(isVisible ? 1 : 0, _zone.Ask("2.0.9.10.in-addr.arpa", RecordType.Ptr, scope).Answers.Length);
    }
}
