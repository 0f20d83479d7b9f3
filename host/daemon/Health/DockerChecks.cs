using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Daemon.Health;

/// <summary>Warns about Docker features that ipvland networks do not implement.</summary>
internal static class DockerChecks
{
    public static IEnumerable<HealthCondition> CheckPublishedPorts(HostView view) =>
        from endpoint in view.Endpoints.Values
        let note = PublishedPorts.GetNotice(endpoint)
        where note is not null
        let network = view.Networks.GetValueOrDefault(endpoint.Network)?.Spec?.Name
        select CheckResult.Warning(
            "docker",
            $"endpoint {endpoint.Name} of network {network}: {note}",
            "Omit -p, or use a network that was created with '-o nat=on'. If only the host must reach its containers, "
                + $"run 'ipvlanctl network update -o host_access=true {network}'."
        );
}
