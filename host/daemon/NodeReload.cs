using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Runtime.Clustering;

namespace IpvlanActors.Daemon;

/// <summary>The result of a reload.</summary>
/// <param name="Problems">All errors. If there are any, nothing was applied.</param>
/// <param name="Taken">The changes that took effect.</param>
/// <param name="Waiting">The changed settings that require a restart.</param>
internal sealed record Reloaded(
    IReadOnlyList<string> Problems,
    IReadOnlyList<string> Taken,
    IReadOnlyList<string> Waiting
);

/// <summary>
/// Reloads the configuration on SIGHUP or <c>ipvlanctl reload</c>. The log level, certificates, keys, CAs and tokens
/// take effect immediately. Other settings require a restart, which does not affect containers.
/// </summary>
/// <param name="inForce">The configuration that the node started with.</param>
/// <param name="file">The configuration file, or null if there was none at startup.</param>
/// <param name="data">The --data option given at startup.</param>
/// <param name="socket">The --socket option given at startup.</param>
internal sealed class NodeReload(
    NodeFacts facts,
    Akka.Configuration.Config inForce,
    string? file,
    string? data,
    string? socket
)
{
    private const string LogLevel = "ipvland.log.level";

    /// <summary>
    /// The reloadable credential settings. TLS is enabled or disabled at startup, so a change to or from an empty value
    /// requires a restart.
    /// </summary>
    private static readonly string[] Credentials =
    [
        "ipvland.security.tls.ca",
        "ipvland.security.tls.certificate",
        "ipvland.security.tls.key",
        "ipvland.security.tls.require-role",
        "ipvland.api.tcp.certificate",
        "ipvland.api.tcp.key",
        "ipvland.api.tcp.tokens",
        "ipvland.api.tcp.client-ca",
    ];

    private readonly Lock _one = new();
    private readonly bool _mayDebug = facts.Settings.LogsDebug;
    private Akka.Configuration.Config _inForce = inForce;

    public Reloaded Run()
    {
        lock (_one)
        {
            Systemd.Reloading();
            var result = Take();
            Systemd.Reloaded(Tell(result));
            return result;
        }
    }

    private Reloaded Take()
    {
        var environment = Environment.GetEnvironmentVariables();
        var from = file ?? NodeCommand.ConfigFile();
        if (ConfigCheck.Problems(from, environment) is { Count: > 0 } problems)
            return new(problems, [], []);
        try
        {
            var next = HoconFiles.Load(from, environment);
            var changed = HoconFiles
                .Settings.Where(s => Value(s, next) != Value(s, _inForce))
                .Order(StringComparer.Ordinal)
                .ToList();
            var now = changed.Where(s => CountsNow(s, next)).ToList();
            var config = HoconFiles.Over(_inForce, now.Select(s => new FileSetting(s, next.GetString(s), [], 0)));
            var settings = DaemonSettings.Read(config, data, socket);
            var credentials = settings.Tls is { } files ? HostCredentials.Load(files) : null;

            // Nothing below this point can fail.
            var renewed = Renewed(settings, credentials).ToList();
            _inForce = config;
            StderrLogger.Least = LogLine.LevelOf(settings.LogLevel);
            var isOther = credentials is not null && !credentials.IsSameAs(facts.Credentials);
            (facts.Settings, facts.Credentials) = (settings, credentials);
            if (isOther)
                facts.Node.System.EventStream.Publish(CredentialsRenewed.Instance);
            return new([], [.. now.Select(s => $"{s} = {Value(s, next)}"), .. renewed], [.. changed.Except(now)]);
        }
        catch (Exception e) when (e is ConfigException or CredentialsException)
        {
            return new([e.Message], [], []);
        }
    }

    /// <summary>
    /// Returns whether a change applies without a restart. DEBUG only adds Akka.NET's own messages, whose loggers check
    /// the level once on creation, so it must have been enabled at startup.
    /// </summary>
    private bool CountsNow(string setting, Akka.Configuration.Config next) =>
        setting == LogLevel
            ? LogLine.LevelOf(next.GetString(setting)) != Akka.Event.LogLevel.DebugLevel || _mayDebug
            : Credentials.Contains(setting) && Value(setting, next).Length > 0 && Value(setting, _inForce).Length > 0;

    /// <summary>Describes the certificates that changed, which can happen without a change of path.</summary>
    private IEnumerable<string> Renewed(DaemonSettings next, HostCredentials? credentials)
    {
        if (credentials is not null && !credentials.IsSameAs(facts.Credentials))
        {
            yield return $"{next.Tls!.Certificate}, valid until {Day(credentials.Certificate)} (this host rejoins the "
                + "cluster with the new certificate)";
        }

        if (next.ApiTcp is { } api && api.Certificate.Thumbprint != facts.Settings.ApiTcp?.Certificate.Thumbprint)
            yield return $"the certificate of ipvland.api.tcp, valid until {Day(api.Certificate)}";
    }

    /// <summary>Logs the result and returns the text for <c>systemctl status</c>.</summary>
    private string Tell(Reloaded result)
    {
        var log = facts.Node.System.Log;
        foreach (var problem in result.Problems)
            log.Error("configuration reload failed: {Problem}", problem);
        foreach (var taken in result.Taken)
            log.Info("configuration change applied: {Setting}", taken);
        if (result.Problems.Count > 0)
            return $"Reload failed; the configuration is unchanged: {string.Join(" ", result.Problems)}";
        if (result.Waiting.Count == 0)
            return "";
        var waiting = string.Join(", ", result.Waiting);
        log.Warning("restart ipvland to apply these changed settings: {Settings}", waiting);
        return $"Restart required to apply {waiting}";
    }

    private static string Value(string setting, Akka.Configuration.Config config) =>
        config.GetString(setting) ?? string.Join(", ", config.GetStringList(setting));

    private static string Day(X509Certificate2 certificate) =>
        certificate.NotAfter.ToUniversalTime().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
