using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Runtime.Clustering.Membership;

internal sealed record RevocationProbed(string Address, bool IsRevoked);

/// <summary>
/// Finds out whether this host is revoked. Peers disconnect it before it receives the revocation, and close its later
/// connections without a reason. They do give the reason to an API caller. Runs inside <see cref="MembershipActor"/>.
/// </summary>
/// <param name="tls">Null without TLS.</param>
internal sealed class RevocationProbe(IActorRef membership, PeerTable peers, TlsSetup? tls)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private TimeSpan _dueAt;
    private int _turn;

    /// <summary>The peer that has rejected this host's certificate as revoked, or null.</summary>
    public string? RejectedBy { get; private set; }

    /// <summary>Asks one peer at a time. Spares those that are only slow, which have an open connection.</summary>
    /// <param name="silent">The peers that accept TCP connections but do not reply.</param>
    public void Probe(IEnumerable<string> silent, TimeSpan now)
    {
        if (tls is null || now < _dueAt)
            return;
        var closed = silent.Where(peer => IsClosed(Address.Parse(peer))).ToList();
        if (closed.Count == 0)
            return;
        var address = RejectedBy is { } known && closed.Contains(known) ? known : closed[_turn++ % closed.Count];
        _dueAt = TimeSpan.MaxValue;
        Dial(address, tls)
            .PipeTo(
                membership,
                success: () => new RevocationProbed(address, IsRevoked: false),
                failure: e => new RevocationProbed(
                    address,
                    e.GetBaseException() is ContactException { IsRevoked: true }
                )
            );
    }

    public void OnResult(RevocationProbed probed, TimeSpan now)
    {
        _dueAt = now + Interval;
        if (probed.IsRevoked)
            RejectedBy = probed.Address;
        else if (probed.Address == RejectedBy)
            Reset();
    }

    public void Reset() => RejectedBy = null;

    private bool IsClosed(Address peer) =>
        !peers.IsAcknowledging(peer) && peers.Find(peer) is not { IsInHandshake: true };

    private static async Task Dial(string address, TlsSetup tls)
    {
        var contact = KnownMembers.HostPort(address);
        var (stream, _) = await ContactDialer.Dial(contact, tls.Credentials, CancellationToken.None);
        await stream.DisposeAsync();
    }
}
