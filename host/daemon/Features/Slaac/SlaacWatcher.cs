using IpvlanActors.Domain.Slaac;
using IpvlanActors.Runtime.Slaac;

namespace IpvlanActors.Daemon.Features.Slaac;

/// <summary>
/// Keeps the journal up to date with the addresses that containers configure from router advertisements. A link is
/// polled until it has an address, and then read only after a notification. Not thread-safe. Times are monotonic.
/// </summary>
/// <remarks>
/// The watcher also completes the setup of two kinds of link. Docker disables IPv6 on a link for which it has no
/// address, so the settings are applied after it has brought the link up. And if two links of one parent have the same
/// secret, as after renaming a running container and reusing its name, ipvlan rejects the second link's addresses
/// before duplicate address detection could choose others, and the kernel does not try again. The first link may belong
/// to a deleted namespace that the kernel has not freed yet, so the watcher tries once more before it sets a unique
/// secret.
/// </remarks>
/// <param name="record">Journals addresses, and returns whether it succeeded.</param>
internal sealed class SlaacWatcher(ISlaacLinks links, Func<RecordSlaacCommand, bool> record, Action<string> warn)
{
    /// <summary>The interval for retries, and for reading links if there are no notifications.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>The time to wait for a Docker container's name, from which its secret is derived.</summary>
    public static readonly TimeSpan NameTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A link with carrier gets a link-local address within a second, unless it is a duplicate.</summary>
    private static readonly TimeSpan LinkLocalTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan MissingLinkTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan DebounceDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinReadInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinSetupDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxSetupDelay = TimeSpan.FromSeconds(30);

    private readonly Dictionary<EndpointId, WatchedEndpoint> _endpoints = [];
    private readonly Dictionary<int, List<WatchedEndpoint>> _byNsid = [];
    private readonly Dictionary<WatchedEndpoint, TimeSpan> _nextReads = [];
    private HostView _view = HostView.Empty;

    /// <summary>Whether the kernel sends no notifications.</summary>
    public bool MustPoll { get; init; }

    /// <summary>Follows joins and leaves, and reads the links that are due.</summary>
    /// <returns>The time after which to call this again if nothing changes.</returns>
    public TimeSpan Update(HostView view, TimeSpan now)
    {
        var previous = _view;
        _view = view;
        var toggled = view
            .Networks.ChangedSince(previous.Networks)
            .Where(n => UsesSlaac(view, n) != UsesSlaac(previous, n));
        var affected = toggled.SelectMany(view.GetEndpoints).Select(e => e.Endpoint);
        foreach (var id in view.Endpoints.ChangedSince(previous.Endpoints).Concat(affected))
            Follow(id, now);

        foreach (var endpoint in _nextReads.Where(r => r.Value <= now).Select(r => r.Key).ToList())
        {
            _nextReads.Remove(endpoint);
            Refresh(endpoint, now);
        }

        return _nextReads.Count == 0 ? Timeout.InfiniteTimeSpan : _nextReads.Values.Min() - now;
    }

    /// <summary>Schedules a read, unless an advertisement has only extended the lifetime of a known address.</summary>
    public void OnChange(Ipv6Change change, TimeSpan now)
    {
        foreach (var endpoint in _byNsid.GetValueOrDefault(change.Nsid) ?? [])
        {
            if (change.IsDeleted || !endpoint.Link!.Addresses.Contains(change.Address))
                ScheduleAfterChange(endpoint, now);
        }
    }

    public void OnChangesLost(TimeSpan now)
    {
        foreach (var endpoint in _endpoints.Values)
            ScheduleAfterChange(endpoint, now);
    }

    private static bool UsesSlaac(HostView view, NetworkId network) =>
        view.Networks.GetValueOrDefault(network)?.Spec is { UsesSlaac: true };

    private SlaacSettings? GetSettings(EndpointState? state) =>
        state?.Sandbox?.BootId == _view.Host.BootId
        && _view.Networks.GetValueOrDefault(state!.Network)?.Spec is { } spec
            ? SlaacRules.GetSettings(state, spec)
            : null;

    private void Follow(EndpointId id, TimeSpan now)
    {
        var state = _view.Endpoints.GetValueOrDefault(id);
        var isWanted = GetSettings(state) is not null;
        if (_endpoints.TryGetValue(id, out var known))
        {
            if (isWanted && (known.State.Sandbox, known.State.Joined) == (state!.Sandbox, state.Joined))
            {
                known.State = state;
                if (known.Stage == SetupStage.NeedsSettings)
                    Schedule(known, now);
                return;
            }

            _endpoints.Remove(id);
            _nextReads.Remove(known);
            SetLink(known, null);
        }

        if (isWanted)
            Schedule(_endpoints[id] = new(state!, now), now);
    }

