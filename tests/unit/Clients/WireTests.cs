using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using CsCheck;
using Google.Protobuf;
using IpvlanActors.Client;
using IpvlanActors.Client.Messages;
using IpvlanActors.Journal;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Tests.Unit.Clients;

/// <summary>Tests wire compatibility between clients and nodes of different versions.</summary>
public sealed class WireTests() : ActorTestBase(Quiet.WithFallback(IpvlanClient.Config))
{
    private static readonly string[] Manifests = ["Q1", "A1", "Q2", ""];

    private static readonly Config Quiet = ConfigurationFactory.ParseString("akka.loglevel = OFF");

    public static TheoryData<int> Lines => [.. Enumerable.Range(0, WireSamples.All.Length)];

    /// <summary>The golden bytes come from earlier versions. Add new lines, but never change existing ones.</summary>
    [Theory]
    [MemberData(nameof(Lines))]
    public void Wire_format_matches_earlier_versions(int sample)
    {
        var message = WireSamples.All[sample];
        var serializer = Serializer();
        var actual = $"{serializer.Manifest(message)} {Convert.ToHexStringLower(serializer.ToBinary(message))}";
        Assert.True(sample < WireSamples.Lines.Length, $"Add this line to WireSamples.Lines:\n{actual}");
        var line = WireSamples.Lines[sample].Split(' ');
        Assert.Equal(message, serializer.FromBinary(Convert.FromHexString(line[1]), line[0]));
        Assert.Equal(WireSamples.Lines[sample], actual);
    }

    [Fact]
    public void Every_request_and_reply_has_a_sample()
    {
        Assert.Equal(
            Enum.GetValues<Wire.Request.AskOneofCase>().Where(c => c != 0),
            WireSamples.All.OfType<Wire.Request>().Select(r => r.AskCase).Distinct().Order()
        );
        Assert.Equal(
            Enum.GetValues<Wire.Reply.AnswerOneofCase>().Where(c => c != 0),
            WireSamples.All.OfType<Wire.Reply>().Select(r => r.AnswerCase).Distinct().Order()
        );
        Assert.Equal(
            Enum.GetValues<Wire.Item.ValueOneofCase>(),
            WireSamples
                .All.OfType<Wire.Reply>()
                .SelectMany(r => r.News?.State ?? [])
                .Select(i => i.ValueCase)
                .Distinct()
                .Order()
        );
        Assert.Equal(WireSamples.All.Length, WireSamples.Lines.Length);
    }

    [Fact]
    public void Client_messages_use_the_client_serializer()
    {
        Assert.All(WireSamples.All, m =>
            Assert.Equal(ClientSerializer.Id, Sys.Serialization.FindSerializerFor(m).Identifier)
        );
        Assert.Equal(
            4,
            new HashSet<int> { ClientSerializer.Id, 7202, JournalSerializer.Id, SnapshotSerializer.Id }.Count
        );
        Assert.Throws<SerializationException>(() => Serializer().Manifest("text"));
        Assert.Throws<SerializationException>(() =>
        {
            Serializer().ToBinary(new Wire.Request { Host = new('h', 64_001) });
        });
    }

    /// <summary>
    /// Simulates a future version with fields 90 to 92 in every message and an unknown request, reply and item kind.
    /// </summary>
    [Fact]
    public void Unknown_fields_from_a_newer_version_are_ignored()
    {
        foreach (var message in WireSamples.All)
        {
            Assert.Equal(
                message,
                Serializer()
                    .FromBinary(
                        [.. UnknownFields, .. ((IMessage)message).ToByteArray(), .. UnknownFields],
                        Serializer().Manifest(message)
                    )
            );
        }

        var request = Assert.IsType<Wire.Request>(Serializer().FromBinary([.. Field(50, UnknownFields)], "Q1"));
        Assert.Equal(Wire.Request.AskOneofCase.None, request.AskCase);
        var reply = Assert.IsType<Wire.Reply>(Serializer().FromBinary([.. Field(50, UnknownFields)], "A1"));
        Assert.Equal(Wire.Reply.AnswerOneofCase.None, reply.AnswerCase);

        byte[] unknownItem = [.. new Wire.Item { Kind = 10, Key = "k" }.ToByteArray(), .. Field(20, UnknownFields)];
        byte[] news = [.. Field(4, unknownItem), .. Field(4, new Wire.Item { Kind = 2, Key = "gone" }.ToByteArray())];
        var newsReply = Assert.IsType<Wire.Reply>(Serializer().FromBinary([.. Field(16, news)], "A1"));
        Assert.Equal(
            new StateChange(ItemKind.Host, "gone", null),
            Assert.Single(FromWire.News(newsReply.News, new()).State)
        );
    }

