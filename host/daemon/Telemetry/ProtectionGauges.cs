using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Features.Encryption;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Telemetry;

/// <summary>The gauges of network policy and encryption, which are read from the kernel.</summary>
internal sealed class ProtectionGauges(NodeContext node)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Reading the records enters every filtered container, so frequent scrapes share a result.</summary>
    private static readonly TimeSpan MinRefreshInterval = TimeSpan.FromSeconds(10);

    private volatile DenialsReply? _denials;
    private long? _refreshed;

    public void AddTo(Meter meter)
    {
        meter.CreateObservableGauge(
            "ipvland.policy.denials",
            ObserveDenials,
            "{connection}",
            "Distinct connections that this host's filters denied or audited in the 5 minutes before the last scrape."
        );
        meter.CreateObservableGauge(
            "ipvland.wireguard.handshake_age",
            ObserveHandshakes,
            "s",
            "Time since the last WireGuard handshake with a reachable host. Infinite if there was none."
        );
    }

    /// <summary>Returns the previous result, because a scrape must not wait for the filters.</summary>
    private IEnumerable<Measurement<int>> ObserveDenials()
    {
        if (!node.ReadModels.Policy.IsActive)
            return [];
        var previous = _denials;
        if (_refreshed is not { } last || node.Clock.GetElapsedTime(last) >= MinRefreshInterval)
            _ = RefreshDenials();
        return previous is null ? [] : [Count(isAudit: false, "denied"), Count(isAudit: true, "audited")];

        Measurement<int> Count(bool isAudit, string state) =>
            new(previous.Denials.Count(d => d.IsAudit == isAudit && d.Idle < Window), Tags.State(state));
    }

    private async Task RefreshDenials()
    {
        _refreshed = node.Clock.GetTimestamp();
        var reply = await node.Queries.Ask(node.Host, new DenialsQuery { IsDetailed = true }, QueryTimeout);
        _denials = reply.Refusal is null ? reply.Value : null;
    }

    private IEnumerable<Measurement<double>> ObserveHandshakes()
    {
        if (EncryptionChecks.ReadPeers(node.ReadModels) is not var (hosts, link))
            return [];
        var handshakes = link.Peers.ToLookup(p => p.Key.PublicKey, p => p.LastHandshake);
        return from peer in hosts
            let last = peer.Host.Key is { } key ? handshakes[key.PublicKey].Max() : null
            select new Measurement<double>(
                (node.Clock.GetUtcNow() - last)?.TotalSeconds ?? double.PositiveInfinity,
                Tags.Host(peer.Name)
            );
    }
}
