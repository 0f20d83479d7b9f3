using IpvlanActors.Daemon.Services.Docker.Engine;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Starts the containers that have a restart policy but got no address: for lack of a DHCP lease, because the
/// host was fenced or had lost the network, or because the registry was needed and down. dockerd applies the policy
/// when a container exits and once at boot, and never retries a start that failed. Containers that a
/// plugin refused for any other reason are reported.
/// </summary>
/// <remarks>
/// dockerd stores the error of a failed start with the container until the next start. That record identifies the
/// containers, so none is started that a user has stopped, and a restart of ipvland loses nothing.
/// </remarks>
internal sealed class DockerStartRetrier(ReadModels models, DockerApi api, ILoggingAdapter log)
{
    private const string Source = "docker starts";

    /// <summary>dockerd's prefix for the error of a plugin.</summary>
    private const string PluginError = "remote: ";

    /// <summary>The refusals after which a start is retried. Their errors for Docker include the code.</summary>
    public static readonly ImmutableArray<string> ResumableCodes =
    [
        RefusalCodes.Fenced,
        RefusalCodes.NetworkUnknown,
        RefusalCodes.RegistryUnreachable,
    ];

    private HashSet<NetworkId> _failing = [];
    private (bool IsFenced, bool IsRegistryDown) _host;
    private Task<bool> _lastStart = Task.FromResult(false);

    /// <summary>Whether the last pass reported a container that only a user can start.</summary>
    public bool HasRefused { get; private set; }

    /// <summary>Returns whether a cause of failed starts has begun or ended since the last call.</summary>
    public bool DetectChange()
    {
        var (previous, previousHost) = (_failing, _host);
        _host = (models.IsFenced, models.IsRegistryDown);
        _failing = [.. GetNetworks().Select(n => n.Network).Where(n => LeaseConditions.IsFailing(n, models))];
        return !_failing.SetEquals(previous) || (_host != previousHost && GetNetworks().Any());
    }

    /// <summary>
    /// Starts the waiting containers whose cause has ended. Reports those that wait for a lease until they run.
    /// </summary>
    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected a query.</exception>
    public async Task Retry(CancellationToken stop)
    {
        var waiting = new Dictionary<string, Task<bool>>();
        var resumed = new Dictionary<string, Task<bool>>();
        var refused = new Dictionary<string, HealthCondition>();
        foreach (var network in GetNetworks())
        {
            var isFailing = LeaseConditions.IsFailing(network.Network, models);
            var exited = $$"""{"status":["exited"],"network":["{{network.Binding!.Key}}"]}""";
            foreach (var (id, _) in await api.ListContainers(exited))
            {
                if (await api.InspectContainer(id) is not { } container)
                    continue;
                var name = container.Name.TrimStart('/');
                if (IsWaiting(container, network) && !waiting.ContainsKey(name))
                    waiting[name] = isFailing ? Task.FromResult(false) : Start(id, name);
                else if (CanResume(container) && !resumed.ContainsKey(name))
                    resumed[name] = Start(id, name);
                else if (IsRefused(container))
                    refused[name] = CreateRefusedCondition(name, container.State!.Error!);
            }
        }

        var reports = refused.Where(r => !waiting.ContainsKey(r.Key)).Select(r => r.Value).ToList();
        HasRefused = reports.Count > 0;
        models.Reported.Set(Source, [.. reports, .. waiting.Keys.Select(CreateCondition)]);
        Task starts = Task.WhenAll(waiting.Values.Concat(resumed.Values));
        await starts.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var stopped = waiting.Where(w => w.Value is not { IsCompletedSuccessfully: true, Result: true });
        models.Reported.Set(Source, [.. reports, .. stopped.Select(w => CreateCondition(w.Key))]);
    }

    internal static bool IsWaiting(DockerContainer container, HostNetworkState network) =>
        HasFailedWith(container, LeaseConditions.GetFailurePrefix(network));

    private bool CanResume(DockerContainer container) =>
        !models.IsFenced
        && ResumableCodes.Any(code =>
            HasFailedWith(container, $"[{code}]")
            && !(code == RefusalCodes.RegistryUnreachable && models.IsRegistryDown)
        );

    private static bool IsRefused(DockerContainer container) =>
        HasFailedWith(container, PluginError) && !ResumableCodes.Any(code => HasFailedWith(container, $"[{code}]"));

    private static bool HasFailedWith(DockerContainer container, string cause) =>
        container.HostConfig.RestartPolicy?.Name is not (null or "" or "no")
        && container.State is { Status: "exited", Error: { } error }
        && error.Contains(cause, StringComparison.Ordinal);

    private IEnumerable<HostNetworkState> GetNetworks() =>
        models.View.Current.Networks.Values.Where(n => n.Binding is { IsRemoved: false });

    /// <summary>Starts containers one at a time, so that <see cref="StartingContainers"/> can identify each.</summary>
    /// <returns>Whether the container was started.</returns>
    private Task<bool> Start(string id, string name) => _lastStart = StartAfter(_lastStart, id, name);

    private async Task<bool> StartAfter(Task previous, string id, string name)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await api.StartContainer(id);
            log.Info("started container {Container}, which was waiting for an address", name);
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            log.Warning("failed to start container {Container}: {Cause}", name, e.Message);
            return false;
        }
    }

    private static HealthCondition CreateRefusedCondition(string name, string error) =>
        HealthCondition.Warning(
            HealthCodes.ContainerStopped,
            $"container {name} is stopped despite its restart policy: {error.Split(PluginError, 2)[1].TrimEnd('.')}",
            $"Fix the cause and run 'docker start {name}', or run 'docker update --restart=no {name}'."
        );

    private static HealthCondition CreateCondition(string name) =>
        HealthCondition.Warning(
            HealthCodes.LeaseFailed,
            $"container {name} is stopped because it got no DHCP lease",
            $"ipvland starts it when leases are available. To prevent that, run 'docker update --restart=no {name}'."
        );
}
