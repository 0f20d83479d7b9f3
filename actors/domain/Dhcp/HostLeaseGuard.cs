using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>
/// Holds back an exchange's DISCOVER until it cannot take over the host's own lease. ISC dhcpd gives an unknown client
/// any lease that has its hardware address and no client identifier, and records the client's identifier in that lease
/// with the offer. It then refuses the host's next renewal. The DISCOVER is safe once a server has reserved another
/// address for the identifier, or has shown that it does not match the host's lease by hardware address.
/// </summary>
public sealed class HostLeaseGuard(IDhcpExchange exchange, ImmutableArray<Ip> hostAddresses) : IDhcpExchange
{
    /// <summary>Longer than the 3 s for which dnsmasq pings an address before it offers it.</summary>
    private static readonly TimeSpan FallbackDelay = TimeSpan.FromSeconds(3.5);

    private static readonly TimeSpan FallbackInterval = TimeSpan.FromSeconds(2);

    /// <summary>The exchange's latest DISCOVER, or null if it has sent none.</summary>
    private DhcpRequest? _discover;

    /// <summary>The form of the message that is due at <see cref="_sendAt"/>.</summary>
    private DhcpSender _next;

    private DateTimeOffset _sendAt = DateTimeOffset.MaxValue;

    /// <summary>The address to ask for, so that the server does not set aside a second one.</summary>
    private Ip? _reserved;

    /// <summary>Why the DISCOVER is held back although a server responds, with advice, or null.</summary>
    public string? Failure { get; private set; }

    public DateTimeOffset NextPoll => exchange.NextPoll < _sendAt ? exchange.NextPoll : _sendAt;

    private bool IsSafe => _next == DhcpSender.Endpoint;

    public bool IsFinished(DateTimeOffset now) => exchange.IsFinished(now);

    public DhcpRequest? Poll(DateTimeOffset now)
    {
        if (exchange.Poll(now) is { } request)
        {
            if (request.Type != DhcpMessageType.Discover)
                return request;
            if (request.Transaction != _discover?.Transaction)
                (_next, _sendAt, _reserved) = (DhcpSender.Anonymous, now + FallbackDelay, null);
            _discover = request;
            if (!IsSafe)
                return CreateDiscover(DhcpSender.OtherHardwareType);
        }
        else if (now < _sendAt || IsFinished(now))
        {
            return null;
        }

        _sendAt = IsSafe ? DateTimeOffset.MaxValue : now + FallbackInterval;
        return CreateDiscover(_next);
    }

    public void Receive(DhcpReply reply, DateTimeOffset now)
    {
        if (_discover is null || IsSafe)
        {
            if (reply.Transaction == _discover?.Transaction)
                _reserved = null; // If the exchange rejects this offer, its retry must not ask for the same address.
            exchange.Receive(reply, now);
        }
        else if (reply.Type == DhcpMessageType.Offer)
        {
            ReceiveOffer(reply, now);
        }
    }

    private void ReceiveOffer(DhcpReply offer, DateTimeOffset now)
    {
        var isHosts = hostAddresses.Contains(offer.Address);
        if (IsReplyTo(DhcpSender.OtherHardwareType) || IsReplyTo(DhcpSender.OtherHardwareAddress))
        {
            (_next, _sendAt, _reserved, Failure) = (DhcpSender.Endpoint, now, isHosts ? null : offer.Address, null);
        }
        else if (IsReplyTo(DhcpSender.Anonymous) && _next == DhcpSender.Anonymous)
        {
            (_next, _sendAt) = (isHosts ? DhcpSender.OtherHardwareAddress : DhcpSender.Endpoint, now);
            Failure = isHosts
                ? $"server {offer.Server} offers {offer.Address}, which belongs to this host, to the parent's MAC "
                    + "address and makes no offer to a new client. A request could end the host's lease, so none was "
                    + "sent. Check that the server has free addresses and accepts unknown clients, or make the host's "
                    + "own DHCP client send a client identifier, as with 'dhclient -i'"
                : null;
        }

        bool IsReplyTo(DhcpSender sender) => offer.Transaction == GetTransaction(sender);
    }

    /// <summary>An anonymous DISCOVER asks for no address, which the server could prefer to the host's.</summary>
    private DhcpRequest CreateDiscover(DhcpSender sender) =>
        _discover! with
        {
            Sender = sender,
            Transaction = GetTransaction(sender),
            RequestedAddress = sender == DhcpSender.Anonymous ? null : _reserved ?? _discover.RequestedAddress,
        };

    /// <summary>Each form has its own ID, so that the exchange never requests an offer for another form.</summary>
    private uint GetTransaction(DhcpSender sender) => _discover!.Transaction ^ ((uint)sender << 30);
}
