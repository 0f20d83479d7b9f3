using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Dns;

/// <summary>
/// Runs the DNS listeners of the host and its containers. It starts no thread and ignores joins until a network has
/// <c>dns=on</c> or ipvland.dns.bind is set.
/// </summary>
public sealed class DnsService(ReadModels models, DnsSettings settings, ILoggingAdapter log)
{
    private const int MaxListedFailures = 5;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    internal DaemonService Service =>
        new(nameof(DnsService), Run)
        {
            WaitUntilNeeded = settings.Addresses.IsEmpty
                ? stop => NetworkWorker.WaitForNetwork(models, n => n.HasDns, stop)
                : null,
            RetryDelay = RetryInterval,
            DescribeFailure = e =>
                HealthCondition.Error(HealthCodes.ListenerFailed, $"the DNS server failed: {e.Message}"),
        };

    /// <summary>Serves until it is cancelled, and completes when all sockets are closed.</summary>
    public async Task Run(CancellationToken stop)
    {
        using var wakeUp = new AutoResetEvent(false);
        await NetworkWorker.Run(models, () => UpdateListeners(wakeUp, stop), () => wakeUp.Set(), stop);
    }

    private void UpdateListeners(AutoResetEvent wakeUp, CancellationToken stop)
    {
        using var server = new DnsServer(models, settings.RateLimit, e => log.Error(e, "failed to answer a DNS query"));
        using var host = new HostListeners(server, settings);
        using var containers = new ContainerListeners(server);
        while (!stop.IsCancellationRequested)
        {
            var hostFailures = host.Open();
            var timeout = containers.Update(models.View.Current);
            models.Reported.Set(nameof(DnsService), [.. Describe(hostFailures, [.. containers.Failures])]);
            wakeUp.WaitOne(hostFailures.Count > 0 && timeout == Timeout.InfiniteTimeSpan ? RetryInterval : timeout);
        }
    }

    private static IEnumerable<HealthCondition> Describe(List<string> hostFailures, List<string> containerFailures)
    {
        if (hostFailures.Count > 0)
        {
            yield return HealthCondition.Error(
                HealthCodes.ListenerFailed,
                $"ipvland.dns.bind: failed to listen on {string.Join(", ", hostFailures)}",
                "Free the port, or bind to an address of this host. ipvland retries automatically."
            );
        }

        if (containerFailures.Count > 0)
        {
            var listed = string.Join(", ", containerFailures.Order(StringComparer.Ordinal).Take(MaxListedFailures));
            yield return HealthCondition.Warning(
                HealthCodes.ListenerFailed,
                $"failed to serve DNS on {ContainerListeners.Address} for {containerFailures.Count} endpoint(s): "
                    + listed,
                "If a container runs a DNS server, bind that server to the container's own address instead of 0.0.0.0."
            );
        }
    }
}
