using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Netlink;

namespace IpvlanActors.Daemon.Features.Encryption;

/// <summary>Checks that this host has a WireGuard session with every host that has encrypted containers.</summary>
internal sealed class EncryptionChecks
{
    /// <summary>Allows for the exchange of keys and for two lost handshakes, which are 5 s apart.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    private Dictionary<string, DateTimeOffset> _failingSince = [];

    public static IReadOnlyList<HealthCondition> Run(IRouteModels models) =>
        ReadPeers(models) is var (hosts, link) ? [.. Evaluate(hosts, link, DateTimeOffset.UtcNow)] : [];

    /// <summary>Returns the hosts that need a session and the kernel's link, or null if none is needed.</summary>
    public static (IEnumerable<(string Name, EncryptedHost Host)> Hosts, HostEncryption Link)? ReadPeers(
        IRouteModels models
    )
    {
        // Peers drop the key of a host without such containers. The cluster checks report unreachable hosts.
        var isOwner = EncryptedHosts.GetOwners(models.Catalogue.Current).Any(g => g.Key == models.View.Current.Host.Id);
        if (!isOwner || !models.Routes.Current.Own.Any(ad => ad.Encryption is not null))
            return null;
        var hosts = models
            .Routes.Current.EncryptedHosts.All.Where(h => h.IsActive && !models.IsHostStale(h.Host))
            .Select(h => (models.Catalogue.Current.HostName(h.Host), h));
        using var kernel = new LinuxKernel();
        return kernel.ReadEncryptedPeers() is { } link ? (hosts, link) : null;
    }

    public static IEnumerable<HealthCondition> Evaluate(
        IEnumerable<(string Name, EncryptedHost Host)> hosts,
        HostEncryption link,
        DateTimeOffset now
    )
    {
        var sessions = link.Peers.Where(p => p.HasSession(now)).Select(p => p.Key.PublicKey).ToHashSet<Octets>();
        var working = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var (name, host) in hosts)
        {
            if (host.Key is not { } key)
            {
                yield return CheckResult.Error(
                    $"{name} has containers on an encrypted network but no key, so their packets are dropped",
                    $"Run 'ipvlanctl status' on {name}. It needs WireGuard and the current version of ipvland."
                );
            }
            else if (!sessions.Contains(key.PublicKey))
            {
                yield return CheckResult.Error(
                    $"no WireGuard handshake with {name}, so encrypted networks cannot reach it",
                    link.IsClockSetBack
                        ? "This host's clock was set back, so it needs a new key. It creates one when all hosts are "
                            + $"reachable. To create it now, run 'ip link del {HostEncryption.Link}'."
                        : $"Allow UDP port {key.Port} on {name} ({key.Address}) and UDP port {link.Port} on this host, "
                            + "in both firewalls and on the routers between them."
                );
            }
            else
            {
                working.Add(name);
            }
        }

        if (working.Count > 0)
        {
            yield return CheckResult.Passed($"WireGuard is connected to {string.Join(", ", working)}");
        }
    }

    /// <summary>Returns the errors that have lasted for the grace period.</summary>
    public IEnumerable<HealthCondition> SelectLasting(IReadOnlyList<HealthCondition> results, DateTimeOffset now)
    {
        var errors = results.Where(r => r.IsError).DistinctBy(r => r.Text).ToList();
        _failingSince = errors.ToDictionary(
            e => e.Text,
            e => _failingSince.TryGetValue(e.Text, out var since) && since < now ? since : now
        );
        return errors.FindAll(e => now - _failingSince[e.Text] >= GracePeriod);
    }
}
