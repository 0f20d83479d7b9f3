using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Nat;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Endpoints;

public sealed class JoinClaimTests
{
    [Theory]
    [InlineData(1, "", 2, "", false)]
    [InlineData(1, "", 1, "", true)]
    [InlineData(0, "", 0, "", false)] // Docker's namespaces
    [InlineData(1, "80:80", 2, "", false)]
    [InlineData(1, "80:80", 2, "81:80", false)]
    [InlineData(1, "80:80", 2, "80:80/udp", false)]
    [InlineData(1, "80:80", 2, "127.0.0.1:80:81", true)]
    public void Join_follows_only_one_with_the_same_container_or_host_port(
        int inode,
        string port,
        int otherInode,
        string otherPort,
        bool follows
    )
    {
        var (a, b) = (Claim("a", inode, port), Claim("b", otherInode, otherPort));
        Assert.Equal((follows, follows), (a.MustFollow(b), b.MustFollow(a)));
    }

    [Theory]
    [InlineData("8080-8090:80/tcp", false, true)]
    [InlineData("8080:80/tcp", false, false)]
    [InlineData("8080:80/tcp", true, true)]
    public void Mappings_are_ordered_with_all_ports_if_they_offer_a_choice_or_take_effect_immediately(
        string mapping,
        bool isJoined,
        bool isOrdered
    )
    {
        var docker = new JoinClaim(Network('1'), "d", isJoined ? new("/d", 0, "boot") : null).WithMappings([mapping]);
        var other = Claim("a", 1, "53:53/udp");
        Assert.Equal((isOrdered, isOrdered), (docker.MustFollow(other), other.MustFollow(docker)));
        Assert.False(Claim("plain", 2).MustFollow(docker));
    }

    [Fact]
    public void Port_of_an_abandoned_join_is_refused_except_for_a_retry_or_the_same_container()
    {
        var abandoned = Claim("a", 1, "80:80") with { IsAbandoned = true };
        var second = Claim("b", 2, "80:80");

        Assert.Equal(
            "cannot publish port 80:80/tcp: endpoint a is still joining with 80:80/tcp. Use another host port, or "
                + "retry when that join has ended.",
            Assert.IsType<TemporaryRefusal>(second.FindPortConflict([abandoned], [])).Text
        );
        Assert.NotNull(Claim("b", 1, "80:81").FindPortConflict([abandoned], []));
        Assert.Null(Claim("b", 1, "80:80").FindPortConflict([abandoned], []));
        Assert.Null(Claim("a", 2, "80:81").FindPortConflict([abandoned], []));
    }

    [Fact]
    public void Port_is_not_refused_for_a_waiting_join_or_a_Docker_endpoint_without_a_namespace()
    {
        var waiting = Claim("a", 1, "80:80");
        var created = waiting with { Sandbox = null, IsAbandoned = true };
        Assert.Null(Claim("b", 2, "80:80").FindPortConflict([waiting, created], []));
    }

    [Theory]
    [InlineData('1', "a", false)]
    [InlineData('1', "b", true)]
    [InlineData('2', "a", true)]
    public void Port_and_MAC_address_conflict_only_with_another_endpoint(char network, string name, bool conflicts)
    {
        var held = Claim("a", 1, "80:80") with { Mac = "02:00:5e:00:53:02" };
        var endpoint = EndpointDecider.Initial with
        {
            Network = held.Network,
            Name = held.Name,
            Stage = EndpointStage.Joined,
            Sandbox = held.Sandbox,
            Spec = new() { Published = held.Ports },
        };
        var claim = Claim(name, 2, "80:80") with { Network = Network(network), Mac = held.Mac };

        Assert.Equal(conflicts, claim.FindPortConflict([], [endpoint]) is not null);
        Assert.Equal(conflicts, claim.HasMacConflict([held]));
        Assert.False((claim with { Mac = null }).HasMacConflict([held with { Mac = null }]));
    }

    private static JoinClaim Claim(string name, int inode, string port = "") =>
        new(Network('1'), name, new($"/run/netns/{inode}", (ulong)inode, "boot"))
        {
            Ports = PortRules.Read(port.Length > 0 ? [port] : [], []),
        };
}
