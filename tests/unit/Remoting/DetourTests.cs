using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;
using IpvlanActors.Tests.Unit.Clustering;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Remoting;

[Trait("run", "ci")]
public sealed class DetourTests
{
    private static readonly TestAuthority Ca = new("CA");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Forwarded_connection_carries_messages_under_the_callers_identity(bool tls)
    {
        await using var caller = new RemoteSystem(tls ? Ca.Host("h1").ForRemoting() : null);
        await using var via = new RemoteSystem(tls ? Ca.Host("h2").ForRemoting() : null);
        await using var target = new RemoteSystem(tls ? Ca.Host("h3").ForRemoting() : null);
        await via.Ask(target);
        var peer = caller.Peers.GetOrAdd(target.Address);

        peer.Reroute(via.Address);

        var large = new string('a', 1_000_000);
        Assert.Equal(large, await caller.Ask(target, large));
        Assert.Equal(via.Address.Port, ((IPEndPoint)peer.OutboundSocket!.Socket.RemoteEndPoint!).Port);
        Assert.Equal(tls ? "h1" : null, target.Peers.FindHost(caller.Address)?.Name);
        Assert.False(caller.Peers.IsAcknowledging(target.Address));
        Assert.False(peer.HasAcknowledged(TimeSpan.FromHours(1)));

        peer.Reroute(null);

        await caller.Reach(target);
        Assert.True(peer.HasAcknowledged(TimeSpan.FromHours(1)));
    }

    [Fact]
    public async Task Handshake_that_a_new_route_ends_is_logged_as_replaced()
    {
        await using var caller = new RemoteSystem(Ca.Host("h1").ForRemoting());
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var address = caller.Address.WithPort(((IPEndPoint)silent.LocalEndpoint).Port);
        var peer = caller.Peers.GetOrAdd(address);
        caller.EchoAt(address).Tell("ping");
        await Eventually.True(() => peer.IsInHandshake, "the handshake has begun");
        var logged = caller.WaitForLog($"{address.Port}: replaced by a new attempt");

        peer.Reroute(null);

        await logged;
    }

    [Fact]
    public async Task Host_forwards_only_to_hosts_that_it_is_connected_to()
    {
        await using var via = new RemoteSystem();
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();

        await Assert.ThrowsAsync<IOException>(() =>
            Extend(via, via, via.Address.WithPort(((IPEndPoint)other.LocalEndpoint).Port))
        );

        Assert.False(other.Pending());
    }

    [Fact]
    public async Task Client_certificate_gets_no_detour()
    {
        await using var via = new RemoteSystem(Ca.Host("h2").ForRemoting());
        await using var target = new RemoteSystem(Ca.Host("h3").ForRemoting());
        await using var client = new RemoteSystem(
            Ca.IssueForRole(CertificateRole.Admin, "service").ForRemoting(),
            name: "service"
        );
        await via.Ask(target);

        await Assert.ThrowsAsync<IOException>(() => Extend(client, via, target.Address));
        await (await Extend(target, via, target.Address)).DisposeAsync();
    }

    [Fact]
    public async Task Probe_needs_more_than_an_open_port()
    {
        await using var caller = new RemoteSystem();
        await using var peer = new RemoteSystem();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();

        await using (var stream = await Tcp.Connect(peer.Address, CancellationToken.None))
            await caller.Peers.Detours.Exchange(stream, peer.Address, CancellationToken.None);
        await Assert.ThrowsAsync<IOException>(() =>
            caller.Peers.Detours.Probe(peer.Address.WithPort(((IPEndPoint)silent.LocalEndpoint).Port))
        );
    }

    [Fact]
    public async Task Peer_is_stalled_from_a_failed_attempt_until_a_connection_opens()
    {
        await using var caller = new RemoteSystem();
        var address = caller.Address.WithPort(FreePort.Next());

        caller.EchoAt(address).Tell("ping");

        await Eventually.True(() => caller.Peers.Find(address)?.IsStalled == true, "the attempt counts as a stall");
        await using var late = new RemoteSystem(tcp: $"port = {address.Port}");
        await caller.Reach(late);
        Assert.False(caller.Peers.Find(address)!.IsStalled);
    }

    private static async Task<Stream> Extend(RemoteSystem caller, RemoteSystem via, Address target)
    {
        var stream = await Tcp.Connect(via.Address, CancellationToken.None);
        return await caller.Peers.Detours.Extend(stream, via.Address, target, CancellationToken.None);
    }
}
