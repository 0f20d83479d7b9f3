using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Netlink.Encryption;

/// <summary>
/// Corrects the times of WireGuard's handshakes for steps of the clock. The kernel records them in wall time, so a step
/// would make a working session look expired, or an expired one current. Thread-safe.
/// </summary>
internal sealed class HandshakeTimes(TimeProvider clock)
{
    private readonly Lock _lock = new();

    /// <summary>The last reading of each link, by its public key.</summary>
    private readonly Dictionary<Octets, Reading> _readings = [];

    /// <summary>Returns the link with each handshake's time as the clock would show it now.</summary>
    public HostEncryption Correct(HostEncryption link)
    {
        lock (_lock)
        {
            var (now, next) = (clock.GetUtcNow(), new Reading(clock.GetTimestamp(), []));
            var last = _readings.GetValueOrDefault(link.PublicKey);
            var elapsed = last is null ? TimeSpan.MaxValue : clock.GetElapsedTime(last.Timestamp, next.Timestamp);
            _readings[link.PublicKey] = next;
            return link with { Peers = [.. link.Peers.Select(p => p with { LastHandshake = now - GetAge(p) })] };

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

    private sealed record Reading(long Timestamp, Dictionary<(Octets Peer, DateTimeOffset Recorded), TimeSpan> Ages);
}
