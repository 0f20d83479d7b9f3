using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Identity;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Runtimes.Cni;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Runtimes.Kubernetes;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Cli;

/// <summary>
/// <c>ipvland</c>: runs a node. Exits with 0 when stopped, 1 if startup failed, or 2 if the configuration is invalid.
/// </summary>
public static class NodeCommand
{
    internal const string DefaultConfigFile = "/etc/ipvland/ipvland.conf";

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(20);

    public static async Task<int> Run(
        string? configFile,
        string? data,
        string? socket,
        CancellationToken cancellationToken
    )
    {
        var started = Stopwatch.GetTimestamp();
        DaemonSettings? settings = null;
        try
        {
            using var reloads = new ReloadSignal();
            configFile ??= FindConfigFile();
            var config = HoconFiles.Load(configFile, Environment.GetEnvironmentVariables());
            settings = DaemonSettings.Read(config, data, socket);
            SystemTrustStore.HideIfUnused(settings);
            foreach (var message in PrivateFiles.Protect(configFile, settings.JournalPath))
                Stderr.Warn(message);
            using var namespaceLock = NamespaceLock.Acquire(NamespaceLock.DefaultTimeout);
            while (await RunNode(config, (configFile, data, socket), reloads, started, cancellationToken) is { } next)
            {
                (config, started) = (next, Stopwatch.GetTimestamp());
                await SqliteDatabase.WhenClosed(settings.JournalPath).WaitAsync(CloseTimeout, CancellationToken.None);
            }

            return 0;
        }
        catch (ConfigException e)
        {
            var problems = ConfigCheck.FindProblems(configFile, Environment.GetEnvironmentVariables(), data);
            foreach (var problem in problems.Count > 0 ? problems : [e.Message])
                Stderr.Fail(problem);
            await NetworkCondition.ReportFailedStart(e.Message, cancellationToken);
            return 2;
        }
        catch (Exception e)
        {
            var message = $"{GetErrorMessage(e)} {DiskChecks.DescribeFullDisk(settings?.Data)}".TrimEnd();
            Stderr.Fail($"cannot start: {message}");
            await NetworkCondition.ReportFailedStart(message, cancellationToken);
            return 1;
        }
    }

    /// <summary>Returns the default configuration file, or null if it does not exist.</summary>
    internal static string? FindConfigFile() => File.Exists(DefaultConfigFile) ? DefaultConfigFile : null;

