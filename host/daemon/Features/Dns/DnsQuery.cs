using System.Buffers.Binary;

namespace IpvlanActors.Daemon.Features.Dns;

internal enum RecordType : ushort
{
    A = 1,
    Ns = 2,
    Soa = 6,
    Ptr = 12,
    Mx = 15,
    Aaaa = 28,
    Opt = 41,
    Ixfr = 251,
    Axfr = 252,
    Any = 255,
}

/// <summary>A DNS response code. Values above 15 need EDNS.</summary>
internal enum ResponseCode
{
    NoError = 0,
    FormatError = 1,
    ServerFailure = 2,
    NameError = 3,
    NotImplemented = 4,
    Refused = 5,
    BadVersion = 16,
}

/// <summary>A parsed DNS query (RFC 1035, section 4.1), with its EDNS record (RFC 6891).</summary>
internal ref struct DnsQuery
{
    public const int HeaderSize = 12;
    public const int MaxNameLength = 253;
    public const int MaxLabelLength = 63;
    public const ushort InternetClass = 1;

    /// <summary>The size of an OPT record without options.</summary>
    public const int OptSize = 11;

    private const int ResponseFlag = 0x8000;
    private const int OpcodeMask = 0x7800;
    private const int TypeAndClassSize = 4;

    public ushort Id { get; private set; }

    public ushort Flags { get; private set; }

    /// <summary>The reason the query cannot be answered, or NoError.</summary>
    public ResponseCode Error { get; private set; }

    /// <summary>The question as it was received, or empty if it is malformed.</summary>
    public ReadOnlySpan<byte> Question { get; private set; }

    /// <summary>
    /// The name in lower case, without the final dot. Each character that <see cref="IsNameCharacter"/> rejects becomes
    /// '?'. A label that starts at index i is encoded at offset i of <see cref="Question"/>.
    /// </summary>
    public ReadOnlySpan<char> Name { get; private set; }

    public RecordType Type { get; private set; }

    public ushort Class { get; private set; }

    public bool HasEdns { get; private set; }

    /// <summary>The largest UDP response that the client accepts, or 0 without EDNS.</summary>
    public int UdpSize { get; private set; }

    public bool AcceptsDnssec { get; private set; }

    /// <summary>Returns whether a message deserves a response. Responding to a response could create a loop.</summary>
    public static bool IsQuery(ReadOnlySpan<byte> message) =>
        message.Length >= HeaderSize && (ReadUInt16(message, 2) & ResponseFlag) == 0;

    public static bool IsNameCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_';

    /// <summary>Parses a message for which <see cref="IsQuery"/> is true.</summary>
    /// <param name="nameBuffer">Receives <see cref="Name"/>. Needs room for <see cref="MaxNameLength"/>.</param>
    public static DnsQuery Parse(ReadOnlySpan<byte> message, Span<char> nameBuffer)
    {
        var query = new DnsQuery { Id = ReadUInt16(message, 0), Flags = ReadUInt16(message, 2) };
        var body = message[HeaderSize..];
        var isWellFormed = false;
        if (ReadUInt16(message, 4) == 1 && TryReadName(body, nameBuffer, out var nameLength, out var size))
        {
            query.Name = nameBuffer[..nameLength];
            query.Question = body[..(size + TypeAndClassSize)];
            query.Type = (RecordType)ReadUInt16(body, size);
            query.Class = ReadUInt16(body, size + 2);
            var rest = body[query.Question.Length..];
            isWellFormed = (ReadUInt16(message, 6), ReadUInt16(message, 8), ReadUInt16(message, 10)) switch
            {
                (0, 0, 0) => rest.IsEmpty,
                (0, 0, 1) => query.TryReadOpt(rest),
                _ => false,
            };
        }

        if ((query.Flags & OpcodeMask) != 0)
            query.Error = ResponseCode.NotImplemented;
        else if (!isWellFormed)
            query.Error = ResponseCode.FormatError;
        return query;
    }

    /// <summary>
    /// Reads the question's name and checks that its type and class follow. Rejects compression pointers, because the
    /// first name in a message has nothing to point to.
    /// </summary>
    private static bool TryReadName(ReadOnlySpan<byte> body, Span<char> name, out int length, out int size)
    {
        (length, size) = (0, 0);
        var offset = 0;
        while (offset < body.Length && body[offset] != 0)
        {
            length = offset + body[offset];
            if (body[offset] > MaxLabelLength || length > MaxNameLength || length >= body.Length)
                return false;
            if (offset > 0)
                name[offset - 1] = '.';
            for (; offset < length; offset++)
            {
                var c = (char)body[offset + 1];
                name[offset] = IsNameCharacter(c) ? char.ToLowerInvariant(c) : '?';
            }

            offset++;
        }

        size = offset + 1;
        return size + TypeAndClassSize <= body.Length;
    }

    /// <summary>Reads an OPT record: root name, type, UDP size, extended code, version, flags and options.</summary>
    private bool TryReadOpt(scoped ReadOnlySpan<byte> record)
    {
        if (record.Length < OptSize || record[0] != 0 || ReadUInt16(record, 1) != (ushort)RecordType.Opt)
            return false;
        HasEdns = true;
        UdpSize = ReadUInt16(record, 3);
        AcceptsDnssec = record[7] >= 0x80;
        if (record[6] != 0)
            Error = ResponseCode.BadVersion;
        return ReadUInt16(record, 9) == record.Length - OptSize;
    }

    private static ushort ReadUInt16(ReadOnlySpan<byte> bytes, int offset) =>
        BinaryPrimitives.ReadUInt16BigEndian(bytes[offset..]);
}
