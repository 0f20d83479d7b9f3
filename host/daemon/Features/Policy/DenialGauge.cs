using System.Diagnostics.Metrics;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>Counts the connections that the kernel has recently denied or audited.</summary>
internal sealed class DenialGauge(NodeContext node)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Reading the records enters every filtered container, so frequent scrapes share a result.</summary>
    private static readonly TimeSpan MinRefreshInterval = TimeSpan.FromSeconds(10);

    private volatile DenialsReply? _denials;
    private long? _refreshed;

    /// <summary>Returns the previous result, because a scrape must not wait for the filters.</summary>
    public IEnumerable<Measurement<int>> Observe()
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
        var reply = await node.Queries.Ask(node.Host, new DenialsQuery(), QueryTimeout);
        _denials = reply.Refusal is null ? reply.Value : null;
    }
}
