using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using LogLevel = Akka.Event.LogLevel;

namespace IpvlanActors.Daemon.Logging;

/// <summary>
/// Formats a log event as one line. Text has the time, level, source and message. JSON adds the message's named values,
/// such as endpoint, network and host, as searchable fields.
/// </summary>
public static partial class LogLine
{
    public const string Text = "text";
    public const string Json = "json";

    private const string Remoting = "remoting";
    private const string TimeFormat = "yyyy-MM-ddTHH:mm:ss.fffZ";

    /// <param name="models">The source of names for hosts and Docker's networks, or null to keep their IDs.</param>
    public static string AsText(LogEvent e, IClusterModels? models = null)
    {
        var cause = e.Cause is null ? "" : $" | {e.Cause.GetType().Name}: {e.Cause.Message}";
        var detail =
            e.LogLevel() == LogLevel.ErrorLevel && e.Cause?.StackTrace is { } stack ? " | " + ToSingleLine(stack) : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{e.Timestamp.ToString(TimeFormat, CultureInfo.InvariantCulture)} {GetLevelName(e), -5} {GetSource(e)}: "
                + $"{ToSingleLine(WithNames(GetMessage(e) + cause, models))}{detail}"
        );
    }

    /// <summary>Formats an event as JSON. Its fields keep the generated names, as in the API.</summary>
    /// <inheritdoc cref="AsText" path="/param"/>
    public static string AsJson(LogEvent e, IClusterModels? models = null)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("time", e.Timestamp.ToString(TimeFormat, CultureInfo.InvariantCulture));
            json.WriteString("level", GetLevelName(e));
            json.WriteString("actor", GetSource(e));
            json.WriteString("message", e.Message is null ? null : WithNames(FormatMessage(e), models));
            if (e.Message is LogMessage message)
                WriteValues(json, message);
            if (e.Cause is not null)
                json.WriteString("error", e.Cause.ToString());
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    /// <param name="setting">A value of ipvland.log.level.</param>
    public static LogLevel ParseLevel(string setting) =>
        setting.ToUpperInvariant() switch
        {
            "DEBUG" => LogLevel.DebugLevel,
            "WARNING" => LogLevel.WarningLevel,
            "ERROR" => LogLevel.ErrorLevel,
            _ => LogLevel.InfoLevel,
        };

    /// <summary>
    /// Returns whether the event comes from Akka.Remote or one of its per-connection actors, whose names add nothing to
    /// the message.
    /// </summary>
    internal static bool IsRemotingEvent(LogEvent e) =>
        e.LogSource == Remoting
        || e.LogSource.StartsWith(Remoting + " (", StringComparison.Ordinal)
        || e.LogSource.Contains("/system/endpointManager/", StringComparison.Ordinal);

    /// <summary>
    /// Identifies Akka's progress messages, its reports of a closed connection or an unreachable member, and its advice
    /// to restart a lost host. They are logged only at the DEBUG level, because ipvland reports the same facts without
    /// the misleading details.
    /// </summary>
    internal static bool IsAkkaDetail(LogEvent e) =>
        e.LogLevel() == LogLevel.InfoLevel ? GetSource(e) is Remoting or "Cluster" or "CoordinatedShutdown"
        : IsRemotingEvent(e) ? RedundantWarning().IsMatch(FormatMessage(e))
        : e.LogSource.Contains("/system/cluster/", StringComparison.Ordinal)
            && FormatMessage(e).Contains("Marking node(s) as UNREACHABLE", StringComparison.Ordinal);

    /// <summary>
    /// Returns an event's level. A connection attempt that is refused, reset or replaced is no warning, because any
    /// restart can cause that.
    /// </summary>
    internal static LogLevel GetLevel(LogEvent e) =>
        e.LogLevel() == LogLevel.WarningLevel && IsRemotingEvent(e) && StoppedPeer().IsMatch(GetMessage(e))
            ? LogLevel.InfoLevel
            : e.LogLevel();

    /// <summary>
    /// Formats the message, with only the text of any exception that Akka.Remote passes as a value. The first stack
    /// trace makes a native program build and keep an index of all its methods.
    /// </summary>
    internal static string FormatMessage(LogEvent e) =>
        e.Message is LogMessage message && IsRemotingEvent(e) && message.Parameters().Any(p => p is Exception)
            ? SemanticLogMessageFormatter.Instance.Format(
                message.Format,
                message.Parameters().Select(p => p is Exception cause ? cause.Message : p)
            )
            : e.Message?.ToString() ?? "";

    [GeneratedRegex(
        @"^AssociationError .*Error \[failed to connect to |^Association to .* is irrecoverably failed"
            + @"|^Association with remote system .* Reason is: \[Disassociated"
    )]
    private static partial Regex RedundantWarning();

    [GeneratedRegex(@"^failed to connect to \S+: (.*Connection (refused|reset)|replaced by a new attempt)")]
    private static partial Regex StoppedPeer();

    [GeneratedRegex(
        @"(?<=\bhost |^route rejected: .* from )(?<id>[0-9a-f]{32})\b"
            + @"|(?<=^member |connect to |path to |detour to |through )\S+:\d+"
    )]
    private static partial Regex HostReference();

    [GeneratedRegex(@"^Tried to associate with .* Reason: \[(failed to connect to .*)\]")]
    private static partial Regex ConnectionFailure();

    private static void WriteValues(Utf8JsonWriter json, LogMessage message)
    {
        json.WriteString("template", message.Format);
        foreach (var (name, value) in message.GetProperties())
        {
            if (name.Length > 0 && char.IsLetter(name[0])) // Skip positional placeholders such as {0}.
            {
                json.WriteString(
                    JsonNamingPolicy.CamelCase.ConvertName(name),
                    Convert.ToString(value, CultureInfo.InvariantCulture)
                );
            }
        }
    }

    /// <summary>
    /// Strips the actor system from a log source such as <c>akka://host/user/node</c> or <c>Cluster (akka://host)</c>.
    /// </summary>
    private static string GetSource(LogEvent e)
    {
        const string Scheme = "akka://";
        if (IsRemotingEvent(e))
            return Remoting;
        var source = e.LogSource;
        if (
            source.StartsWith(Scheme, StringComparison.Ordinal)
            && source.IndexOf('/', Scheme.Length) is var slash and > 0
        )
        {
            return source[slash..];
        }

        return source.IndexOf(" (" + Scheme, StringComparison.Ordinal) is var system and > 0
            ? source[..system]
            : source;
    }

    /// <summary>Returns the message without the stack traces and internals that Akka.Remote adds to warnings.</summary>
    private static string GetMessage(LogEvent e)
    {
        var text = FormatMessage(e);
        if (IsRemotingEvent(e) && ConnectionFailure().Match(text) is { Success: true } failure)
            return failure.Groups[1].Value;
        return IsRemotingEvent(e) && text.IndexOf("\n   at ", StringComparison.Ordinal) is var stack and > 0
            ? text[..stack].TrimEnd()
            : text;
    }

    private static string WithNames(string text, IClusterModels? models) =>
        models is null
            ? text
            : HostReference().Replace(NetworkNames.ReplaceGenerated(text, models), match => Name(match, models));

    /// <summary>Replaces a host's ID with its name, or adds the name to its address.</summary>
    private static string Name(Match host, IClusterModels models) =>
        host.Groups["id"].Success ? KnownMembers.GetName(HostId.Parse(host.Value), models)
        : KnownMembers.GetAll(models).FirstOrDefault(m => m.Address == host.Value) is { Name.Length: > 0 } member
            ? $"{member.Name} at {host.Value}"
        : host.Value;

    private static string ToSingleLine(string text) => PrintableText.Sanitize(text.ReplaceLineEndings(" | "));

    private static string GetLevelName(LogEvent e) =>
        GetLevel(e) switch
        {
            LogLevel.DebugLevel => "debug",
            LogLevel.InfoLevel => "info",
            LogLevel.WarningLevel => "warn",
            _ => "error",
        };
}
