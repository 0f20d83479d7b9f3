using System.Buffers.Binary;
using System.Net;
using System.Text;
using IpvlanActors.Daemon.Features.Dns;
using Xunit;

namespace IpvlanActors.Tests.Unit.Dns;

/// <param name="Answers">The data of each record, with its type: <c>A 10.0.0.1</c>.</param>
/// <param name="Zone">The owner of the SOA record in the authority section, or null if there is none.</param>
internal sealed record DnsReply(int Id, int Flags, ResponseCode Code, string[] Answers, string? Zone, bool HasEdns)
{
    public bool IsAuthoritative => (Flags & 0x0400) != 0;

    public bool IsTruncated => (Flags & 0x0200) != 0;
}

/// <summary>Encodes queries and strictly decodes responses, without using the server's codec.</summary>
internal static class DnsMessages
{
    public static byte[] Query(string name, RecordType type = RecordType.A, int udpSize = 0, int id = 0)
    {
        var labels = name.Split('.', StringSplitOptions.RemoveEmptyEntries);
        byte[] opt = udpSize == 0 ? [] : [0, 0, 41, .. Word(udpSize), 0, 0, 0, 0, 0, 0];
        return
        [
            .. Word(id),
            .. (byte[])[1, 0, 0, 1, 0, 0, 0, 0],
            .. Word(udpSize == 0 ? 0 : 1),
            .. labels.SelectMany(label => Encoding.Latin1.GetBytes(label).Prepend((byte)label.Length)),
            0,
            .. Word((int)type),
            .. Word(1),
            .. opt,
        ];
    }

    public static byte[] Word(int value) => [(byte)(value >> 8), (byte)value];

    public static DnsReply Decode(byte[] message)
    {
        var offset = 0;
        var (id, flags) = (ReadWord(), ReadWord());
        var (questions, answers, authorities, additionals) = (ReadWord(), ReadWord(), ReadWord(), ReadWord());
        Assert.True(flags >= 0x8000 && questions <= 1 && authorities <= 1 && additionals <= 1);
        if (questions == 1)
        {
            ReadName(message, ref offset);
            offset += 4;
        }

        var records = Enumerable.Range(0, answers + authorities + additionals).Select(_ => ReadRecord()).ToList();
        Assert.Equal(message.Length, offset);
        var code = (flags & 0xF) | (additionals == 0 ? 0 : records[^1].TtlHigh >> 8 << 4);
        return new(
            id,
            flags,
            (ResponseCode)code,
            [.. records.Take(answers).Select(r => r.Text)],
            authorities == 0 ? null : records[answers].Owner,
            additionals == 1
        );

        int ReadWord() => BinaryPrimitives.ReadUInt16BigEndian(message.AsSpan((offset += 2) - 2));

        (string Owner, int TtlHigh, string Text) ReadRecord()
        {
            var owner = ReadName(message, ref offset);
            var (type, _, ttlHigh, _, size) = ((RecordType)ReadWord(), ReadWord(), ReadWord(), ReadWord(), ReadWord());
            var start = offset;
            offset += size;
            var data = type switch
            {
                RecordType.A or RecordType.Aaaa => new IPAddress(message[start..offset]).ToString(),
                RecordType.Opt => "",
                _ => ReadName(message, ref start),
            };
            return (owner, ttlHigh, $"{type.ToString().ToUpperInvariant()} {data}");
        }
    }

    private static string ReadName(byte[] message, ref int offset)
    {
        int length = message[offset++];
        if (length == 0)
            return "";
        if (length >= 0xC0)
        {
            var target = ((length & 0x3F) << 8) | message[offset++];
            return ReadName(message, ref target);
        }

        Assert.InRange(length, 1, 63);
        var label = Encoding.Latin1.GetString(message, offset, length);
        offset += length;
        return $"{label}.{ReadName(message, ref offset)}";
    }
}
