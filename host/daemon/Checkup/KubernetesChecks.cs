using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Warns about Kubernetes features that ipvland networks do not implement.</summary>
internal static class KubernetesChecks
{
    /// <summary>The kubelet directory, as seen from the host and from a pod in the host's PID namespace.</summary>
    private static readonly string[] Kubelet = ["/var/lib/kubelet", "/proc/1/root/var/lib/kubelet"];

    public static IEnumerable<DoctorFinding> Of(MachineFiles machine, HostView view)
    {
        if (view.Networks.IsEmpty || !Kubelet.Any(machine.Exists))
            yield break;
        yield return Finding.Warning(
            "kubernetes",
            "this machine is a node of Kubernetes, and no NetworkPolicy is enforced in networks of ipvland: ipvlan "
                + "passes packets below the host's firewall",
            "keep pods apart by networks of their own, or by -o ipvlan_flag=private and rules on the router."
        );
    }
}
