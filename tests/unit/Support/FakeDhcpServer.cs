using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Tests.Unit.Support;

/// <summary>
/// Assigns the requested address, or else 192.168.1.100/24 and the following ones. Each lease lasts 800 s and has the
/// router 192.168.1.1, the DNS server 192.168.1.53, the domain lan and the MTU 1400.
/// </summary>
internal sealed class FakeDhcpServer
{
    private const string Options = FakeDhcpFrames.Basic + "0304c0a80101 0604c0a80135 1a020578 0f036c616e";

    /// <summary>Offsets in a frame whose options begin with the type, the identifier and any address.</summary>
    private const int TransactionOffset = 46,
        ClientAddressOffset = 54,
        TypeOffset = 284;

    private readonly Dictionary<uint, string> _offers = [];
    private volatile string? _refusedClient;

    /// <summary>The last byte of the next new address.</summary>
    public int NextHost { get; set; } = 100;

    /// <summary>An address whose renewal is refused, or null if there is none.</summary>
    public string? Refused { get; set; }

    /// <summary>The address to offer to a client whose renewal was refused, or null to treat it like others.</summary>
    public string? Substitute { get; set; }

    /// <summary>A host name for which renewals are refused, as if another address were reserved for it.</summary>
    public string? ReservedName { get; set; }

    public bool IsSilent { get; set; }

    /// <summary>The addresses that were acknowledged, including renewals.</summary>
    public ConcurrentQueue<string> Granted { get; } = [];

    public ConcurrentQueue<string> Released { get; } = [];

    /// <summary>Returns the reply to a client's frame, or null if there is none.</summary>
    public byte[]? Respond(byte[] frame)
    {
        if (IsSilent)
            return null;
        var transaction = BinaryPrimitives.ReadUInt32BigEndian(frame.AsSpan(TransactionOffset));
        var third = TypeOffset + 3 + frame[TypeOffset + 2];
        var isRequested = frame[third] == (byte)DhcpOption.RequestedAddress;
        var offset = isRequested ? third + 2 : ClientAddressOffset;
        var address = Ip.FromNetworkBytes(frame.AsSpan(offset, 4)).ToString();
        var client = Convert.ToHexString(frame.AsSpan((TypeOffset + 1)..third));
        switch ((DhcpMessageType)frame[TypeOffset])
        {
            case DhcpMessageType.Discover when client == _refusedClient && Substitute is { } substitute:
                return Reply(DhcpMessageType.Offer, substitute);
            case DhcpMessageType.Discover:
                return Reply(DhcpMessageType.Offer, isRequested ? address : ChooseAddress(transaction));
            case DhcpMessageType.Request when address == Refused && !isRequested:
                _refusedClient = client;
                return Reply(DhcpMessageType.Nak, address);
            case DhcpMessageType.Request when !isRequested && HasReservedName(frame):
                return Reply(DhcpMessageType.Nak, address);
            case DhcpMessageType.Request:
                Granted.Enqueue(address);
                return Reply(DhcpMessageType.Ack, address);
            case DhcpMessageType.Release:
                Released.Enqueue(address);
                return null;
            default:
                return null;
        }

        byte[] Reply(DhcpMessageType type, string given) => FakeDhcpFrames.Frame(type, Options, given, transaction);
    }

    private bool HasReservedName(byte[] frame) =>
        ReservedName is { } name
        && frame
            .AsSpan(TypeOffset)
            .IndexOf([(byte)DhcpOption.HostName, (byte)name.Length, .. Encoding.ASCII.GetBytes(name)]) >= 0;

    private string ChooseAddress(uint transaction)
    {
        lock (_offers)
        {
            if (!_offers.TryGetValue(transaction, out var address))
                _offers[transaction] = address = $"192.168.1.{NextHost++}";
            return address;
        }
    }
}
