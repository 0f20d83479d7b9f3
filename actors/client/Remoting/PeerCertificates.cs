using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Remote.Transport.DotNetty;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Client.Remoting;

/// <summary>
/// Whose certificate each connection of an actor system has begun with. Akka.Remote judges certificates in one place
/// and takes messages in another, and says nothing of the one to the other.
/// </summary>
/// <param name="own">What the actor system itself shows.</param>
internal sealed class PeerCertificates(PeerCertificate own)
{
    private static readonly ConditionalWeakTable<DotNettySslSetup, PeerCertificates> Tables = [];

    private readonly ConcurrentDictionary<string, PeerCertificate> _connections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, PeerCertificate> _hosts = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, string> _refused = new(StringComparer.Ordinal);

    public PeerCertificate Own => own;

    /// <summary>Whether nobody is to speak with its holder any more.</summary>
    public Func<PeerCertificate, bool> IsRevoked { get; set; } = static _ => false;

    /// <summary>Whether <see cref="IsRevoked"/> is reliable yet. Until then, only hosts are served.</summary>
    public Func<bool> HasRevocationList { get; set; } = static () => true;

    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <returns>Null: it speaks plain text, or by rules of its own.</returns>
    public static PeerCertificates? Of(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } ssl ? Of(ssl.Value) : null;

    public static PeerCertificates? Of(DotNettySslSetup setup) =>
        Tables.TryGetValue(setup, out var table) ? table : null;

    public void Serve(DotNettySslSetup setup) => Tables.Add(setup, this);

    /// <param name="peer">Whoever calls, as address and port.</param>
    public void Calls(string peer, PeerCertificate certificate) => _connections[Key(peer)] = certificate;

    /// <returns>Null: it has shown none.</returns>
    public PeerCertificate? CallerAt(Address socket) =>
        _connections.GetValueOrDefault(Key($"{socket.Host}:{socket.Port}"));

    public void HasGone(Address socket) => _connections.TryRemove(Key($"{socket.Host}:{socket.Port}"), out _);

    /// <param name="address">Where the host is called.</param>
    public void KnowHost(Address address, PeerCertificate certificate)
    {
        _hosts[$"{address.Host}:{address.Port}"] = certificate;
        _refused.TryRemove($"{address.Host}:{address.Port}", out _);
    }

    /// <param name="peer">Whoever calls, as address and port; or who is called, as address of Akka.Remote.</param>
    /// <returns>Whether this is news: who is refused tries again and again.</returns>
    public bool Refuse(string peer, string why)
    {
        // the port of a caller is another one each time
        var key = IsCalled(peer) ? peer[(peer.IndexOf('@', StringComparison.Ordinal) + 1)..] : Host(Key(peer));
        var isNews = _refused.GetValueOrDefault(key) != why;
        _refused[key] = why;
        return isNews;
    }

    /// <param name="host">Address and port where it is called.</param>
    /// <returns>Why it is not spoken to; null: nothing is wrong with its certificate, or it did not show it.</returns>
    public string? WhyRefused(string host) => _refused.GetValueOrDefault(host);

    /// <summary>
    /// Akka.Remote names those whom it calls by their address, and those who call it by their socket.
    /// </summary>
    public static bool IsCalled(string peer) => peer.Contains("://", StringComparison.Ordinal);

    /// <returns>Null: this host has had no connection with it yet.</returns>
    public PeerCertificate? HostAt(Address address) => _hosts.GetValueOrDefault($"{address.Host}:{address.Port}");

    private static string Host(string socket) => socket[..socket.LastIndexOf(':')];

    /// <summary>A socket for both families writes IPv4 addresses in the form of IPv6.</summary>
    private static string Key(string peer) =>
        IPEndPoint.TryParse(peer, out var socket) && socket.Address.IsIPv4MappedToIPv6
            ? new IPEndPoint(socket.Address.MapToIPv4(), socket.Port).ToString()
            : socket?.ToString() ?? peer;
}
