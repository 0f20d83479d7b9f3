using System.Buffers.Binary;
using System.Text;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Writes the response to a query. Every owner name is the query's name or a suffix of it, and is written as a pointer
/// to the question. Records that do not fit are omitted, and the response is marked as truncated.
/// </summary>
internal ref struct DnsResponseWriter
{
    /// <summary>The largest UDP message, which avoids fragmentation at IPv6's minimum MTU.</summary>
    public const int MaxUdpSize = 1232;

    private const int MaxUdpSizeWithoutEdns = 512;
    private const uint Ttl = 5;

    /// <summary>How long a resolver may cache the absence of a name, which delays a new container's record.</summary>
    private const uint NegativeTtl = 1;

    private const int RecordHeaderSize = 12;
    private const int PointerToQuestion = 0xC000 + DnsQuery.HeaderSize;

    private const int ResponseFlag = 0x8000;
    private const int AuthoritativeFlag = 0x0400;
    private const int TruncatedFlag = 0x0200;
    private const int RecursionAvailableFlag = 0x0080;

    /// <summary>The opcode and the RD and CD flags, which a response repeats.</summary>
    private const int EchoedFlags = 0x7910;

    private readonly DnsQuery _query;
    private readonly Span<byte> _buffer;
    private readonly int _limit;
    private int _length;
    private int _authorityCount;
    private bool _isTruncated;

    /// <param name="buffer">Needs room for <see cref="MaxUdpSize"/> bytes. Its size limits a TCP response.</param>
    public DnsResponseWriter(DnsQuery query, Span<byte> buffer, bool isTcp)
    {
        _query = query;
        _buffer = buffer;
        _limit = isTcp ? buffer.Length : Math.Clamp(query.UdpSize, MaxUdpSizeWithoutEdns, MaxUdpSize);
        _limit -= query.HasEdns ? DnsQuery.OptSize : 0;
        query.Question.CopyTo(buffer[DnsQuery.HeaderSize..]);
        _length = DnsQuery.HeaderSize + query.Question.Length;
    }

    public int AnswerCount { get; private set; }

    /// <summary>Writes a container's response without records. Its length is 0 if the message is not a query.</summary>
    public static int WriteError(ReadOnlySpan<byte> message, Span<byte> response, ResponseCode code)
    {
        if (!DnsQuery.IsQuery(message))
            return 0;
        var query = DnsQuery.Parse(message, stackalloc char[DnsQuery.MaxNameLength]);
        return new DnsResponseWriter(query, response, isTcp: false).Finish(code, offersRecursion: true);
    }

    public static bool IsSuccess(ReadOnlySpan<byte> response) =>
        response.Length >= DnsQuery.HeaderSize && (ResponseCode)(response[3] & 0xF) == ResponseCode.NoError;

    /// <summary>Adds an A or AAAA record, if the query asks for that type.</summary>
    public void AddAddress(Ip address)
    {
        if (TryBeginAnswer(address.IsV4 ? RecordType.A : RecordType.Aaaa, address.BitWidth / 8))
            _length += address.WriteNetworkBytes(_buffer[_length..]);
    }

    /// <summary>Adds a PTR or NS record, if the query asks for that type.</summary>
    /// <param name="target">A valid name without the final dot.</param>
    public void AddName(RecordType type, scoped ReadOnlySpan<char> target)
    {
        if (TryBeginAnswer(type, target.Length + 2))
            WriteName(target);
    }

    /// <summary>Adds the zone's SOA record as an answer, if the query asks for it.</summary>
    public void AddSoa()
    {
        if (TryBeginAnswer(RecordType.Soa, SoaSize))
            WriteSoa();
    }

    /// <summary>Adds the SOA record that lets a resolver cache a response without answers (RFC 2308).</summary>
    /// <param name="apex">The index in the query's name at which the zone's name starts.</param>
    public void AddAuthorityIfEmpty(int apex)
    {
        if (AnswerCount > 0 || _isTruncated || !TryBeginRecord(apex, RecordType.Soa, NegativeTtl, SoaSize))
            return;
        _authorityCount++;
        WriteSoa();
    }

    /// <summary>Writes the header and the EDNS record, and returns the response's length.</summary>
    public int Finish(ResponseCode code, bool offersRecursion)
    {
        if (_query.HasEdns)
        {
            _buffer[_length++] = 0;
            WriteUInt16((int)RecordType.Opt);
            WriteUInt16(MaxUdpSize);
            WriteUInt16((int)code >> 4 << 8);
            WriteUInt16(_query.AcceptsDnssec ? 0x8000 : 0);
            WriteUInt16(0);
        }

        var length = _length;
        _length = 0;
        WriteUInt16(_query.Id);
        WriteUInt16(
            ResponseFlag
                | (_query.Flags & EchoedFlags)
                | (code is ResponseCode.NoError or ResponseCode.NameError ? AuthoritativeFlag : 0)
                | (_isTruncated ? TruncatedFlag : 0)
                | (offersRecursion ? RecursionAvailableFlag : 0)
                | ((int)code & 0xF)
        );
        WriteUInt16(_query.Question.IsEmpty ? 0 : 1);
        WriteUInt16(AnswerCount);
        WriteUInt16(_authorityCount);
        WriteUInt16(_query.HasEdns ? 1 : 0);
        return length;
    }

    private static int SoaSize => DnsZone.Origin.Length + 2 + 1 + (5 * sizeof(uint));

    /// <summary>Writes the SOA data. The zone cannot be transferred, so only the last field has an effect.</summary>
    private void WriteSoa()
    {
        const uint Serial = 1,
            Refresh = 3600,
            Retry = 600,
            Expire = 86400;
        WriteName(DnsZone.Origin);
        _buffer[_length++] = 0; // no mailbox
        foreach (var field in (ReadOnlySpan<uint>)[Serial, Refresh, Retry, Expire, NegativeTtl])
            WriteUInt32(field);
    }

    private bool TryBeginAnswer(RecordType type, int dataSize)
    {
        if ((_query.Type != type && _query.Type != RecordType.Any) || !TryBeginRecord(0, type, Ttl, dataSize))
            return false;
        AnswerCount++;
        return true;
    }

    private bool TryBeginRecord(int owner, RecordType type, uint ttl, int dataSize)
    {
        _isTruncated |= _length + RecordHeaderSize + dataSize > _limit;
        if (_isTruncated)
            return false;
        WriteUInt16(PointerToQuestion + owner);
        WriteUInt16((int)type);
        WriteUInt16(DnsQuery.InternetClass);
        WriteUInt32(ttl);
        WriteUInt16(dataSize);
        return true;
    }

    private void WriteName(scoped ReadOnlySpan<char> name)
    {
        foreach (var range in name.Split('.'))
        {
            var label = name[range];
            _buffer[_length++] = (byte)label.Length;
            Ascii.ToLower(label, _buffer[_length..], out var written);
            _length += written;
        }

        _buffer[_length++] = 0;
    }

    private void WriteUInt16(int value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(_buffer[_length..], (ushort)value);
        _length += sizeof(ushort);
    }

    private void WriteUInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32BigEndian(_buffer[_length..], value);
        _length += sizeof(uint);
    }
}
