using CsCheck;
using IpvlanActors.Daemon.Features.Dns;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Dns.DnsMessages;

namespace IpvlanActors.Tests.Unit.Dns;

public sealed class DnsCodecTests
{
    private const string Web = "web.shop.ipvland.internal";
    private const int Replicas = 100;

    private readonly TestZone _zone = new();

    public DnsCodecTests()
    {
        for (var n = 1; n <= Replicas; n++)
            _zone.Add($"web-{n}", $"10.7.0.{n}", e => e with { Names = new() { Service = "web" } });
    }

    [Theory]
    [InlineData(0, 512)]
    [InlineData(100, 512)]
    [InlineData(700, 700)]
    [InlineData(65535, 1232)]
    public void UDP_response_is_filled_to_the_size_limit_and_marked_as_truncated(int udpSize, int limit)
    {
        const int RecordSize = 16;
        var response = _zone.Respond(Query(Web, udpSize: udpSize));
        Assert.InRange(response.Length, limit - RecordSize + 1, limit);
        Assert.Equal((true, udpSize > 0), (Decode(response).IsTruncated, Decode(response).HasEdns));
    }

    [Fact]
    public void TCP_response_has_all_records()
    {
        var reply = Decode(_zone.Respond(Query(Web), isTcp: true));
        Assert.Equal((Replicas, false), (reply.Answers.Distinct().Count(), reply.IsTruncated));
    }

    [Theory]
    [InlineData(2, 0x28, "NotImplemented")] // opcode UPDATE
    [InlineData(5, 2, "FormatError")] // two questions
    [InlineData(7, 1, "FormatError")] // an answer
    [InlineData(12, 0xC0, "FormatError")] // a compression pointer
    [InlineData(42, 3, "Refused")] // class CHAOS
    [InlineData(49, 1, "BadVersion")]
    [InlineData(53, 1, "FormatError")] // missing EDNS options
    public void Unsupported_query_gets_an_error_without_records(int offset, byte value, string code)
    {
        var query = Query(Web, udpSize: 1232);
        query[offset] = value;
        var reply = Decode(_zone.Respond(query));
        Assert.Equal((code, 0), (reply.Code.ToString(), reply.Answers.Length));
    }

    [Theory]
    [InlineData(44, "NameError")]
    [InlineData(45, "FormatError")]
    public void Name_is_limited_to_253_characters(int firstLabel, string code)
    {
        var name = string.Join('.', [new string('a', firstLabel), .. Enumerable.Repeat(new string('b', 63), 3)]);
        Assert.Equal(code, _zone.Ask($"{name}.ipvland.internal").Code.ToString());
    }

    [Fact]
    public void Dot_inside_a_label_does_not_separate_labels()
    {
        var query = Query("web-shop.ipvland.internal");
        query[16] = (byte)'.';
        Assert.Equal(ResponseCode.NameError, Decode(_zone.Respond(query)).Code);
    }

    [Fact]
    public void Response_repeats_the_ID_and_the_exact_question_of_any_valid_query()
    {
        var label = Gen.String[Gen.Char['\0', '\u00ff'].Where(c => c != '.'), 1, 63];
        var suffix = OneOf("", "shop.ipvland.internal", "IPVLAND.internal", "7.10.in-addr.arpa", "ip6.arpa");
        Gen.Select(label.Array[0, 3], suffix, Gen.UShort, Gen.UShort)
            .Seeded()
            .Sample(
                (labels, zone, type, id) =>
                {
                    var query = Query(string.Join('.', [.. labels, zone]), (RecordType)type, id: id);
                    var response = _zone.Respond(query);
                    Assert.Equal(id, Decode(response).Id);
                    Assert.NotEqual(ResponseCode.FormatError, Decode(response).Code);
                    Assert.Equal(query[12..], response[12..query.Length]);
                },
                iter: 5000
            );
    }

    [Fact]
    public void Corrupted_query_gets_a_well_formed_response_unless_it_is_not_a_query()
    {
        var original = OneOf(
            Query(Web, udpSize: 4096),
            Query("2.0.7.10.in-addr.arpa", RecordType.Ptr),
            Query("0.0.0.0.0.0.0.0.0.7.0.0.0.0.0.d.f.ip6.arpa", RecordType.Soa, 512),
            Query("web", RecordType.Any)
        );
        var scope = OneOf(TestZone.OnHost, DnsScope.ForContainer([_zone.Shop]));
        var resize = Gen.Frequency((3, Gen.Const(0)), (1, Gen.Int[-70, 20]));
        Gen.Select(original, Gen.Select(Gen.Int[0, 999], Gen.Byte).Array[0, 4], resize, scope)
            .Seeded()
            .Sample(
                (query, edits, growth, client) =>
                {
                    byte[] message = [.. query];
                    foreach (var (offset, value) in edits)
                        message[offset % message.Length] = value;
                    Array.Resize(ref message, Math.Max(0, message.Length + growth));
                    var response = _zone.Respond(message, client);
                    Assert.Equal(message.Length < 12 || message[2] >= 0x80, response.Length == 0);
                    if (response.Length > 0)
                        Assert.Equal(message[..2], Word(Decode(response).Id));
                },
                iter: 10_000
            );
    }

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(n => values[n]);
}
