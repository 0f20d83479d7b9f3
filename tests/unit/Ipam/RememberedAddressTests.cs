using Google.Protobuf;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Journal.Mapping;
using IpvlanActors.Tests.Unit.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

/// <summary>Tests that a container gets its previous addresses back.</summary>
public class RememberedAddressTests
{
    private HostNetworkScene _scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64")).WithFirstBlocks();

    [Theory]
    [InlineData(1)]
    [InlineData(3600)]
    public void Containers_get_their_own_addresses_in_any_start_order_and_a_new_one_gets_neither(int downtime)
    {
        var (web, db) = (Start('1', "web"), Start('2', "db"));
        Stop('1', "web");
        Stop('2', "db");
        _scene.Now += downtime;
        Assert.Equal("10.1.0.4 2001:db8::4", Start('3', "new"));
        Assert.Equal(db, Start('4', "db"));
        Assert.Equal(web, Start('5', "web"));
    }

    [Fact]
    public void Container_gets_another_address_if_its_previous_one_is_in_use_lent_or_excluded()
    {
        foreach (var endpoint in "123")
        {
            Start(endpoint, $"c{endpoint}");
            Stop(endpoint, $"c{endpoint}");
        }

        _scene.Allocate('4', "10.1.0.2");
        _scene.Execute(new LendOutAddress(At(), I("10.1.0.3"), Host('b'), 9, []));
        _scene.ExcludedAddresses = [I("10.1.0.4")];
        Assert.Equal("10.1.0.5 2001:db8::2", Start('5', "c1"));
        Assert.Equal("10.1.0.6 2001:db8::3", Start('6', "c2"));
        Assert.Equal("10.1.0.7 2001:db8::4", Start('7', "c3"));
    }

    [Fact]
    public void Full_block_reuses_the_address_of_the_longest_stopped_container_instead_of_claiming_a_block()
    {
        _scene = new HostNetworkScene(Spec("10.1.0.0/24", "block_size=30")).WithBlocks("10.1.0.0/30");
        Start('1', "web");
        var db = Start('2', "db");
        Stop('2', "db");
        Stop('1', "web");
        _scene.Now += 60;
        Assert.Null(_scene.FindBlockToClaim('3'));
        Assert.Equal(db, Start('3', "new"));
        Assert.Empty(_scene.State.Remembered.GetAddresses("docker/db"));
    }

    [Fact]
    public void Snapshot_preserves_remembered_addresses()
    {
        Start('1', "web");
        Start('2', "db");
        Stop('1', "web");
        var bytes = _scene.State.ToProto().ToByteArray();
        var restored = IpvlanActors.Journal.Schema.HostNetwork.Parser.ParseFrom(bytes).ToDomain();
        Assert.Equal(4, restored.Remembered.NewestFirst.Count());
        Assert.Equal(_scene.State.Remembered.NewestFirst, restored.Remembered.NewestFirst);
    }

    [Fact]
    public void Oldest_entry_is_dropped_at_capacity()
    {
        var remembered = Enumerable
            .Range(0, RememberedAddresses.Capacity + 1)
            .Select(n => new RememberedAddress(I("10.0.0.0").Offset((ulong)n), $"c{n}", Endpoint(n + 1), At(n).At))
            .Aggregate(RememberedAddresses.Empty, (all, entry) => all.With(entry));
        Assert.Equal(RememberedAddresses.Capacity, remembered.NewestFirst.Count());
        Assert.Empty(remembered.GetAddresses("c0"));
        Assert.Equal(I("10.0.0.1"), Assert.Single(remembered.GetAddresses("c1")));
    }

    private string Start(char endpoint, string container)
    {
        _scene.Execute(_scene.CreateRequest(endpoint) with { Identity = "docker/" + container });
        return string.Join(' ', _scene.State.GetAddresses(Endpoint(endpoint)).Select(a => a.Address));
    }

    private void Stop(char endpoint, string container) =>
        _scene.Execute(new ReleaseAddresses(At(++_scene.Now), Endpoint(endpoint)) { Identity = "docker/" + container });
}
