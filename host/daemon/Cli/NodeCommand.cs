using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Akka.Actor;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Daemon.Services.Cni;
using IpvlanActors.Daemon.Services.Dns;
using IpvlanActors.Daemon.Services.Docker;
using IpvlanActors.Daemon.Services.Enrolment;
using IpvlanActors.Daemon.Services.Retention;
using IpvlanActors.Daemon.Services.Slaac;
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
    private const string DefaultConfigFile = "/etc/ipvland/ipvland.conf";

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(20);

    public static async Task<int> Run(
        string? configFile,
        string? data,
        string? socket,
        CancellationToken cancellationToken
    )
    {
        var started = Stopwatch.GetTimestamp();
        try
        {
            using var reloads = new ReloadSignal();
            configFile ??= FindConfigFile();
            var config = HoconFiles.Load(configFile, Environment.GetEnvironmentVariables());
            var settings = DaemonSettings.Read(config, data, socket);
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
            return 2;
        }
        catch (Exception e)
        {
            Stderr.Fail($"cannot start: {GetErrorMessage(e)}");
            return 1;
        }
    }

    /// <summary>Returns the default configuration file, or null if it does not exist.</summary>
    internal static string? FindConfigFile() => File.Exists(DefaultConfigFile) ? DefaultConfigFile : null;

    /// <summary>Runs a node until it is stopped or has left its cluster.</summary>
    /// <returns>The configuration with which to start a new, standalone node, or null to exit.</returns>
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
        LeaveHandler.Complete(settings);
        await using var journal = new JournalShutdown(settings.JournalPath);
        await using var docker = await DockerIntegration.Open(settings.Docker, settings.Data);
        DaemonContext? facts = null;
        var node = await Composition.Start(settings, () => facts);
        facts = new DaemonContext(node, settings, started, DateTimeOffset.UtcNow);
        facts.Reload = new(facts, config, configFile, data, socket);
        facts.Reload.ReportMistakes();
        await using var dns = new DnsService(node.Context.ReadModels, settings.Dns, node.System.Log, conditions =>
            facts.Report(nameof(DnsService), conditions)
        );
        await using var neighbours = new HostNeighbourResponder(node.Context.ReadModels, node.System.Log);
        await using var slaac = new SlaacService(node);
        docker?.Serve(node);
        var removals = new DeferredCniRemovals(settings.Socket, node.Commands);
        await removals.Apply();
        await using var api = await ApiServer.Start(facts);
        await using var tcp = await TcpApi.Open(facts);
        await Console.Out.WriteLineAsync(
            string.Create(
                CultureInfo.InvariantCulture,
                $"ready in {facts.ReadySeconds:0.00} s: host {settings.HostName}, socket "
                    + $"{settings.Socket}{(tcp is { App: not null } ? $", https {tcp.Address}" : "")}, data "
                    + $"{settings.Data}"
            )
        );
        await removals.Apply();
        using var telemetry = new NodeTelemetry(facts, enableScraping: settings.Web.Port > 0);
        await using var web = await WebServer.Start(facts, telemetry);
        node.System.ActorOf(Props.Create<WatchdogActor>((Action)Systemd.NotifyWatchdog), "pulse");
        node.System.ActorOf(Props.Create<TunnelEchoActor>(node.Context), "tunnel-echo");
        Systemd.NotifyReady();
        reloads.Start(facts.Reload);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _ = RevocationListMonitor.Run(facts, stopping.Token);
        _ = KernelFeatureMonitor.Run(facts, Doctor.ProbeKernel, stopping.Token);
        var retention = JournalRetention.Run(facts, stopping.Token);
        var monitor = Task.Run(() => HealthMonitor.Run(facts, stopping.Token), CancellationToken.None);
        var enrolment = new EnrolmentMonitor(facts.Enrolment).Run(stopping.Token);
        var isStopping = await WaitForShutdown(facts.Enrolment.WhenLeft, cancellationToken);
        if (isStopping)
            Systemd.NotifyStopping();
        await stopping.CancelAsync();
        await ServerShutdown.Drain(api, tcp?.App, docker?.Server);
        await api.DisposeAsync();
        if (tcp is not null)
            await tcp.DisposeAsync();
        if (docker is not null)
            await docker.DisposeAsync();
        await monitor;
        await enrolment;
        await retention;
        await node.Stop();
        journal.IsNodeStopped = true;
        return isStopping || cancellationToken.IsCancellationRequested ? null : facts.Reload.ActiveConfig;
    }

    private static string GetErrorMessage(Exception e) =>
        e is AggregateException { InnerException: { } inner } ? GetErrorMessage(inner) : e.Message;

    /// <summary>Returns true if the process must stop, or false if the host left its cluster first.</summary>
    private static async Task<bool> WaitForShutdown(Task left, CancellationToken cancellationToken)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, c => Stop(c));
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, c => Stop(c));
        await using var cancel = cancellationToken.Register(() => stopped.TrySetResult());
        return await Task.WhenAny(stopped.Task, left) != left;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stopped.TrySetResult();
        }
    }
}
