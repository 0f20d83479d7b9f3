using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Decides whether an agent's last registration still holds. Members register every few seconds, and report the outcome
/// in their relay batches. An agent registers again only if that report, the roster or the catalogue disagrees with
/// what the registry last told it.
/// </summary>
/// <remarks>Thread-safe. <c>ClusterNodeActor</c> shares it with the actors that relay feeds.</remarks>
internal sealed class RegistrationLease(TimeProvider clock)
{
    /// <summary>Covers two relay heartbeats.</summary>
    internal static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(5);

    /// <summary>A larger change of the clock offset is measured again, because a report's delay is unknown.</summary>
    internal static readonly TimeSpan MaxDrift = TimeSpan.FromSeconds(1);

    private volatile Acceptance? _accepted;
    private volatile Report? _report;

    /// <param name="registry">The UID of the member that ran the registry when the request was sent.</param>
    public void OnAccepted(HostKnown reply, int? registry, ClockOffset? offset) =>
        _accepted =
            registry is { } uid && offset is not null && reply.LaterIncarnation == 0
                ? new(reply, uid, offset, IsRepeated: _accepted?.Registry == uid)
                : null;

    public void OnRefused() => _accepted = null;

    /// <summary>Returns what a member tells its agents, or null if the registry has not just accepted it.</summary>
    public RegistryStanding? GetStanding() =>
        _accepted is { } accepted ? new(accepted.Registry, clock.GetUtcNow() + accepted.Offset.Ahead) : null;

    public void OnRelayed(RegistryStanding? standing) =>
        _report = standing is null
            ? null
            : new(standing.Registry, standing.Time - clock.GetUtcNow(), clock.GetTimestamp());

    /// <summary>
    /// Returns the registry's last reply and the current clock offset, or null if the host must register. The first
    /// registration is repeated, because it can arrive before the registry knows the host's roles.
    /// </summary>
    public (HostKnown Reply, ClockOffset Offset)? Renew(HostState host, Roster roster, Catalogue catalogue)
    {
        if (
            _accepted is not { IsRepeated: true, Reply: var reply, Offset: var measured } accepted
            || _report is not { } report
            || clock.GetElapsedTime(report.ReceivedAt) > ReportLifetime
            || report.Registry != accepted.Registry
            || roster is not { Self: { IsAgent: true } self, Registry: { } registry }
            || registry.Id.Uid != accepted.Registry
            || roster.Peers.Any(p => p.Host == reply.Host && p != self)
            || host.MustConfirm
            || !Agrees(catalogue, reply, host.Incarnation)
        )
        {
            return null;
        }

        var drift = (report.Ahead - measured.Ahead).Duration();
        return drift > MaxDrift ? null : (reply, new(report.Ahead, measured.RoundTrip + (2 * drift)));
    }

    private static bool Agrees(Catalogue catalogue, HostKnown reply, long incarnation) =>
        (catalogue.Cluster, catalogue.Term) == (reply.Cluster, reply.Term)
        && catalogue.Version >= reply.Version
        && catalogue.Hosts.GetValueOrDefault(reply.Host)?.Incarnation == incarnation
        && !catalogue.Conflicts.Any(c => c.Hosts.Contains(reply.Host));

    private sealed record Acceptance(HostKnown Reply, int Registry, ClockOffset Offset, bool IsRepeated);

    private sealed record Report(int Registry, TimeSpan Ahead, long ReceivedAt);
}
