using IpvlanActors.Daemon.Runtimes.Podman;
using IpvlanActors.Runtime.Dns;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Runs the DNS listeners of the host and its containers. It starts no thread and ignores joins until a network has
/// <c>dns=on</c> or a policy, or ipvland.dns.bind is set.
/// </summary>
public sealed class DnsService(ReadModels models, DnsSettings settings, ILoggingAdapter log)
{
    private const int MaxListedFailures = 5;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>Receives <see cref="NamespaceDeleted"/> and <see cref="ResolverBlockChanged"/>.</summary>
    public EventStream? Events { get; init; }

    internal PodmanObserver? Podman { get; init; }

    internal Job Job =>
        new(nameof(DnsService), Run)
        {
            WaitUntilNeeded = settings.Addresses.IsEmpty ? WaitForNetwork : null,
            RetryDelay = RetryInterval,
            DescribeFailure = e =>
                HealthCondition.Error(HealthCodes.ListenerFailed, $"the DNS server failed: {e.Message}"),
        };

    /// <summary>Serves until it is cancelled, and completes when all sockets are closed.</summary>
    public async Task Run(CancellationToken stop)
    {
        using var wakeUp = new AutoResetEvent(false);
        try
        {
            await NetworkWorker.Run(NextChange, () => UpdateListeners(wakeUp, stop), () => wakeUp.Set(), stop);
        }
        finally
        {
            models.Dns.Stop();
        }

        Task NextChange() => Task.WhenAny(models.View.NextChange, models.Dns.Policy.NextChange);
    }

    private Task WaitForNetwork(CancellationToken stop)
    {
        models.Dns.Report(HostView.Empty); // The first join can arrive before the service starts.
        return NetworkWorker.WaitForNetwork(models, n => DnsProgress.NeedsListener(n, isDocker: true), stop);
    }

    private void UpdateListeners(AutoResetEvent wakeUp, CancellationToken stop)
    {
        using var server = new DnsServer(models, settings.RateLimit, e => log.Error(e, "failed to answer a DNS query"))
        {
            Events = Events,
            Podman = Podman,
        };
        using var host = new HostListeners(server, settings);
        using var containers = new ContainerListeners(server);
        while (!stop.IsCancellationRequested)
        {
            var hostFailures = host.Open();
            var view = models.View.Current;
            var timeout = containers.Update(view);
            models.Dns.Report(view);
            models.Reported.Set(nameof(DnsService), [.. Describe(hostFailures, containers)]);
            wakeUp.WaitOne(hostFailures.Count > 0 && timeout == Timeout.InfiniteTimeSpan ? RetryInterval : timeout);
        }
    }

    private static IEnumerable<HealthCondition> Describe(List<string> hostFailures, ContainerListeners containers)
    {
        if (hostFailures.Count > 0)
        {
            yield return HealthCondition.Error(
                HealthCodes.ListenerFailed,
                $"ipvland.dns.bind: failed to listen on {string.Join(", ", hostFailures)}",
                "Free the port, or bind to an address of this host. ipvland retries automatically."
            );
        }

        if (containers.CaptureFailures.ToList() is { Count: > 0 } uncaptured)
        {
            yield return HealthCondition.Warning(
                HealthCodes.DnsCaptureFailed,
                $"failed to capture the DNS queries of {Summarize(uncaptured)}. They resolve container names only "
                    + $"through the server {ContainerResolver.Address}",
                "Use Linux 5.12 or later with the modules nf_tables, nft_chain_nat, nft_nat, nft_ct and "
                    + $"nf_conntrack_netlink, or make {ContainerResolver.Address} the containers' first DNS server."
            );
        }

        if (containers.Unenforced.Count > 0)
        {
            yield return HealthCondition.Error(
                HealthCodes.PolicyUnenforced,
                $"Docker resolves external names without a rule for {Summarize(containers.Unenforced)}",
                "Fix the cause, or allow the lookups with 'ipvlanctl policy allow NETWORK SERVER 53/udp 53/tcp' for "
                    + "each server in the host's /etc/resolv.conf."
            );
        }

        if (containers.Failures.ToList() is { Count: > 0 } unserved)
        {
            yield return HealthCondition.Warning(
                HealthCodes.ListenerFailed,
                $"failed to serve DNS on {ContainerResolver.Address} for {Summarize(unserved)}",
                "If the address is in use, bind the container's DNS server to its own address instead of 0.0.0.0."
            );
        }
    }

    private static string Summarize(List<string> failures) =>
        $"{failures.Count} endpoint(s): "
        + string.Join(", ", failures.Order(StringComparer.Ordinal).Take(MaxListedFailures));
}
