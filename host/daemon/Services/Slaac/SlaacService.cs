using System.Diagnostics;
using IpvlanActors.Daemon.Services.Dns;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Netlink.Changes;
using IpvlanActors.Netlink.Links;

namespace IpvlanActors.Daemon.Services.Slaac;

/// <summary>
/// Runs <see cref="SlaacWatcher"/> on a thread of its own. It opens no socket and ignores joins until a network has
/// <c>addresses6=slaac</c>.
/// </summary>
internal sealed class SlaacService : IAsyncDisposable
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The pause between passes, which batches the changes of a burst of joins or advertisements.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(20);

    private readonly Node _node;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public SlaacService(Node node)
    {
        _node = node;
        _running = Run(_stop.Token);
    }

    private ReadModels Models => _node.Context.ReadModels;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task Run(CancellationToken stop)
    {
        await WaitUntilNeeded(stop);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Serve(stop);
            }
            catch (Exception e)
            {
                if (!stop.IsCancellationRequested)
                    _node.System.Log.Error(e, "failed to watch SLAAC addresses. Retrying");
                await Task.Delay(RestartDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task WaitUntilNeeded(CancellationToken stop)
    {
        if (Models.View.Current.Networks.Values.Any(n => n.Spec is { UsesSlaac: true }))
            return;
        for (var known = Catalogue.Empty.Networks; !stop.IsCancellationRequested; )
        {
            var change = Models.Catalogue.NextChange;
            var networks = Models.Catalogue.Current.Networks;
            if (networks.ChangedSince(known).Any(id => networks.GetValueOrDefault(id) is { Spec.UsesSlaac: true }))
                return;
            known = networks;
            await change.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task Serve(CancellationToken stop)
    {
        using var monitor = new ContainerAddressMonitor();
        if (!monitor.IsListening)
        {
            _node.System.Log.Warning(
                "ipvland lacks CAP_NET_BROADCAST, so it polls SLAAC addresses every {Seconds} s",
                SlaacWatcher.PollInterval.TotalSeconds
            );
        }

        var change = Models.View.NextChange;
        var worker = Task.Factory.StartNew(
            () => Watch(monitor, stop),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        do
        {
            Task next = Task.WhenAny(change, worker);
            await next.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            change = Models.View.NextChange;
            monitor.Wake();
        } while (!stop.IsCancellationRequested && !worker.IsCompleted);

        monitor.Wake();
        await worker;
    }

    private void Watch(ContainerAddressMonitor monitor, CancellationToken stop)
    {
        using var links = new SlaacLinks(ContainerListeners.Locate);
        var clock = Stopwatch.StartNew();
        var watcher = new SlaacWatcher(
            links,
            command => Record(command, stop),
            text => _node.System.Log.Warning("{Text}", text)
        )
        {
            MustPoll = !monitor.IsListening,
        };
        do
        {
            var timeout = watcher.Update(Models.View.Current, clock.Elapsed);
            if (!monitor.Wait(timeout, change => watcher.OnChange(change, clock.Elapsed)))
                watcher.OnChangesLost(clock.Elapsed);
        } while (!stop.WaitHandle.WaitOne(BatchDelay));
    }

    /// <summary>Waits for each write, so that a new prefix in every container cannot fill the command queue.</summary>
#pragma warning disable VSTHRD002 // Watch runs on a thread of its own
    private bool Record(RecordSlaacCommand command, CancellationToken stop) =>
        _node.Ask(Principal.Node, command, CommandTimeout, stop).GetAwaiter().GetResult().Refused is null;
#pragma warning restore VSTHRD002
}
