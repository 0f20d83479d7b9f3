namespace IpvlanActors.Runtime.State;

/// <summary>
/// Decides on which hosts a change of the rules, revocations or networks is not in force. Commands and
/// <c>status</c> both ask here. Thread-safe.
/// </summary>
public sealed class RolloutState(ReadModels models)
{
    private readonly Lock _lock = new();
    private DesiredConfiguration _desired = DesiredConfiguration.Empty;
    private volatile bool _isRecent = true;

    /// <summary>The configuration in this host's catalogue.</summary>
    public DesiredConfiguration Desired
    {
        get
        {
            lock (_lock)
                return _desired = _desired.With(models.Catalogue.Current);
        }
    }

    /// <summary>This host's own state. The other hosts' states are in their endpoint feeds.</summary>
    public ILatest<AppliedConfiguration> Applied => models.Writers.Applied;

    /// <summary>Whether healthy hosts may still be catching up with the last change, or with a start.</summary>
    public bool IsRecent
    {
        get => _isRecent;
        internal set => _isRecent = value;
    }

    /// <summary>Returns the state that a host last published, or null if this host has not received its feed.</summary>
    public AppliedConfiguration? GetApplied(HostId host) =>
        host == models.View.Current.Host.Id ? Applied.Current
        : models.Directory.Current.FindFeed(host) is { } feed ? AppliedConfiguration.Read(feed)
        : null;

    /// <summary>Lists the registered hosts that have not confirmed a part of the configuration, by name.</summary>
    /// <param name="wanted">The configuration to check. Hosts that have a later one also count as having it.</param>
    /// <param name="networks">The names of the networks whose failures count, or null for all.</param>
    public List<(HostId Id, PendingHost Host)> FindPending(
        ConfigurationPart part,
        DesiredConfiguration wanted,
        IReadOnlySet<string>? networks = null
    )
    {
        var (current, pending) = (Desired, new List<(HostId Id, PendingHost Host)>());
        foreach (var (id, host) in current.Catalogue.Hosts)
        {
            var applied = GetApplied(id) ?? AppliedConfiguration.None;
            var isReceived = applied.Includes(part, wanted) || applied.Includes(part, current);
            var failure = applied.Failures.FirstOrDefault(f =>
                f.Part == part && (f.Network.Length == 0 || networks?.Contains(f.Network) != false)
            );
            if ((isReceived && failure is null) || (part == ConfigurationPart.Revocations && IsRevoked(host.Name)))
                continue;
            var (state, reason) =
                models.IsHostStale(id) ? (PendingHost.Unreachable, "is unreachable")
                : isReceived ? (PendingHost.Failed, $"reports a failure ({failure!.Cause.TrimEnd('.')})")
                : (PendingHost.Late, "has not confirmed it yet");
            pending.Add((id, new(host.Name, state, reason)));
        }

        return [.. pending.OrderBy(p => p.Host.Host, StringComparer.Ordinal)];

        // The others disconnect a revoked host, so it cannot confirm that.
        bool IsRevoked(string name) => current.Catalogue.Revoked.Keys.Any(holder => HostNames.Match(holder, name));
    }
}
