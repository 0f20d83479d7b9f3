using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime.Clustering.Connection;

namespace IpvlanActors.Daemon;

/// <summary>The result of a reload.</summary>
/// <param name="Problems">All errors. If there are any, nothing was applied.</param>
/// <param name="Applied">The changes that took effect.</param>
/// <param name="PendingRestart">The changed settings that require a restart.</param>
internal sealed record ConfigReloadResult(
    IReadOnlyList<string> Problems,
    IReadOnlyList<string> Applied,
    IReadOnlyList<string> PendingRestart
);

/// <summary>
/// Reloads the configuration on SIGHUP or <c>ipvlanctl reload</c>. The log level, certificates, keys, CAs and tokens
/// take effect immediately. Other settings require a restart, which does not affect containers.
/// </summary>
/// <param name="activeConfig">The configuration that the node started with.</param>
/// <param name="file">The configuration file, or null if there was none at startup.</param>
/// <param name="data">The --data option given at startup.</param>
/// <param name="socket">The --socket option given at startup.</param>
internal sealed class NodeReload(
    DaemonContext daemon,
    SettingValues activeConfig,
    string? file,
    string? data,
    string? socket
)
{
    private readonly Lock _lock = new();
    private readonly bool _mayDebug = daemon.Settings.LogsDebug;
    private SettingValues _activeConfig = activeConfig;

    public SettingValues ActiveConfig => _activeConfig;

    public ConfigReloadResult Run()
    {
        lock (_lock)
        {
            Systemd.NotifyReloading();
            var result = Apply();
            Systemd.NotifyReloaded(LogResult(result));
            return result;
        }
    }

    /// <summary>Changes the enrolment files and applies them, without rereading the configuration file.</summary>
    public void UpdateEnrolment(Action change)
    {
        lock (_lock)
        {
            change();
            var settings = DaemonSettings.Read(_activeConfig, data, socket);
            var credentials = settings.Tls is null ? null : HostCredentials.TryLoad(settings.Tls) ?? daemon.Credentials;
            (daemon.Settings, daemon.Credentials) = (settings, credentials);
            daemon.Node.Context.Writers.Fabric.Current = settings.Fabric;
        }
    }

    private ConfigReloadResult Apply()
    {
        var environment = Environment.GetEnvironmentVariables();
        var path = file ?? NodeCommand.FindConfigFile();
        if (ConfigCheck.FindProblems(path, environment, data) is { Count: > 0 } problems)
            return new(problems, [], []);
        try
        {
            var next = HoconFiles.Load(path, environment);
            var changed = SettingCatalog
                .All.Where(s => next.GetRaw(s).RawText != _activeConfig.GetRaw(s).RawText)
                .ToList();
            var reloadable = changed.Where(s => CanApply(s, next)).ToList();
            var pending = changed.Except(reloadable).ToList();
            var config = pending.Aggregate(next, (values, s) => values.With(_activeConfig.GetRaw(s)));
            var settings = DaemonSettings.Read(config, data, socket);
            var credentials = settings.Tls is { } files ? HostCredentials.Load(files) : null;

            // Nothing below this point can fail.
            var renewed = DescribeRenewals(settings, credentials).ToList();
            _activeConfig = config;
            StderrLogger.MinLevel = LogLine.ParseLevel(settings.LogLevel);
            var credentialsChanged = credentials is not null && !credentials.IsSameAs(daemon.Credentials);
            (daemon.Settings, daemon.Credentials) = (settings, credentials);
            if (credentialsChanged)
                daemon.Node.System.EventStream.Publish(new CredentialsRenewed());
            return new(
                [],
                [.. reloadable.Select(s => next.GetRaw(s).ToString()), .. renewed],
                [.. pending.Select(s => s.Name)]
            );
        }
        catch (Exception e) when (e is ConfigException or CredentialsException)
        {
            return new([e.Message], [], []);
        }
    }

    /// <summary>
    /// Returns whether a changed setting applies without a restart. Setting or clearing a value needs a restart,
    /// because TLS and authentication methods are enabled at startup. Switching to DEBUG needs one unless the daemon
    /// started at that level, because Akka.NET's loggers check for it only on creation.
    /// </summary>
    private bool CanApply(Setting setting, SettingValues next) =>
        setting.IsReloadable
        && next.IsSet(setting)
        && _activeConfig.IsSet(setting)
        && (setting != HostKeys.LogLevel || _mayDebug || next.Get(HostKeys.LogLevel) != "DEBUG");

    /// <summary>Describes the certificates that changed, which can happen without a change of path.</summary>
    private IEnumerable<string> DescribeRenewals(DaemonSettings next, HostCredentials? credentials)
    {
        if (credentials is not null && !credentials.IsSameAs(daemon.Credentials))
        {
            yield return $"{next.Tls!.Certificate}, valid until {FormatExpiry(credentials.Certificate)} (this host "
                + "rejoins the cluster with the new certificate)";
        }

        if (next.ApiTcp is { } api && api.Certificate.Thumbprint != daemon.Settings.ApiTcp?.Certificate.Thumbprint)
            yield return $"the certificate of ipvland.api.tcp, valid until {FormatExpiry(api.Certificate)}";
    }

    /// <summary>Logs the result and returns the text for <c>systemctl status</c>.</summary>
    private string LogResult(ConfigReloadResult result)
    {
        var log = daemon.Node.System.Log;
        foreach (var problem in result.Problems)
            log.Error("configuration reload failed: {Problem}", problem);
        foreach (var applied in result.Applied)
            log.Info("configuration change applied: {Setting}", applied);
        if (result.Problems.Count > 0)
            return $"Reload failed; the configuration is unchanged: {string.Join(" ", result.Problems)}";
        if (result.PendingRestart.Count == 0)
            return "";
        var waiting = string.Join(", ", result.PendingRestart);
        log.Warning("restart ipvland to apply these changed settings: {Settings}", waiting);
        return $"Restart required to apply {waiting}";
    }

    private static string FormatExpiry(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
