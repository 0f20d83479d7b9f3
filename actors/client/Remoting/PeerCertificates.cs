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
/// <param name="own">The local actor system's certificate.</param>
internal sealed class PeerCertificates(PeerCertificate own)
{
    private static readonly ConditionalWeakTable<DotNettySslSetup, PeerCertificates> Tables = [];

    private readonly ConcurrentDictionary<string, PeerCertificate> _connections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, PeerCertificate> _hosts = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, string> _refused = new(StringComparer.Ordinal);

    public PeerCertificate Own => own;

    /// <summary>Checks whether a certificate has been revoked.</summary>
    public Func<PeerCertificate, bool> IsRevoked { get; set; } = static _ => false;

    /// <summary>Whether <see cref="IsRevoked"/> is reliable yet. Until then, only hosts are served.</summary>
    public Func<bool> HasRevocationList { get; set; } = static () => true;

    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <returns>Null if the system uses plaintext or a custom TLS setup.</returns>
    public static PeerCertificates? Of(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } ssl ? Of(ssl.Value) : null;

    public static PeerCertificates? Of(DotNettySslSetup setup) =>
        Tables.TryGetValue(setup, out var table) ? table : null;

    public void Serve(DotNettySslSetup setup) => Tables.Add(setup, this);

    /// <param name="peer">The remote address and port of the inbound connection.</param>
    public void Calls(string peer, PeerCertificate certificate) => _connections[Key(peer)] = certificate;

    /// <returns>Null if the peer has not presented a certificate.</returns>
    public PeerCertificate? CallerAt(Address socket) =>
        _connections.GetValueOrDefault(Key($"{socket.Host}:{socket.Port}"));

    public void HasGone(Address socket) => _connections.TryRemove(Key($"{socket.Host}:{socket.Port}"), out _);

    /// <param name="address">The host's listening address.</param>
    public void KnowHost(Address address, PeerCertificate certificate)
    {
        _hosts[$"{address.Host}:{address.Port}"] = certificate;
        _refused.TryRemove($"{address.Host}:{address.Port}", out _);
    }

    /// <param name="peer">The address and port of an inbound peer, or the Akka address of an outbound one.</param>
    /// <returns>Whether the reason has changed. Rejected peers keep retrying, so only changes are logged.</returns>
    public bool Refuse(string peer, string why)
    {
        // Ignore an inbound peer's port, which differs on every attempt.
        var key = IsCalled(peer) ? peer[(peer.IndexOf('@', StringComparison.Ordinal) + 1)..] : Host(Key(peer));
        var isNews = _refused.GetValueOrDefault(key) != why;
        _refused[key] = why;
        return isNews;
    }

    /// <param name="host">The host's listening address and port.</param>
    /// <returns>The rejection reason, or null if the host's certificate is valid or has not been presented.</returns>
    public string? WhyRefused(string host) => _refused.GetValueOrDefault(host);

    /// <summary>
    /// Whether the connection is outbound. Akka.Remote identifies outbound peers by URI and inbound peers by socket
    /// address.
    /// </summary>
    public static bool IsCalled(string peer) => peer.Contains("://", StringComparison.Ordinal);

    /// <returns>Null if there has been no connection with that host yet.</returns>
    public PeerCertificate? HostAt(Address address) => _hosts.GetValueOrDefault($"{address.Host}:{address.Port}");

    private static string Host(string socket) => socket[..socket.LastIndexOf(':')];

    /// <summary>Normalizes the IPv4-mapped IPv6 addresses that dual-stack sockets report.</summary>
    private static string Key(string peer) =>
        IPEndPoint.TryParse(peer, out var socket) && socket.Address.IsIPv4MappedToIPv6
            ? new IPEndPoint(socket.Address.MapToIPv4(), socket.Port).ToString()
            : socket?.ToString() ?? peer;
}
