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
public sealed class SocketTransportTests
{
    private const string DotNetty = "transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport,Akka.Remote\"";
    private const string Passive = "use-passive-connections = on";
    private static readonly TestAuthority Ca = new("CA");

    [Theory]
    [InlineData("127.0.0.1", false)]
    [InlineData("::1", true)]
    [InlineData("localhost", true)]
    public async Task Hosts_exchange_small_and_large_messages(string host, bool tls)
    {
        await using var one = new RemoteSystem(tls ? Ca.Host("h1").ForRemoting() : null, $"hostname = \"{host}\"");
        await using var two = new RemoteSystem(tls ? Ca.Host("h2").ForRemoting() : null, $"hostname = \"{host}\"");
        string[] texts = ["a", new('b', 2_000_000), "c"];

        Assert.Equal(texts, await Task.WhenAll(texts.Select(text => one.Ask(two, text))));
        Assert.Equal(tls ? "h1" : null, two.Peers.FindHost(one.Address)?.Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task DotNetty_client_with_an_unreachable_address_gets_replies(bool tls)
    {
        await using var host = new RemoteSystem(tls ? Ca.Host().ForRemoting() : null);
        await using var client = new RemoteSystem(
            tls ? Ca.Host().Mesh.ForRemoting() : null,
            $"{DotNetty}, public-port = {FreePort.Next()}",
            "service",
            Passive
        );

        Assert.Equal("ping", await client.Ask(host));
        host.Peers.Find(client.Address)!.Inbound!.Abort();
        await client.Reach(host);

        await client.DisposeAsync();
        await Eventually.True(() => host.Peers.Find(client.Address) is null, "the host forgets the client");
    }

    [Fact]
    public async Task Malformed_and_stalled_peers_do_not_affect_others()
    {
        await using var host = new RemoteSystem(tcp: "maximum-handshakes = 8");
        var handshake = RemoteSystem.EncodeHandshake(host.Address.WithSystem("service"));
        await AssertClosed([1, 16, 0, 0], "4097 bytes, but the limit is 4096");
        await AssertClosed([2, 0, 0, 0, 255, 255], "not a valid Akka.Remote frame");
        await AssertClosed([0, 0, 0, 0], "not a valid Akka.Remote frame");
        await AssertClosed([.. handshake, 255, 255, 255, 255], "the limit is 2097152");

        var stalled = new List<Stream>();
        for (var i = 0; i < 20; i++)
            stalled.Add(await Send(host, handshake[..i]));
        await Task.WhenAll(stalled.Take(12).Select(RemoteSystem.WaitForClose));
        await using var other = new RemoteSystem();
        Assert.Equal("ping", await other.Ask(host));
        stalled.ForEach(s => s.Dispose());

        async Task AssertClosed(byte[] bytes, string reason)
        {
            var logged = host.WaitForLog(reason);
            await using var stream = await Send(host, bytes);
            await RemoteSystem.WaitForClose(stream);
            await logged;
        }
    }

    [Fact]
    public async Task Silent_peer_and_incomplete_TLS_handshake_time_out()
    {
        await using var host = new RemoteSystem(Ca.Host().ForRemoting(), "connection-timeout = 200 ms");
        await using var silent = await Send(host, []);
        await using var incomplete = await Send(host, [22, 3, 1]);
        await RemoteSystem.WaitForClose(silent);
        await RemoteSystem.WaitForClose(incomplete);
    }

    [Fact]
    public async Task Peer_that_stops_reading_is_disconnected_when_the_queue_is_full()
    {
        await using var host = new RemoteSystem(tcp: "maximum-queue-size = 2 MiB");
        var address = host.Address.WithPort(FreePort.Next());
        await using var stream = await AcceptFrom(host, address);

        var logged = host.WaitForLog("reads too slowly");
        var text = new string('x', 1_000_000);
        for (var i = 0; i < 40; i++)
            host.EchoAt(address).Tell(text);
        await logged;
        await RemoteSystem.WaitForClose(stream);
    }

    [Fact]
    public async Task Half_open_connections_are_replaced_when_the_peer_restarts()
    {
        await using var host = new RemoteSystem();
        var address = host.Address.WithPort(FreePort.Next());
        await using var outbound = await AcceptFrom(host, address);
        await using var inbound = await Send(host, RemoteSystem.EncodeHandshake(address));
        Assert.NotNull(await new FrameReader(inbound).Read(4096, default));

        await using var restarted = new RemoteSystem(tcp: $"port = {address.Port}");
        await restarted.Reach(host);
        await RemoteSystem.WaitForClose(outbound);
        await RemoteSystem.WaitForClose(inbound);
    }

    [Fact]
    public async Task Inbound_connection_ends_the_backoff()
    {
        await using var host = new RemoteSystem();
        var address = host.Address.WithPort(FreePort.Next());
        for (var i = 0; i < 20; i++)
            host.Peers.GetOrAdd(address).Backoff.RecordFailure(TimeSpan.FromHours(1));
        var queued = host.EchoAt(address).Ask<string>("queued", RemoteSystem.Timeout);

        await using var peer = new RemoteSystem(tcp: $"port = {address.Port}");
        Assert.False(queued.IsCompleted);
        Assert.Equal("ping", await peer.Ask(host));
        Assert.Equal("queued", await queued);
    }

    /// <summary>A failed attempt resets the sequence numbers of system messages on one side only.</summary>
    [Fact]
    public async Task Watching_host_reconnects_after_a_one_sided_failure()
    {
        var isRevoked = false;
        await using var one = new RemoteSystem(
            Ca.Host().ForRemoting(),
            access: new() { IsRevoked = _ => Volatile.Read(ref isRevoked) }
        );
        await using var two = new RemoteSystem(Ca.IssueForRole(CertificateRole.Host, "h2").ForRemoting());
        _ = (await one.EchoAt(two.Address).ResolveOne(RemoteSystem.Timeout)).WatchAsync();
        await one.Reach(two);

        Volatile.Write(ref isRevoked, true);
        await Eventually.True(
            () =>
            {
                one.EchoAt(two.Address).Tell("ping");
                return one.Peers.RejectionCount > 1;
            },
            "reconnecting fails"
        );
        var endpoint = $"127.0.0.1:{two.Address.Port}";
        Assert.Contains("h2 was revoked", one.Peers.GetRejectionReason(endpoint), StringComparison.Ordinal);

        Volatile.Write(ref isRevoked, false);
        await one.Reach(two);

        Assert.Null(one.Peers.GetRejectionReason(endpoint));
    }

    private static async Task<Stream> Send(RemoteSystem host, byte[] bytes)
    {
        var stream = await Tcp.Connect(host.Address, default);
        await stream.WriteAsync(bytes);
        return stream;
    }

    /// <summary>Makes the host connect to the address, and reads its handshake and first message.</summary>
    private static async Task<Stream> AcceptFrom(RemoteSystem host, Address address)
    {
        using var timeout = new CancellationTokenSource(RemoteSystem.Timeout);
        using var listener = new TcpListener(IPAddress.Loopback, address.Port!.Value);
        listener.Start();
        host.EchoAt(address).Tell("ping");
        var stream = Tcp.OpenStream(await listener.AcceptSocketAsync(timeout.Token));
        var reader = new FrameReader(stream);
        Assert.NotNull(await reader.Read(4096, timeout.Token));
        await stream.WriteAsync(RemoteSystem.EncodeHandshake(address), timeout.Token);
        Assert.NotNull(await reader.Read(4096, timeout.Token));
        return stream;
    }
}
