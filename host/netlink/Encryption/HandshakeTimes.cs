using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>
/// Corrects the times of WireGuard's handshakes for steps of the clock. The kernel records them in wall time, so a step
/// would make a working session look expired, or an expired one current. Also detects
/// <see cref="HostEncryption.IsClockSetBack"/>. Thread-safe.
/// </summary>
internal sealed class HandshakeTimes(TimeProvider clock)
{
    /// <summary>WireGuard's REKEY_AFTER_TIME. After a smaller step, the next handshake is still later.</summary>
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(120);

    private readonly Lock _lock = new();

    /// <summary>The last reading of each link, by its public key.</summary>
    private readonly Dictionary<Octets, Reading> _readings = [];

    /// <summary>Returns the link with each handshake's time as the clock would show it now.</summary>
    public HostEncryption Correct(HostEncryption link)
    {
        lock (_lock)
        {
            var (now, timestamp) = (clock.GetUtcNow(), clock.GetTimestamp());
            var last = _readings.GetValueOrDefault(link.PublicKey);
            var elapsed = last is null ? TimeSpan.MaxValue : clock.GetElapsedTime(last.Timestamp, timestamp);

            // A step that preceded this process shows only in the handshakes, whose ages are unknown.
            var unstepped =
                last is not null ? last.Unstepped + elapsed
                : _readings.Count == 0 && link.Peers.Max(p => p.LastHandshake) is { } latest && latest > now
                    ? latest + RenewalInterval
                : now;
            var next = _readings[link.PublicKey] = new(timestamp, unstepped > now ? unstepped : now, []);
            return link with
            {
                Peers = [.. link.Peers.Select(p => p with { LastHandshake = now - GetAge(p) })],
                IsClockSetBack = next.Unstepped - now > RenewalInterval,
            };

            // A handshake that the last reading lacks has happened since.
            TimeSpan? GetAge(EncryptedPeer peer)
            {
                if (peer.LastHandshake is not { } recorded)
                    return null;
                var key = (peer.Key.PublicKey, recorded);
                return next.Ages[key] =
                    last?.Ages.TryGetValue(key, out var age) == true
                        ? age + elapsed
                        : new(Math.Clamp((now - recorded).Ticks, 0, elapsed.Ticks));
            }
        }
    }

    /// <param name="Unstepped">The time that the clock would show if it had never been set back.</param>
    private sealed record Reading(
        long Timestamp,
        DateTimeOffset Unstepped,
        Dictionary<(Octets Peer, DateTimeOffset Recorded), TimeSpan> Ages
    );
}
