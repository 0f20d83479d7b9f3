using System.Diagnostics;
using IpvlanActors.Netlink.Serving;
using IpvlanActors.Netlink.Slaac;
using IpvlanActors.Runtime.Slaac;

namespace IpvlanActors.Daemon.Features.Slaac;

/// <summary>
/// Runs <see cref="SlaacWatcher"/> on a thread of its own. It opens no socket and ignores joins until a network has
/// <c>addresses6=slaac</c>.
/// </summary>
internal sealed class SlaacService(Node node)
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The pause between passes, which batches the changes of a burst of joins or advertisements.</summary>
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(20);

    public Job Job =>
        new("the SLAAC watcher", Serve)
        {
            WaitUntilNeeded = stop => NetworkWorker.WaitForNetwork(Models, n => n.UsesSlaac, stop),
        };

    private ReadModels Models => node.Context.ReadModels;

    private async Task Serve(CancellationToken stop)
    {
        using var monitor = new ContainerAddressMonitor();
        if (!monitor.IsListening)
        {
            node.System.Log.Warning(
                "ipvland lacks CAP_NET_BROADCAST, so it polls SLAAC addresses every {Seconds} s",
                SlaacWatcher.PollInterval.TotalSeconds
            );
        }

        await NetworkWorker.Run(() => Models.View.NextChange, () => Watch(monitor, stop), monitor.Wake, stop);
    }

    private void Watch(ContainerAddressMonitor monitor, CancellationToken stop)
    {
        using var links = new SlaacLinks(NamespaceListeners.Locate);
        var clock = Stopwatch.StartNew();
        var watcher = new SlaacWatcher(
            links,
            command => Record(command, stop),
            text => node.System.Log.Warning("{Text}", text)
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
        node.Ask(Principal.Node, command, CommandTimeout, stop).GetAwaiter().GetResult().Refused is null;
#pragma warning restore VSTHRD002
}
