using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using IpvlanActors.Client.Messages;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>The peers of an actor system's <see cref="SocketTransport"/>, by their listening address.</summary>
internal sealed class PeerTable(TlsSetup? tls) : IExtension
{
    /// <summary>The size from which disconnected hosts are forgotten.</summary>
    private const int MaxPeers = 16_384;

    private readonly ConcurrentDictionary<(string System, string Endpoint), RemotePeer> _peers = new();
    private int _rejectionCount;
    private Tuple<X509Certificate2, PeerCertificate>? _local;

    /// <summary>The number of handshakes in which the peer's certificate was rejected.</summary>
    public int RejectionCount => Volatile.Read(ref _rejectionCount);

    /// <summary>The current certificate of this actor system, or null without TLS.</summary>
    public PeerCertificate? Local =>
        tls?.Credentials.Certificate is not { } current ? null
        : _local is { } parsed && ReferenceEquals(parsed.Item1, current) ? parsed.Item2
        : (_local = new(current, PeerCertificate.Of(current))).Item2;

    /// <summary>Set when the transport starts.</summary>
    public DetourProtocol Detours { get; set; } = null!;

    /// <summary>The peers that this actor system has tried to connect to.</summary>
    public IEnumerable<(Address Address, RemotePeer Peer)> Dialed =>
        _peers.Where(p => p.Value.DialedAddress is not null).Select(p => (p.Value.DialedAddress!, p.Value));

    public static PeerTable Of(ActorSystem system) => system.WithExtension<PeerTable, Provider>();

    /// <returns>The host's certificate, or null without TLS or if the host has never been connected.</returns>
    public PeerCertificate? FindHost(Address address) => Find(address)?.Certificate;

    /// <param name="host">The host's listening address and port.</param>
    /// <returns>The rejection reason, or null if the host's certificate is valid or has not been presented.</returns>
    public string? GetRejectionReason(string host) =>
        _peers.GetValueOrDefault((ClientProtocol.System, host))?.Rejection;

    /// <inheritdoc cref="Tcp.IsAcknowledging"/>
    /// <param name="openedBefore">Excludes later connections, which may lead to a new instance of the peer.</param>
    public bool IsAcknowledging(Address address, long openedBefore = long.MaxValue) =>
        Find(address)?.OutboundSocket is { Via: null } opened
        && opened.OpenedAt < openedBefore
        && Tcp.IsAcknowledging(opened.Socket);

    public void CountRejection() => Interlocked.Increment(ref _rejectionCount);

    public RemotePeer? Find(Address address) => _peers.GetValueOrDefault(GetKey(address));

    public RemotePeer GetOrAdd(Address address)
    {
        if (_peers.Count >= MaxPeers)
        {
            foreach (var entry in _peers.Where(p => !p.Value.IsConnected))
                _peers.TryRemove(entry);
        }

        return _peers.GetOrAdd(GetKey(address), static _ => new());
    }

    /// <summary>Replaces the entry of a client, and closes its previous connection.</summary>
    public RemotePeer AddClient(Address address, Connection connection)
    {
        var (previous, peer) = (Find(address), new RemotePeer());
        peer.Attach(connection, isInbound: true);
        _peers[GetKey(address)] = peer;
        previous?.Inbound?.Abort();
        return peer;
    }

    /// <summary>Removes the entry unless it has been replaced.</summary>
    public void Remove(Address address, RemotePeer peer) => _peers.TryRemove(new(GetKey(address), peer));

    private static (string, string) GetKey(Address address) => (address.System, $"{address.Host}:{address.Port}");

    internal sealed class Provider : ExtensionIdProvider<PeerTable>
    {
        public override PeerTable CreateExtension(ExtendedActorSystem system) => new(TlsSetup.Find(system));
    }
}