    [Fact]
    public void Fields_omitted_by_an_older_version_get_defaults()
    {
        var news = FromWire.News(new(), new() { Events = "7", State = "m" });
        Assert.Equal(("7", "m", "", false), (news.Next.Events, news.Next.State, news.Host, news.More));
        Assert.Equal(
            new() { Key = "k" },
            FromWire.Endpoint(new(), "k") with
            {
                Addresses = new EndpointInfo().Addresses,
                Routes = new EndpointInfo().Routes,
                Created = default,
            }
        );
        Assert.Equal("not-ready", Assert.Single(FromWire.Reasons(new())).Code);
        Assert.Equal(
            "eth0",
            Assert.IsType<JoinEndpointCommand>(ToCommand(new Wire.Request { JoinEndpoint = new() })).Interface
        );
    }

    [Fact]
    public void Invalid_payloads_are_reported_as_unreadable()
    {
        Assert.Contains("failed to parse", GetUnreadableReason("Q1", 0xFF), StringComparison.Ordinal);
        Assert.Contains("unknown message type 'Q2'", GetUnreadableReason("Q2"), StringComparison.Ordinal);
        Assert.Contains("is too large", GetUnreadableReason("A1", new byte[70_000]), StringComparison.Ordinal);
    }

    /// <summary>
    /// Deserialization must always terminate, and every resulting request or reply must be convertible.
    /// </summary>
    [Fact]
    public void Truncated_corrupted_and_random_bytes_yield_a_message_or_UnreadableMessage()
    {
        foreach (var message in WireSamples.All)
        {
            var (manifest, bytes) = (Serializer().Manifest(message), Serializer().ToBinary(message));
            for (var length = 0; length < bytes.Length; length++)
                AssertReadsOrRejects(manifest, bytes[..length]);
            for (var bit = 0; bit < bytes.Length * 8; bit++)
            {
                var altered = (byte[])bytes.Clone();
                altered[bit / 8] ^= (byte)(1 << (bit % 8));
                AssertReadsOrRejects(manifest, altered);
            }
        }

        Gen.Select(Gen.Int[0, 3].Select(n => Manifests[n]), Gen.Byte.Array[0, 200])
            .Seeded()
            .Sample(AssertReadsOrRejects, iter: 5_000);
    }

    private static INodeCommand? ToCommand(Wire.Request request) => ClientCommands.Find(request)?.Read(request);

    private void AssertReadsOrRejects(string manifest, byte[] bytes)
    {
        switch (Serializer().FromBinary(bytes, manifest))
        {
            case Wire.Request { AskCase: Wire.Request.AskOneofCase.Follow } request:
                Assert.InRange(ClientCommands.FromProto(request.Follow).Limit, 1, 100);
                break;
            case Wire.Request request:
                _ = ToCommand(request);
                break;
            case Wire.Reply reply:
                _ = reply.News is null ? null : FromWire.News(reply.News, new());
                _ = reply.Network is null ? null : FromWire.Detail(reply.Network);
                _ = reply.Page?.Items.Select(FromWire.Item).ToList();
                _ = reply.Past?.Items.Select(FromWire.ClusterItem).ToList();
                break;
            case UnreadableMessage unreadable:
                Assert.NotEmpty(unreadable.Reason);
                break;
            case var other:
                Assert.Fail($"{other}");
                break;
        }
    }

    // Protobuf fields 90 to 92, which no message defines. The four hex bytes encode field 91 as a varint.
    private static byte[] UnknownFields =>
        [.. Field(90, "new"u8.ToArray()), 0xD8, 0x05, 0x96, 0x01, .. Field(92, [1, 2, 3])];

    private static byte[] Field(int number, byte[] bytes)
    {
        using var stream = new MemoryStream();
        using (var output = new CodedOutputStream(stream, leaveOpen: true))
        {
            output.WriteTag(number, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(ByteString.CopyFrom(bytes));
        }

        return stream.ToArray();
    }

    private string GetUnreadableReason(string manifest, params byte[] bytes) =>
        Assert.IsType<UnreadableMessage>(Serializer().FromBinary(bytes, manifest)).Reason;

    private ClientSerializer Serializer() => new((ExtendedActorSystem)Sys);
}
