using System.Net;
using System.Net.Sockets;
using Akka.Event;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Tests.Unit.Runtime;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static IpvlanActors.Tests.Unit.Dns.DnsMessages;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Dns;

/// <summary>Tests the host's listener with real sockets on the loopback interface.</summary>
[Trait("run", "ci")]
public sealed class DnsListenerTests : IDisposable
{
    private const string Db = "db.shop.ipvland.internal";

    private readonly TestZone _zone = new();
    private readonly CancellationTokenSource _stop = new(TimeSpan.FromSeconds(60));
    private readonly IPEndPoint _address = new(IPAddress.Loopback, FreePort.Next());

    public DnsListenerTests() => _zone.Add("db", "10.7.0.2");

    [Fact]
    public async Task Each_UDP_query_in_a_burst_gets_its_own_response_and_junk_gets_none()
    {
        const int Count = 80;
        using var server = new DnsServer(_zone.Models, rateLimit: 0, _ => { });
        using var listeners = Listen(server);
        using var client = new UdpClient();
        client.Connect(_address);
        for (var id = 0; id < Count; id++)
        {
            await client.SendAsync(new byte[3], _stop.Token);
            await client.SendAsync(Query(Db, id: id), _stop.Token);
        }

        for (var id = 0; id < Count; id++)
        {
            var reply = Decode((await client.ReceiveAsync(_stop.Token)).Buffer);
            Assert.Equal((id, "A 10.7.0.2"), (reply.Id, Assert.Single(reply.Answers)));
        }
    }

    [Fact]
    public async Task TCP_connection_serves_pipelined_queries_and_closes_at_an_oversized_one()
    {
        using var server = new DnsServer(_zone.Models, rateLimit: 0, _ => { });
        using var listeners = Listen(server);
        using var client = await Connect();
        byte[] queries = [.. Frame(Query(Db, id: 1)), .. Frame(Query(Db, id: 2)), .. Word(5000)];
        await client.GetStream().WriteAsync(queries, _stop.Token);
        Assert.Equal(1, (await ReadReply(client))?.Id);
        Assert.Equal(2, (await ReadReply(client))?.Id);
        Assert.Null(await ReadReply(client));
    }

    [Fact]
    public async Task TCP_connection_closes_when_its_client_exceeds_the_rate_limit()
    {
        const int Count = 20;
        using var server = new DnsServer(_zone.Models, rateLimit: 1, _ => { });
        using var listeners = Listen(server);
        using var client = await Connect();
        var answered = 0;
        do await client.GetStream().WriteAsync(Frame(Query(Db)), _stop.Token);
        while (await ReadReply(client) is not null && ++answered < Count);
        Assert.InRange(answered, 1, Count - 1);
    }

    [Fact]
    public async Task Port_in_use_is_reported_until_a_retry_succeeds()
    {
        var reported = _zone.Models.Reported;
        using var occupant = new UdpClient(_address);
        await using var jobs = new JobRunner(reported, NoLogger.Instance, TimeProvider.System);
        jobs.Start(new DnsService(_zone.Models, new([I("127.0.0.1")], _address.Port, 0), NoLogger.Instance).Job);
        await Eventually.True(() => reported.All.Any(), "the failure is reported");
        Assert.Contains($"127.0.0.1 port {_address.Port}", Assert.Single(reported.All).Text, StringComparison.Ordinal);
        occupant.Close();
        await Eventually.True(() => !reported.All.Any(), "the listener opens");

        using var client = await Connect();
        await client.GetStream().WriteAsync(Frame(Query(Db)), _stop.Token);
        Assert.Equal(["A 10.7.0.2"], (await ReadReply(client))!.Answers);
    }

    [Fact]
    public void Rate_limit_allows_a_burst_of_one_second_and_then_the_rate_for_each_client()
    {
        var clock = new FakeTimeProvider();
        var limiter = new QueryRateLimiter(100, 4096, clock);
        Assert.Equal(100, CountAdmitted("fd00::1"));
        Assert.Equal(0, CountAdmitted("fd00::2"));
        Assert.True(CountAdmitted("10.0.0.1") + CountAdmitted("10.0.0.2") >= 100); // one may share the bucket
        clock.Advance(TimeSpan.FromMilliseconds(250));
        Assert.Equal(25, CountAdmitted("fd00::1"));

        int CountAdmitted(string client) => Enumerable.Range(0, 1000).Count(_ => limiter.TryAcquire(I(client)));
    }

    public void Dispose() => _stop.Dispose();

    private static byte[] Frame(byte[] message) => [.. Word(message.Length), .. message];

    private HostListeners Listen(DnsServer server)
    {
        var listeners = new HostListeners(server, new([I("127.0.0.1")], _address.Port, 0));
        Assert.Empty(listeners.Open());
        return listeners;
    }

    private async Task<TcpClient> Connect()
    {
        var client = new TcpClient();
        await client.ConnectAsync(_address, _stop.Token);
        return client;
    }

    /// <summary>Returns the next response, or null if the server has closed the connection.</summary>
    private async Task<DnsReply?> ReadReply(TcpClient client)
    {
        var prefix = new byte[2];
        if (await client.GetStream().ReadAtLeastAsync(prefix, 2, throwOnEndOfStream: false, _stop.Token) == 0)
            return null;
        var message = new byte[(prefix[0] << 8) | prefix[1]];
        await client.GetStream().ReadExactlyAsync(message, _stop.Token);
        return Decode(message);
    }
}
