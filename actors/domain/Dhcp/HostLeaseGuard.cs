namespace IpvlanActors.Domain.Dhcp;

/// <summary>
/// Holds back an acquisition's DISCOVER until it cannot end the host's own lease. If that lease has no client
/// identifier, servers match it with any client that has the parent's hardware address:
/// <list type="bullet">
/// <item>
/// ISC dhcpd records the client's identifier in it with the offer, and then refuses the host's renewal. A DISCOVER is
/// safe once the server has set aside another address for that identifier.
/// </item>
/// <item>
/// dnsmasq offers the host's address, which the acquisition rejects. But if the endpoint has a reservation, it offers
/// that address, and deletes the host's lease with the REQUEST. A test client without a reservation detects this.
/// </item>
/// </list>
/// </summary>
/// <param name="mac">The parent's MAC address.</param>
public sealed class HostLeaseGuard(LeaseAcquisition acquisition, string mac, ImmutableArray<Ip> hostAddresses)
    : IDhcpExchange
{
    private const string Advice = "make the host's own DHCP client send a client identifier, as with 'dhclient -i'";

    /// <summary>Longer than the 3 s for which dnsmasq pings an address before it offers it.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(3.5);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    private readonly DhcpIdentity _testClient = DhcpIdentity.Create(mac, "test", "");

    /// <summary>The acquisition's latest DISCOVER, or null if it has sent none.</summary>
    private DhcpRequest? _discover;

    /// <summary>The step whose message is due at <see cref="_sendAt"/>.</summary>
    private Step _step;

    private DateTimeOffset _sendAt = DateTimeOffset.MaxValue;

    /// <summary>When to skip a test that the server ignores, as one that serves only known clients does.</summary>
    private DateTimeOffset _testEndsAt;

    /// <summary>The address to ask for, so that the server does not set aside a second one.</summary>
    private Ip? _setAside;

    private Ip? _testAddress;

    private enum Step
    {
        /// <summary>The acquisition's own DISCOVER.</summary>
        Discover,

        /// <summary>Has an address set aside. It is repeated during the next two steps.</summary>
        SetAside,

        /// <summary>If <see cref="SetAside"/> is ignored, asks whether the host's lease has no identifier.</summary>
        Anonymous,

        /// <summary>If it may have none, tries another way to have an address set aside.</summary>
        SetAsideOtherwise,

        /// <summary>Asks for the same address as the test client, which gets it unless it is reserved.</summary>
        TestReservation,

        /// <summary>Asks whether the server matches the test client with the host's lease.</summary>
        TestMatch,

        /// <summary>Repeats <see cref="SetAside"/>, because the test client may have taken the address.</summary>
        TakeBack,
    }

    public DateTimeOffset NextPoll => acquisition.NextPoll < _sendAt ? acquisition.NextPoll : _sendAt;

    private bool IsTesting => _step is Step.TestReservation or Step.TestMatch;

    private bool NeedsAddress => _step is Step.Anonymous or Step.SetAsideOtherwise;

    public bool IsFinished(DateTimeOffset now) => acquisition.IsFinished(now);

    public DhcpRequest? Poll(DateTimeOffset now)
    {
        if (acquisition.Poll(now) is { } request)
        {
            if (request.Type != DhcpMessageType.Discover)
                return request;
            if (request.Transaction != _discover?.Transaction)
                (_step, _sendAt, _setAside) = (Step.Anonymous, now + StepTimeout, null);
            _discover = request;
            if (NeedsAddress)
                return CreateMessage(Step.SetAside);
        }
        else if (now < _sendAt || IsFinished(now))
        {
            return null;
        }

        if (IsTesting && now >= _testEndsAt)
            _step = Step.TakeBack;
        _sendAt =
            IsTesting ? _testEndsAt
            : NeedsAddress ? now + RetryInterval
            : DateTimeOffset.MaxValue;
        return CreateMessage(_step);
    }

    public void Receive(DhcpReply reply, DateTimeOffset now)
    {
        if (_discover is not null && Enum.GetValues<Step>().All(step => reply.Transaction != GetTransaction(step)))
            acquisition.OnReplyToOther(now);
        if (_step == Step.Discover)
        {
            if (reply.Transaction == _discover?.Transaction)
                _setAside = null; // If the acquisition rejects this offer, its retry must not ask for the same address.
            acquisition.Receive(reply, now);
        }
        else if (reply.Type == DhcpMessageType.Offer && !IsFinished(now))
        {
            if (NeedsAddress && reply.Transaction == GetTransaction(Step.SetAside))
                ReceiveOffer(Step.SetAside, reply, now);
            else if (reply.Transaction == GetTransaction(_step))
                ReceiveOffer(_step, reply, now);
        }
    }

    private void ReceiveOffer(Step step, DhcpReply offer, DateTimeOffset now)
    {
        var isHosts = hostAddresses.Contains(offer.Address);
        var match = $"server {offer.Server} offers {offer.Address}, which belongs to this host, to its MAC address";
        if (_step == Step.SetAsideOtherwise)
            acquisition.ReportFailure(null);
        (_step, _sendAt, _testEndsAt) = (Step.Discover, now, now + StepTimeout);
        switch (step)
        {
            case Step.SetAside or Step.SetAsideOtherwise:
                _setAside = isHosts ? null : offer.Address;
                if (step == Step.SetAside && !isHosts && IsInHostSubnet(offer, now))
                    _step = Step.TestReservation;
                acquisition.ExtendDeadline(now);
                break;
            case Step.Anonymous when isHosts:
                _step = Step.SetAsideOtherwise;
                acquisition.ReportFailure(
                    $"{match} and makes no offer to a new client. A request could end the host's lease, so none was "
                        + $"sent. Check that the server has free addresses and accepts unknown clients, or {Advice}"
                );
                break;
            case Step.TestReservation when offer.Address == _setAside:
                _step = Step.TakeBack;
                break;

            // A host with a reservation of its own gets its address again, whatever happens to its lease.
            case Step.TestReservation when !isHosts:
                (_step, _testAddress) = (Step.TestMatch, offer.Address);
                break;
            case Step.TestMatch when isHosts:
                acquisition.Abort(
                    $"{match}. A request would end the host's lease, so none was sent. Make the server match clients "
                        + $"by identifier, and {Advice}",
                    now
                );
                break;
        }
    }

    private bool IsInHostSubnet(DhcpReply offer, DateTimeOffset now) =>
        LeaseReader.FindDefect(offer) is null
        && hostAddresses.Any(LeaseReader.Read(offer, _testClient, now).Address.Prefix.Contains);

    private DhcpRequest CreateMessage(Step step) =>
        _discover! with
        {
            Transaction = GetTransaction(step),
            Client = step is Step.TestReservation or Step.TestMatch ? _testClient : _discover.Client,
            Sender = step switch
            {
                Step.SetAside or Step.TestReservation or Step.TakeBack => DhcpSender.OtherHardwareType,
                Step.Anonymous => DhcpSender.Anonymous,
                Step.SetAsideOtherwise => DhcpSender.OtherHardwareAddress,
                _ => DhcpSender.Endpoint,
            },
            RequestedAddress = step switch
            {
                Step.Anonymous => null, // The server could prefer a requested address to the host's.
                Step.TestMatch => _testAddress,
                _ => _setAside ?? _discover.RequestedAddress,
            },
        };

    /// <summary>Each step has its own ID, so that the acquisition never requests an offer for another step.</summary>
    private uint GetTransaction(Step step) => _discover!.Transaction ^ ((uint)step << 29);
}
