using Akka.Actor;
using Google.Protobuf;
using IpvlanActors.Client.Messages;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests the client API of a single host.</summary>
public sealed class ClientApiActorTests : IAsyncLifetime
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20);
    private readonly TestHost _host = new();
    private TestNode _node = null!;
    private IRegistryHistory? _history;
    private IActorRef _clientApi = ActorRefs.Nobody;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("db", "10.9.0.0/24", ("parent", "eth0"));
        await _node.Join("db", _host.Container("d1"));
        _history = RegistryJournal.InFile.OpenHistory(_host.Journal);
        var events = new RegistryEventReader(_node.Context, _history, ActorRefs.Nobody, _node.System.Log);
        _clientApi = _node.System.ActorOf(Props.Create<ClientApiActor>(_node.Context, _node.Commands, events), "door");
    }

    public async Task DisposeAsync()
    {
        _history?.Dispose();
        await _host.DisposeAsync();
    }

    [Fact]
    public async Task Arbitrary_bytes_get_a_reply_and_refused_requests_change_nothing()
    {
        var serializer = new ClientSerializer((ExtendedActorSystem)_node.System);
        var refused = 0;
        foreach (var bytes in CorruptedRequests().Concat(RandomPayloads()))
        {
            var message = serializer.FromBinary(bytes, ClientSerializer.RequestManifest);
            if (message is Wire.Request { AskCase: Wire.Request.AskOneofCase.Follow } follow)
                follow.Follow.WaitMs = 0;
            var before = (_node.View.Events, _host.Kernel.ToString());
            var reply = Assert.IsType<Wire.Reply>(await _clientApi.Ask<object>(message, ReplyTimeout));
            Assert.NotEqual(Wire.Reply.AnswerOneofCase.None, reply.AnswerCase);
            if (reply.AnswerCase != Wire.Reply.AnswerOneofCase.Refused)
                continue;
            refused++;
            Assert.NotEmpty(reply.Refused.Reasons);
            Assert.DoesNotContain(reply.Refused.Reasons, r => r.Code.Length == 0 || r.Text.Length == 0);
            Assert.DoesNotContain(reply.Refused.Reasons, r => r.Code == "internal-error");
            Assert.Equal(before, (_node.View.Events, _host.Kernel.ToString()));
        }

        Assert.True(refused > 300, $"expected more than 300 refused requests, but got {refused}");
    }

    [Fact]
    public async Task Status_with_many_problems_fits_the_message_size_limit()
    {
        var all = new Wire.Reply
        {
            Cluster = new()
            {
                Self = ClientReplies.ToProto(
                    new IpvlanActors.Domain.Listings.NodeState(
                        "h1",
                        _node.Context.Host.ToString(),
                        1,
                        "degraded",
                        [.. Enumerable.Repeat(new string('x', 3000), 100)]
                    )
                ),
            },
        };
        Assert.InRange(all.CalculateSize(), 20_000, ClientProtocol.MaxBytes);
        var reply = Assert.IsType<Wire.Reply>(
            await _clientApi.Ask<object>(new Wire.Request { Cluster = new() }, ReplyTimeout)
        );
        Assert.Equal("h1", reply.Cluster.Self.Name);
    }

    [Theory]
    [InlineData("auto", false)]
    [InlineData("true", true)]
    [InlineData("false", false)]
    public void Client_API_without_certificates_is_disabled_unless_explicitly_enabled(string setting, bool expected) =>
        Assert.Equal(
            expected,
            DaemonSettings
                .Read(
                    HoconFiles.Load(null, new Dictionary<string, string> { ["IPVLAND_CLIENT_ENABLED"] = setting }),
                    null,
                    null
                )
                .ServesClients
        );

    [Fact]
    public void Invalid_client_enabled_value_is_rejected() =>
        Assert.Contains(
            "client.enabled = perhaps",
            Assert
                .Throws<ConfigException>(() =>
                    DaemonSettings.Read(
                        HoconFiles.Load(
                            null,
                            new Dictionary<string, string> { ["IPVLAND_CLIENT_ENABLED"] = "perhaps" }
                        ),
                        null,
                        null
                    )
                )
                .Message,
            StringComparison.Ordinal
        );

    private static IEnumerable<byte[]> CorruptedRequests()
    {
        foreach (var bytes in WireSamples.All.OfType<Wire.Request>().Select(r => r.ToByteArray()))
        {
            for (var bit = 0; bit < bytes.Length * 8; bit += 5)
            {
                var altered = (byte[])bytes.Clone();
                altered[bit / 8] ^= (byte)(1 << (bit % 8));
                yield return altered;
            }

            for (var length = 0; length < bytes.Length; length += 3)
                yield return bytes[..length];
        }
    }

    private static IEnumerable<byte[]> RandomPayloads()
    {
        var random = new Random(7);
        for (var i = 0; i < 300; i++)
        {
            var bytes = new byte[random.Next(100)];
            random.NextBytes(bytes);
            yield return bytes;
        }
    }
}
