using Akka.Actor;
using Akka.Dispatch;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Logging;

/// <summary>Logs one text or JSON line per event to stderr. Stdout is reserved for output that scripts read.</summary>
public sealed class StderrLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    /// <summary>The configuration key that selects text or json.</summary>
    public const string FormatKey = "ipvland.log.format";

    /// <summary>Protects the stateful filter, which several actor systems share.</summary>
    private static readonly Lock FilterLock = new();
    private static readonly RepeatedLogFilter RepeatFilter = new(TimeProvider.System);
    private static volatile bool _isJson;

    /// <summary>The minimum log level for the whole process.</summary>
    public static LogLevel MinLevel { get; set; } = LogLevel.DebugLevel;

    /// <summary>The node's state, for the names of hosts and networks. Null until the journal has been read.</summary>
    public static IClusterModels? Models { get; set; }

    public StderrLogger()
    {
        _isJson = Context.System.Settings.Config.GetString(FormatKey, LogLine.Text) == LogLine.Json;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(Write);
    }

    private static void Write(LogEvent e)
    {
        var level = LogLine.GetLevel(e);
        if (level < MinLevel || (MinLevel > LogLevel.DebugLevel && LogLine.IsAkkaDetail(e)))
            return;
        lock (FilterLock)
        {
            if (!RepeatFilter.ShouldSuppress(e))
                Stderr.WriteLine(level, _isJson ? LogLine.AsJson(e, Models) : LogLine.AsText(e, Models));
        }
    }

    /// <summary>Logs to stderr during actor system shutdown, when Akka would fall back to stdout.</summary>
    public sealed class Rest : MinimalLogger
    {
        protected override void Log(object message)
        {
            if (message is LogEvent e)
                Write(e);
        }
    }
}

/// <summary>
/// Suppresses Akka.Remote messages repeated within ten minutes. Akka.Remote retries an unreachable host every few
/// seconds and logs three lines each time. Its lost-connection (disassociation) error and stack trace are also
/// suppressed, because they duplicate a warning.
/// </summary>
internal sealed class RepeatedLogFilter(TimeProvider clock)
{
    private static readonly TimeSpan SuppressionPeriod = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, long> _lastLogged = [];

    public bool ShouldSuppress(LogEvent e)
    {
        if (!LogLine.IsRemotingEvent(e))
            return false;
        if (e.Cause?.GetType().Name == "EndpointDisassociatedException")
            return true;
        foreach (var (old, _) in _lastLogged.Where(t => clock.GetElapsedTime(t.Value) >= SuppressionPeriod).ToList())
            _lastLogged.Remove(old);
        return !_lastLogged.TryAdd(LogLine.FormatMessage(e), clock.GetTimestamp());
    }
}
