using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Networks;

/// <summary>Finds the endpoints whose namespace is gone, or that exist only in a restored journal.</summary>
internal static class VanishedSandboxes
{
    public static IEnumerable<SandboxGone> Find(KernelReport report, NodeContext node)
    {
        var endpoints = node.View.Current.Endpoints;

        // A reboot destroys the links given to a container runtime, even if their namespace path exists again.
        var rebooted = endpoints
            .Values.Where(e => e is { IsHandedOver: true, IsJoined: true } && e.Sandbox!.BootId != node.BootId)
            .Select(e => e.Endpoint);

        // An endpoint may have moved to another namespace since the kernel was scanned.
        var missing = report.Observed.Sandboxes.Where(s => !s.Exists).Select(s => s.Sandbox).ToHashSet();
        var gone = report.VanishedEndpoints.Where(e =>
            endpoints.GetValueOrDefault(e)?.Sandbox is { } sandbox && missing.Contains(sandbox)
        );
        var stale = (report.Stale ?? []).Where(e => endpoints.GetValueOrDefault(e) is { IsJoined: true });
        return gone.Concat(rebooted)
            .Concat(stale)
            .Select(e => new SandboxGone(endpoints[e].Network, e, endpoints[e].Sandbox!));
    }
}
