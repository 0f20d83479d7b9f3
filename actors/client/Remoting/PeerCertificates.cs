using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Remote.Transport.DotNetty;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Tracks the peer certificate of each connection. Akka.Remote validates certificates but does not expose them to the
/// code that receives messages.
/// </summary>
/// <param name="local">The local actor system's certificate.</param>
internal sealed class PeerCertificates(PeerCertificate local)
{
    private static readonly ConditionalWeakTable<DotNettySslSetup, PeerCertificates> Tables = [];

    private readonly ConcurrentDictionary<string, PeerCertificate> _connections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, PeerCertificate> _hosts = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, string> _rejections = new(StringComparer.Ordinal);

    public PeerCertificate Local => local;

    /// <summary>Checks whether a certificate has been revoked.</summary>
    public Func<PeerCertificate, bool> IsRevoked { get; set; } = static _ => false;

    /// <summary>Whether the list of revoked certificates is available. Until it is, API clients are ignored.</summary>
    public Func<bool> HasRevocationList { get; set; } = static () => true;

    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <returns>Null if the system uses plaintext or a custom TLS setup.</returns>
    public static PeerCertificates? Find(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } ssl ? Find(ssl.Value) : null;

    public static PeerCertificates? Find(DotNettySslSetup setup) =>
        Tables.TryGetValue(setup, out var table) ? table : null;

    public void Register(DotNettySslSetup setup) => Tables.Add(setup, this);

    /// <param name="peer">The remote address and port of the inbound connection.</param>
    public void AddInbound(string peer, PeerCertificate certificate) => _connections[Normalize(peer)] = certificate;

    /// <returns>Null if the peer has not presented a certificate.</returns>
    public PeerCertificate? FindInbound(Address socket) =>
        _connections.GetValueOrDefault(Normalize($"{socket.Host}:{socket.Port}"));

    public void RemoveInbound(Address socket) =>
        _connections.TryRemove(Normalize($"{socket.Host}:{socket.Port}"), out _);

    /// <param name="address">The host's listening address.</param>
    public void AddHost(Address address, PeerCertificate certificate)
    {
        _hosts[$"{address.Host}:{address.Port}"] = certificate;
        _rejections.TryRemove($"{address.Host}:{address.Port}", out _);
    }

    /// <param name="peer">The address and port of an inbound peer, or the Akka address of an outbound one.</param>
    /// <returns>Whether the reason has changed. Rejected peers keep retrying, so only changes are logged.</returns>
    public bool RecordRejection(string peer, string reason)
    {
        // Ignore an inbound peer's port, which differs on every attempt.
        var key = IsOutbound(peer)
            ? peer[(peer.IndexOf('@', StringComparison.Ordinal) + 1)..]
            : StripPort(Normalize(peer));
        var hasChanged = _rejections.GetValueOrDefault(key) != reason;
        _rejections[key] = reason;
        return hasChanged;
    }

    /// <param name="host">The host's listening address and port.</param>
    /// <returns>The rejection reason, or null if the host's certificate is valid or has not been presented.</returns>
    public string? GetRejectionReason(string host) => _rejections.GetValueOrDefault(host);

    /// <summary>
    /// Whether the connection is outbound. Akka.Remote identifies outbound peers by URI and inbound peers by socket
    /// address.
    /// </summary>
    public static bool IsOutbound(string peer) => peer.Contains("://", StringComparison.Ordinal);

    /// <returns>The host's certificate, or null if there has been no connection with the host yet.</returns>
    public PeerCertificate? FindHost(Address address) => _hosts.GetValueOrDefault($"{address.Host}:{address.Port}");

    private static string StripPort(string socket) => socket[..socket.LastIndexOf(':')];

    /// <summary>Normalizes the IPv4-mapped IPv6 addresses that dual-stack sockets report.</summary>
    private static string Normalize(string peer) =>
        IPEndPoint.TryParse(peer, out var socket) && socket.Address.IsIPv4MappedToIPv6
            ? new IPEndPoint(socket.Address.MapToIPv4(), socket.Port).ToString()
            : socket?.ToString() ?? peer;
}
