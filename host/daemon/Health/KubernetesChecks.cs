using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Daemon.Health;

/// <summary>Warns about Kubernetes features that ipvland networks do not implement.</summary>
internal static class KubernetesChecks
{
    /// <summary>The kubelet directory, as seen from the host and from a pod in the host's PID namespace.</summary>
    private static readonly string[] KubeletDirectories = ["/var/lib/kubelet", "/proc/1/root/var/lib/kubelet"];

    public static IEnumerable<HealthCondition> Check(MachineFiles machine, HostView view)
    {
        if (view.Networks.IsEmpty || !KubeletDirectories.Any(machine.Exists))
            yield break;
        yield return CheckResult.Warning(
            "kubernetes",
            "this is a Kubernetes node, but NetworkPolicy is not enforced on ipvland networks because ipvlan traffic "
                + "bypasses the host's firewall",
            "Isolate pods with separate networks, or with '-o ipvlan_flag=private' and firewall rules on the router."
        );
    }
}
