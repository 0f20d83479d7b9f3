using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Policy;

internal sealed partial class FilterReconciler
{
    public IEnumerable<HealthCondition> GetConditions()
    {
        foreach (var (endpoint, installed) in _installed)
        {
            if (installed.Result?.Fault is { } fault)
            {
                yield return Unenforced($"the filters of {GetName(endpoint)} are outdated or missing", fault);
            }
            else if (_overdue.Contains(endpoint))
            {
                yield return HealthCondition.Error(
                    HealthCodes.PolicyUnenforced,
                    $"{GetName(endpoint)} has no filters{(_quarantines.Contains(endpoint) ? " and is blocked" : "")}, "
                        + "because ipvland cannot see "
                        + installed.Container.Sandbox.Path,
                    "Unless its container is still starting, run ipvland in dockerd's mount namespace, or remove the "
                        + "endpoint if the container is gone."
                );
            }
        }

        if (!_models.UnsupportedFilters.Current.IsEmpty && _probe?.Fault is { } unsupported)
            yield return Unenforced("no container can join a network that needs policy filters", unsupported);
        if (_host.Fault is { } hostFault)
            yield return Unenforced("the host's policy table is outdated or missing", hostFault);
        if (_shared.Fault is { } sharedFault)
            yield return Unenforced("the containers' filters lack some members of L2 networks", sharedFault);
        if (_quarantines.Fault is { } quarantineFault)
            yield return Unenforced("the table that blocks starting containers is outdated", quarantineFault);
        foreach (var place in _gaps.Where(g => HasPassed(g.Value, GapLifetime)).Select(g => g.Key).ToList())
            _gaps.Remove(place);
        foreach (var place in _gaps.Keys)
        {
            yield return HealthCondition.Warning(
                HealthCodes.PolicyRestored,
                $"the filters of {place} were missing or changed for a time, and have been restored",
                "Check for containers with NET_ADMIN and for firewall reloads. Docker before 28 can also start a "
                    + "container before its filters exist. A closed one is blocked for that time."
            );
        }

        if (_hostWasOpen is { } started && !HasPassed(started, GapLifetime))
        {
            yield return HealthCondition.Warning(
                HealthCodes.PolicyRestored,
                "the host's own policy table was installed only when ipvland started",
                "Check whether the firewall was reloaded while ipvland was stopped."
            );
        }

        if (_podsWereOpen is { } found && !HasPassed(found, GapLifetime))
        {
            yield return HealthCondition.Warning(
                HealthCodes.PolicyRestored,
                "some pods got their filters only when ipvland started, as is expected if networkPolicy was off",
                "If it was on, check for pods with NET_ADMIN."
            );
        }

        if (_untracked is var (cause, name, at) && !HasPassed(at, GapLifetime))
        {
            yield return HealthCondition.Warning(
                HealthCodes.PolicyUntracked,
                $"allowed connections that were already open, such as those of {name}, may stall: {cause.Text}",
                cause.SuggestedFix ?? "Load the module nf_conntrack_netlink, and let the applications reconnect."
            );
        }

        static HealthCondition Unenforced(string text, KernelFault fault) =>
            HealthCondition.Error(HealthCodes.PolicyUnenforced, $"{text}: {fault.Text}", fault.SuggestedFix ?? "");
    }
}
