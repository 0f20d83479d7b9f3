using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Daemon.Services.Dns;

/// <summary>
/// Runs the DNS listeners of the host and its containers. It starts no thread and ignores joins until a network has
/// <c>dns=on</c> or ipvland.dns.bind is set.
/// </summary>
public sealed class DnsService : IAsyncDisposable
{
    private const int MaxListedFailures = 5;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    private readonly ReadModels _models;
    private readonly DnsSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly Action<ImmutableArray<HealthCondition>> _report;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private ImmutableArray<HealthCondition> _reported = [];

    /// <param name="report">Receives the current health conditions whenever they change.</param>
    public DnsService(
        ReadModels models,
        DnsSettings settings,
        ILoggingAdapter log,
        Action<ImmutableArray<HealthCondition>> report
    )
    {
        (_models, _settings, _log, _report) = (models, settings, log, report);
        _running = Run(_stop.Token);
    }

    /// <summary>Stops serving, and completes when all sockets are closed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task Run(CancellationToken stop)
    {
        await WaitUntilNeeded(stop);
        if (stop.IsCancellationRequested)
            return;

        // Entering a namespace blocks, so the listeners are managed on a thread that no actor needs.
        using var wakeUp = new AutoResetEvent(false);
        var change = _models.View.NextChange;
        var worker = Task.Factory.StartNew(
            () => ManageListeners(wakeUp, stop),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        while (!stop.IsCancellationRequested)
        {
            await change.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            change = _models.View.NextChange;
            wakeUp.Set();
        }

        wakeUp.Set();
        await worker;
    }

    private async Task WaitUntilNeeded(CancellationToken stop)
    {
        if (!_settings.Addresses.IsEmpty || _models.View.Current.Networks.Values.Any(n => n.Spec is { HasDns: true }))
            return;
        for (var known = Catalogue.Empty.Networks; !stop.IsCancellationRequested; )
        {
            var change = _models.Catalogue.NextChange;
            var networks = _models.Catalogue.Current.Networks;
            if (networks.ChangedSince(known).Any(id => networks.GetValueOrDefault(id) is { Spec.HasDns: true }))
                return;
            known = networks;
            await change.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Restarts the listeners after an unexpected failure, such as running out of file descriptors.</summary>
    private void ManageListeners(AutoResetEvent wakeUp, CancellationToken stop)
    {
        do
        {
            try
            {
                UpdateListeners(wakeUp, stop);
            }
            catch (Exception e)
            {
                Report([HealthCondition.Error(HealthCodes.ListenerFailed, $"the DNS server failed: {e.Message}")]);
            }
        } while (!stop.WaitHandle.WaitOne(RetryInterval));
    }

    private void UpdateListeners(AutoResetEvent wakeUp, CancellationToken stop)
    {
        using var server = new DnsServer(_models, _settings.RateLimit, e =>
            _log.Error(e, "failed to answer a DNS query")
        );
        using var host = new HostListeners(server, _settings);
        using var containers = new ContainerListeners(server);
        while (!stop.IsCancellationRequested)
        {
            var hostFailures = host.Open();
            var timeout = containers.Update(_models.View.Current);
            Report([.. Describe(hostFailures, [.. containers.Failures])]);
            wakeUp.WaitOne(hostFailures.Count > 0 && timeout == Timeout.InfiniteTimeSpan ? RetryInterval : timeout);
        }
    }

    private void Report(ImmutableArray<HealthCondition> conditions)
    {
        if (!conditions.SequenceEqual(_reported))
            _report(_reported = conditions);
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