    private void Refresh(WatchedEndpoint endpoint, TimeSpan now)
    {
        var state = endpoint.State;
        var alias = Ownership.SlaveAlias(state.Network, state.Endpoint);
        endpoint.LastRead = now;
        try
        {
            // The reconciler handles a missing link. Its addresses stay recorded, like the allocated ones.
            var link = links.Read(state.Sandbox!, alias);
            if (link is not null)
            {
                SetLink(endpoint, link);
                ContinueSetup(endpoint, link, alias, now);
                if (endpoint.Stage == SetupStage.Done)
                    Record(endpoint, link, now);
            }
            else if (endpoint.Link is null && now - endpoint.Since >= MissingLinkTimeout)
            {
                Warn(endpoint, $"its link is not in {state.Sandbox!.Path}, or that path is not visible to ipvland");
            }

            if (link is null || endpoint.Stage != SetupStage.Done)
                Schedule(endpoint, now + Min(Max((now - endpoint.Since) / 4, MinSetupDelay), MaxSetupDelay));
            else if (MustPoll)
                Schedule(endpoint, now + PollInterval);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Warn(endpoint, e.Message);
            Schedule(endpoint, now + PollInterval);
        }
    }

    private void ContinueSetup(WatchedEndpoint endpoint, SlaacLink link, string alias, TimeSpan now)
    {
        var state = endpoint.State;
        if (endpoint.Stage == SetupStage.Done || !link.IsUp || GetSettings(state) is not { } settings)
            return;
        if (endpoint.Stage == SetupStage.NeedsSettings)
        {
            if (ContainerIdentity.Of(state) is null && now - (endpoint.ReadySince ??= now) < NameTimeout)
                return;
            links.Configure(state.Sandbox!, alias, settings, overwrite: false);
            (endpoint.Stage, endpoint.ReadySince) = (SetupStage.NeedsAddress, null);
        }
        else if (link.Addresses.Any(a => a.IsPermanent || a.Address.Address.IsLinkLocal))
        {
            // An advertised address proves nothing, because the kernel adds it without consulting ipvlan.
            endpoint.Stage = SetupStage.Done;
        }
        else if (link is not { HasIpv6: true, HasCarrier: true })
        {
            endpoint.ReadySince = null;
        }
        else if (now - (endpoint.ReadySince ??= now) >= LinkLocalTimeout)
        {
            HandleDuplicate(endpoint, alias, settings);
        }
    }

    private void HandleDuplicate(WatchedEndpoint endpoint, string alias, SlaacSettings settings)
    {
        var state = endpoint.State;
        if (endpoint.Stage == SetupStage.NeedsAddress)
        {
            links.Configure(state.Sandbox!, alias, settings, overwrite: true);
            (endpoint.Stage, endpoint.ReadySince) = (SetupStage.Retried, null);
            return;
        }

        links.Configure(state.Sandbox!, alias, SlaacRules.WithUniqueSecret(settings, state), overwrite: true);
        endpoint.Stage = SetupStage.Done;
        Warn(endpoint, "another container with the same name has its usual addresses, so it gets different ones");
    }

    private void Record(WatchedEndpoint endpoint, SlaacLink link, TimeSpan now)
    {
        var state = endpoint.State;
        var addresses = SlaacAddresses.Select(link.Addresses, state.Slaac);
        if (addresses == state.Slaac)
            return;
        if (now < endpoint.Budget.NextWrite)
        {
            Warn(endpoint, "they change too often, so changes are recorded late. Check the routers on the LAN");
            Schedule(endpoint, endpoint.Budget.NextWrite);
        }
        else if (record(new(state.Endpoint, state.Sandbox!, addresses)))
        {
            endpoint.Budget.Spend(now);
        }
        else
        {
            Schedule(endpoint, now + PollInterval);
        }
    }

    private void SetLink(WatchedEndpoint endpoint, SlaacLink? link)
    {
        if (endpoint.Link?.Nsid != link?.Nsid)
        {
            if (endpoint.Link is { Nsid: var old } && _byNsid[old].Remove(endpoint) && _byNsid[old].Count == 0)
                _byNsid.Remove(old);
            if (link is not null && !_byNsid.TryAdd(link.Nsid, [endpoint]))
                _byNsid[link.Nsid].Add(endpoint);
        }

        endpoint.Link = link;
    }

    private void ScheduleAfterChange(WatchedEndpoint endpoint, TimeSpan now) =>
        Schedule(endpoint, Max(now + DebounceDelay, endpoint.LastRead + MinReadInterval));

    private void Schedule(WatchedEndpoint endpoint, TimeSpan time) =>
        _nextReads[endpoint] = Min(time, _nextReads.GetValueOrDefault(endpoint, TimeSpan.MaxValue));

    private void Warn(WatchedEndpoint endpoint, string reason)
    {
        var state = endpoint.State;
        var name = state.Names.GetDisplayName(state.Name);
        if (endpoint.Warning != reason)
            warn($"SLAAC addresses of endpoint {state.Endpoint.Short} ({name}): {reason}");
        endpoint.Warning = reason;
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
