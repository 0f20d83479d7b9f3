namespace IpvlanActors.Domain.Dhcp;

/// <summary>An exchange with DHCP servers. The caller supplies the time and sends and receives the messages.</summary>
public interface IDhcpExchange
{
    /// <summary>When <see cref="Poll"/> should be called again, unless a reply arrives first.</summary>
    DateTimeOffset NextPoll { get; }

    bool IsFinished(DateTimeOffset now);

    /// <summary>Returns the message that is due, or null if there is none.</summary>
    DhcpRequest? Poll(DateTimeOffset now);

    void Receive(DhcpReply reply, DateTimeOffset now);
}

/// <summary>Obtains a new lease: the states INIT, SELECTING and REQUESTING of RFC 2131.</summary>
/// <param name="transaction">A random transaction ID. Each restart uses the next one.</param>
/// <param name="findHolder">Describes the host or endpoint that has an address, or returns null if none does.</param>
public sealed class LeaseAcquisition(
    DhcpIdentity client,
    uint transaction,
    DateTimeOffset start,
    DateTimeOffset deadline,
    Func<Ip, string?> findHolder
) : IDhcpExchange
{
    /// <summary>Leaves a second of the 10 s within which a join must fail.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(9);

    /// <summary>Advice for a timeout. dnsmasq responds to no client while it pings an address.</summary>
    public const string SlowServerAdvice =
        "The server may be busy: dnsmasq pauses for 3 s per new client unless it has 'no-ping'. Retry";

    /// <summary>Limits how many addresses one join can make a server mark as unusable.</summary>
    private const int MaxRestarts = 2;

    /// <summary>Doubles with each retry. RFC 2131 suggests 4 s, which would allow only one retry.</summary>
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(1);

    private readonly HashSet<Ip> _rejected = [];
    private readonly DateTimeOffset _start = start;
    private DateTimeOffset _deadline = deadline;
    private DateTimeOffset _sendAt = start;
    private DateTimeOffset _requestedAt;

    /// <summary>When the offer arrived, or when a server last replied to another client after that.</summary>
    private DateTimeOffset _waitingSince;
    private DhcpReply? _offer;
    private int _sent;
    private int _restarts;

    /// <summary>The address to ask for first, which the container had before.</summary>
    public Ip? Preferred { get; init; }

    /// <summary>Selects the usable offers that may be requested.</summary>
    public Func<Ip, bool> IsWanted { get; init; } = _ => true;

    /// <summary>The last usable offer that <see cref="IsWanted"/> rejected, or null if there was none.</summary>
    public Ip? Unwanted { get; private set; }

    /// <summary>
    /// Describes the endpoint of a static network that has an address, or returns null. It has no lease to harm, so
    /// its address is declined like that of any other device.
    /// </summary>
    public Func<Ip, string?> FindStaticUser { get; init; } = _ => null;

    public DhcpIdentity Client => client;

    /// <summary>
    /// The latest time until which to wait for the confirmation of an offer. A server that has made an offer gets
    /// another <see cref="Timeout"/> within this limit, because it may be serving other hosts first.
    /// </summary>
    public DateTimeOffset ConfirmationLimit { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>The lease that was requested but not confirmed, or null. The server may still grant it.</summary>
    public Lease? Unconfirmed =>
        Lease is null && _offer is not null ? LeaseReader.Read(_offer, client, _requestedAt) : null;

    /// <summary>The result, or null if there is none yet.</summary>
    public Lease? Lease { get; private set; }

    /// <summary>The most recent reason for not having a lease, with advice, or null if no server responded.</summary>
    public string? Failure { get; private set; }

    public DateTimeOffset NextPoll => Min(_sendAt, Deadline);

    private DateTimeOffset Deadline => _offer is null ? _deadline : Min(_waitingSince + Timeout, ConfirmationLimit);

    private uint Transaction => unchecked(transaction + (uint)_restarts);

    public bool IsFinished(DateTimeOffset now) => Lease is not null || now >= Deadline || _restarts > MaxRestarts;

    public DhcpRequest? Poll(DateTimeOffset now)
    {
        if (IsFinished(now) || now < _sendAt)
            return null;
        _sendAt = now + (FirstRetry * (1 << Math.Min(_sent++, 2)));
        return new(_offer is null ? DhcpMessageType.Discover : DhcpMessageType.Request, Transaction, client)
        {
            RequestedAddress = _offer?.Address ?? (_restarts == 0 && _rejected.Count == 0 ? Preferred : null),
            Server = _offer?.Server,
            Elapsed = (_offer is null ? now : _requestedAt) - _start,
        };
    }

    public void Receive(DhcpReply reply, DateTimeOffset now)
    {
        if (
            IsFinished(now)
            || !reply.IsFor(Transaction, client)
            || (_offer is not null && reply.Server != _offer.Server)
        )
        {
            return;
        }

        switch (reply.Type)
        {
            case DhcpMessageType.Offer when _offer is null:
                ReceiveOffer(reply, now);
                break;
            case DhcpMessageType.Ack when _offer is not null:
                if (FindProblem(reply) is { } problem)
                    Restart(problem, now);
                else
                    Lease = LeaseReader.Read(reply, client, _requestedAt);
                break;
            case DhcpMessageType.Nak:
                Restart($"server {reply.Server} refused the request: {reply.Reason}. Check the server's log", now);
                break;
        }
    }

    /// <summary>Gives up the lease because another device has its address, and starts again.</summary>
    /// <returns>The message that reports the conflict to the server.</returns>
    public DhcpRequest Decline(string device, DateTimeOffset now)
    {
        var (address, server) = (Lease!.Address.Address, Lease.Term.Server);
        var decline = new DhcpRequest(DhcpMessageType.Decline, Transaction, client)
        {
            RequestedAddress = address,
            Server = server,
        };
        Restart(
            $"server {server} assigned {address}, which {device} already uses. Exclude that address from the server's "
                + (
                    FindStaticUser(address) is null
                        ? "range, or set address_probe=off if the device is an ARP proxy"
                        : "range"
                ),
            now
        );
        return decline;
    }

    /// <summary>Gives a server that has responded another <see cref="Timeout"/>, as after an offer.</summary>
    internal void ExtendDeadline(DateTimeOffset now) => _deadline = Min(now + Timeout, ConfirmationLimit);

    /// <summary>Keeps waiting while a server is serving other clients, because dnsmasq serves one at a time.</summary>
    internal void OnReplyToOther(DateTimeOffset now)
    {
        if (IsFinished(now))
            return;
        _waitingSince = now;
        if (Failure is null)
            ExtendDeadline(now);
    }

    internal void ReportFailure(string? failure) => Failure = failure;

    internal void Abort(string failure, DateTimeOffset now) => (Failure, _deadline) = (failure, now);

    /// <summary>
    /// Accepts the first usable offer. An unusable one is neither requested nor declined: if the server identifies
    /// clients by their MAC address, either message would change the lease of the host or of another endpoint.
    /// </summary>
    private void ReceiveOffer(DhcpReply offer, DateTimeOffset now)
    {
        var problem = FindProblem(offer);
        if (problem is null && !IsWanted(offer.Address))
        {
            (Unwanted, Failure) = (offer.Address, $"server {offer.Server} offered {offer.Address}");
            _deadline = Min(_deadline, now + FirstRetry); // A second server may have the wanted address.
            return;
        }

        if (problem is null)
        {
            (_offer, _requestedAt, _waitingSince, _sendAt, _sent) = (offer, now, now, now, 0);
            Failure =
                $"server {offer.Server} offered {offer.Address} but did not confirm it in time. {SlowServerAdvice}, "
                + "or check the server's log";
            return;
        }

        Failure = problem;
        if (!_rejected.Add(offer.Address) && now + FirstRetry < _deadline)
            _deadline = now + FirstRetry; // The server has no other offer. Wait only briefly for a second server.
    }

    private string? FindProblem(DhcpReply reply)
    {
        if (LeaseReader.FindDefect(reply) is { } defect)
            return $"server {reply.Server} offered {reply.Address}, but {defect}. Correct the server's configuration";
        return FindStaticUser(reply.Address) is null && findHolder(reply.Address) is { } holder
            ? $"server {reply.Server} offered {reply.Address}, which belongs to {holder}. The server probably ignores "
                + "client identifiers, and all endpoints share the parent's MAC address. Make the server match "
                + "clients by identifier, and make the host's own DHCP client send one"
            : null;
    }

    private static DateTimeOffset Min(DateTimeOffset a, DateTimeOffset b) => a < b ? a : b;

    private void Restart(string failure, DateTimeOffset now)
    {
        (Failure, Lease, _offer, _sent) = (failure, null, null, 0);
        _sendAt = now + (FirstRetry / 4);
        _restarts++;
    }
}
