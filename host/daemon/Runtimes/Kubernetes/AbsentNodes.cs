using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>What a host knows about the daemons of all nodes.</summary>
/// <param name="Self">The name of this host's Node.</param>
internal sealed record DaemonPresence(string Self)
{
    /// <summary>Whether this host can connect pods, so that its pod is ready.</summary>
    public bool IsReady { get; init; }

    /// <summary>Whether this host must taint Nodes: it runs the registry, or knows no host that does.</summary>
    public bool IsResponsible { get; init; }

    /// <summary>The names of the registered hosts that this host cannot reach.</summary>
    public ImmutableHashSet<string> Unreachable { get; init; } = [];
}

/// <summary>
/// Sets the <see cref="NodeTaint"/> on Nodes whose daemon is gone, and removes it again. An unreachable host may only
/// be cut off from this one, so its Node is tainted only if the API server also lists no ready pod for it.
/// </summary>
internal sealed class AbsentNodes(KubernetesApi api, TimeProvider clock, ILoggingAdapter log)
{
    /// <summary>Also the time before the first check, so that a restart or a rolling update taints nothing.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    /// <summary>The time at which each unreachable host was lost or last checked.</summary>
    private readonly Dictionary<string, long> _absent = [];

    /// <summary>The Nodes that this host has tainted, or has tried to.</summary>
    private readonly HashSet<string> _tainted = [];

    private long? _selfCheckedAt;

    public async Task Update(DaemonPresence presence, CancellationToken stop)
    {
        foreach (var name in _absent.Keys.Except(presence.Unreachable).ToList())
            _absent.Remove(name);
        foreach (var name in presence.Unreachable)
            _absent.TryAdd(name, clock.GetTimestamp());

        // The host that set the taint may be gone, or may not reach this one.
        if (presence.IsReady && (_selfCheckedAt is not { } time || clock.GetElapsedTime(time) >= 2 * CheckInterval))
        {
            await Release(presence.Self, stop);
            _selfCheckedAt = clock.GetTimestamp();
        }

        foreach (var name in _tainted.Except(presence.Unreachable).ToList())
            await Release(name, stop);

        var due = _absent.Where(a => presence.IsResponsible && clock.GetElapsedTime(a.Value) >= CheckInterval);
        foreach (var (name, _) in due.ToList())
        {
            await (await HasReadyPod(name, stop) ? Release(name, stop) : Taint(name, stop));
            _absent[name] = clock.GetTimestamp();
        }
    }

    private async Task Taint(string name, CancellationToken stop)
    {
        _tainted.Add(name);
        if (await NodeTaint.Set(api, name, isTainted: true, stop))
            log.Warning("added the taint {Taint} to Node {Name}, which has no ready ipvland pod", NodeTaint.Key, name);
    }

    private async Task Release(string name, CancellationToken stop)
    {
        if (await NodeTaint.Set(api, name, isTainted: false, stop))
            log.Info("removed the taint {Taint} from Node {Name}", NodeTaint.Key, name);
        _tainted.Remove(name);
    }

    private async Task<bool> HasReadyPod(string name, CancellationToken stop)
    {
        var path =
            $"api/v1/namespaces/{api.Namespace}/pods?labelSelector=app.kubernetes.io/name%3Dipvland"
            + $"&fieldSelector=spec.nodeName%3D{Uri.EscapeDataString(name)}";
        return (await api.List(path, "", IsReady, stop)).Items.Contains(true);

        static bool IsReady(JsonNode pod) =>
            pod["metadata"]?["deletionTimestamp"] is null
            && (pod["status"]?["conditions"] as JsonArray ?? []).Any(c =>
                (string?)c?["type"] == "Ready" && (string?)c["status"] == "True"
            );
    }
}
