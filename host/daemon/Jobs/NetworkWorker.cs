namespace IpvlanActors.Daemon.Jobs;

/// <summary>Supports the jobs that work inside the containers of networks that have a certain option.</summary>
internal static class NetworkWorker
{
    /// <summary>Waits for a network that matches. It watches the catalogue, so that joins do not wake it.</summary>
    public static async Task WaitForNetwork(
        INetworkModels models,
        Func<NetworkSpec, bool> isMatch,
        CancellationToken stop
    )
    {
        if (models.View.Current.Networks.Values.Any(n => n.Spec is { } spec && isMatch(spec)))
            return;
        for (var known = Catalogue.Empty.Networks; ; )
        {
            var change = models.Catalogue.NextChange;
            var networks = models.Catalogue.Current.Networks;
            if (networks.ChangedSince(known).Any(id => networks.GetValueOrDefault(id) is { } n && isMatch(n.Spec)))
                return;
            known = networks;
            await change.WaitAsync(stop);
        }
    }

    /// <summary>Runs a loop on a thread of its own, because entering a namespace blocks.</summary>
    /// <param name="wake">Interrupts the loop's wait. Called after each change, and when stopping.</param>
    public static async Task Run(Func<Task> nextChange, Action loop, Action wake, CancellationToken stop)
    {
        var change = nextChange();
        var worker = Task.Factory.StartNew(
            loop,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        while (!stop.IsCancellationRequested && !worker.IsCompleted)
        {
            Task next = Task.WhenAny(change, worker);
            await next.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            change = nextChange();
            wake();
        }

        wake();
        await worker;
    }
}
