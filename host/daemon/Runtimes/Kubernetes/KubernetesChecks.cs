using IpvlanActors.Daemon.Health;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Checks a Kubernetes node for missing features and a misplaced plugin.</summary>
internal static class KubernetesChecks
{
    /// <summary>The kubelet directory, as seen from the host and from a pod in the host's PID namespace.</summary>
    private static readonly string[] KubeletDirectories = ["/var/lib/kubelet", "/proc/1/root/var/lib/kubelet"];

    /// <param name="watchesPolicies">Whether the daemon reads NetworkPolicies, which apply to the pod network.</param>
    public static IEnumerable<HealthCondition> Check(MachineFiles machine, HostView view, bool watchesPolicies)
    {
        var isEnforced = watchesPolicies && view.Networks.Values.Any(n => n.Spec?.Name == PodNetwork.Name);
        if (isEnforced || view.Networks.IsEmpty || !KubeletDirectories.Any(machine.Exists))
            yield break;
        yield return CheckResult.Warning(
            "this is a Kubernetes node, but NetworkPolicy is not enforced on ipvland networks, because "
                + (watchesPolicies ? "none is named pods" : "networkPolicy is off")
                + ". Other controllers see only the traffic that the node forwards",
            "Install the chart with networkPolicy=true and a network named pods, or isolate pods with "
                + "'-o policy=closed' and 'ipvlanctl policy allow'."
        );
    }

    /// <summary>Recognises kube-proxy's ipvs mode by the link that holds the addresses of all Services.</summary>
    public static IEnumerable<HealthCondition> CheckProxyMode(MachineFiles machine, HostView view)
    {
        if (
            view.Networks.Values.Any(n => n.Spec is { HasNat: true })
            && machine
                .ReadLines("/proc/net/dev")
                .Any(l => l.TrimStart().StartsWith("kube-ipvs0:", StringComparison.Ordinal))
        )
        {
            yield return CheckResult.Warning(
                "kube-proxy's ipvs mode is not supported, and this node has its link kube-ipvs0. NetworkPolicies may "
                    + "not apply to Services",
                "Set kube-proxy's mode to iptables or nftables. Then reboot the node, or run 'ip link del kube-ipvs0' "
                    + "and 'ipvsadm --clear'."
            );
        }
    }

    /// <summary>Reports a plugin outside containerd's directories while no container is attached.</summary>
    public static IEnumerable<HealthCondition> CheckPlugin(MachineFiles machine, HostView view)
    {
        if (view.Endpoints.Values.Any(e => e.Sandbox is { Path: not Sandbox.HostPath }))
            yield break;
        var process = machine
            .ListDirectories("/proc")
            .FirstOrDefault(p => machine.ReadFirstLine($"{p}/comm") == "containerd");
        if (process is null)
            yield break;
        var arguments = (machine.ReadFirstLine($"{process}/cmdline") ?? "").Split('\0', '=');
        var config = arguments.SkipWhile(a => a is not ("--config" or "-c")).ElementAtOrDefault(1);
        var directories = machine
            .ReadLines($"{process}/root{config ?? "/etc/containerd/config.toml"}")
            .Select(line => line.Split('#')[0].Split('=', 2, StringSplitOptions.TrimEntries))
            .Where(setting => setting is [var key, _] && key.Split('.')[^1] is "bin_dir" or "bin_dirs")
            .SelectMany(setting => setting[1].Split(['"', '\'']).Where(part => part.StartsWith('/')))
            .DefaultIfEmpty("/opt/cni/bin")
            .ToList();
        if (directories.Exists(d => machine.Exists($"{process}/root{d}/ipvland")))
            yield break;
        yield return CheckResult.Warning(
            $"containerd looks for CNI plugins in {string.Join(" and ", directories)}, where ipvland's is missing",
            $"Set the chart's value cni.binDir={directories[0]}, or the path of the manifest's volume cni-bin."
        );
    }
}