    /// <summary>Runs a node until it is stopped, has left its cluster or needs a new ID or name.</summary>
    /// <returns>The configuration with which to start a node with a new identity, or null to exit.</returns>
    private static async Task<SettingValues?> RunNode(
        SettingValues config,
        (string? ConfigFile, string? Data, string? Socket) options,
        ReloadSignal reloads,
        long started,
        CancellationToken cancellationToken
    )
    {
        var (configFile, data, socket) = options;
        var settings = DaemonSettings.Read(config, data, socket);
        StartReserve.Release(settings.Data);
        new EnrolmentStore(settings.Data).CompleteMerge();
        EnrolmentStore.CompleteLeave(settings);
        Directory.CreateDirectory(settings.Data);
        var identity = new IdentityChange(settings.Data, Stderr.Warn);
        await identity.Apply(MachineFacts.Read(settings.Data));
        settings = DaemonSettings.Read(config, data, socket); // A new identity has no enrolment.
        await using var journal = new JournalShutdown(settings.JournalPath);
        await using var docker = await DockerIntegration.Open(settings.Docker, settings.Data);
        DaemonContext? daemon = null;
        var node = await Composition.Start(settings, () => daemon, docker?.PluginCalled ?? Task.CompletedTask);
        daemon = new DaemonContext(node, settings, started, DateTimeOffset.UtcNow);
        daemon.Reload = new(daemon, config, configFile, data, socket);

        // The runner stops everything in reverse order. The jobs for containers run until the node has stopped.
        await using var jobs = new JobRunner(node);
        foreach (var feature in Feature.All)
            feature.StartContainerJobs(daemon, jobs);
        jobs.Start(
            new("the neighbour responder", new HostNeighbourResponder(node.Context.ReadModels, node.System.Log).Run)
        );
        jobs.Start(new AdoptionFile(node.Context.ReadModels, settings.Data).Job);
        daemon.Podman.Start(jobs);
        jobs.OnShutdown(async () =>
        {
            await node.Stop();
            journal.IsNodeStopped = true;
        });
        daemon.Kubernetes = settings.Kubernetes is null ? null : new(daemon, jobs);
        foreach (var feature in Feature.All)
            feature.StartJobs(daemon, jobs);
        await OpenApis(daemon, docker, jobs);
        using var telemetry = new NodeTelemetry(daemon, enableScraping: settings.ServesMetrics);
        await WebListeners.Open(daemon, telemetry, jobs);
        node.System.ActorOf(Props.Create<WatchdogActor>((Action)Systemd.NotifyWatchdog), "pulse");
        node.System.ActorOf(Props.Create<TunnelEchoActor>(node.Context), "tunnel-echo");
        Systemd.NotifyReady();
        reloads.Start(daemon.Reload);
        jobs.Start(StartReserve.CreateJob(settings.Data));
        new HealthMonitor(daemon, KernelChecks.Probe).Start(jobs);
        if (settings.JournalKeep is { } keep)
            jobs.Start(daemon.Retention.CreateJob(keep));
        new EnrolmentMonitor(daemon.Enrolment).Start(jobs);
        daemon.Kubernetes?.Start(jobs);

        var ended = node.Context.Ended.Task;
        var restart = Task.WhenAny(daemon.Enrolment.WhenLeft, daemon.Enrolment.WhenRenamed, ended);
        var isStopping = await WaitForShutdown(restart, cancellationToken);
        if (isStopping)
            Systemd.NotifyStopping();
        await jobs.DisposeAsync();
        if (ended.IsCompleted && !daemon.Enrolment.WhenLeft.IsCompleted)
        {
            var name = KnownMembers.GetName(node.Context.Host, node.Context.ReadModels);
            identity.End(node.Context.View.Current, await ended, name);
        }

        return isStopping || cancellationToken.IsCancellationRequested ? null : daemon.Reload.ActiveConfig;
    }

    /// <summary>Starts to serve Docker, the API socket and the TCP API, and prints that the node is ready.</summary>
    private static async Task OpenApis(DaemonContext daemon, DockerIntegration? docker, JobRunner jobs)
    {
        var settings = daemon.Settings;
        docker?.Serve(daemon.Node, jobs);
        var removals = new DeferredCniRemovals(settings.Socket, daemon.Node.Commands);
        await removals.Apply();
        var api = await ApiServer.Start(daemon);
        jobs.OnShutdown(() => api.DisposeAsync().AsTask());
        var tcp = await TcpApi.Open(daemon, jobs);
        jobs.OnShutdown(() =>
            Task.WhenAll(ServerShutdown.Drain(api, tcp?.App, docker?.Server), daemon.ClusterPort.Close())
        );
        await Console.Out.WriteLineAsync(
            string.Create(
                CultureInfo.InvariantCulture,
                $"ready in {daemon.ReadySeconds:0.00} s: host {settings.HostName}, socket "
                    + $"{settings.Socket}{(tcp is { App: not null } ? $", https {tcp.Address}" : "")}, data "
                    + $"{settings.Data}"
            )
        );
        await removals.Apply();
    }

    private static string GetErrorMessage(Exception e) =>
        e is AggregateException { InnerException: { } inner } ? GetErrorMessage(inner) : e.Message;

    /// <summary>Returns true if the process must stop, or false if the host's identity ended first.</summary>
    private static async Task<bool> WaitForShutdown(Task left, CancellationToken cancellationToken)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var cancel = cancellationToken.Register(() => stopped.TrySetResult());
        return await Task.WhenAny(stopped.Task, left) != left;
    }
}
