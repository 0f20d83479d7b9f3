using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Configuration.Hocon;

namespace IpvlanActors.Daemon.Config;

/// <summary>The value types that several settings share.</summary>
internal static class SettingTypes
{
    /// <summary>The size of sun_path without the terminating NUL.</summary>
    private const int MaxSocketPathBytes = 107;

    public static SettingType<string> Text { get; } = new("text", value => value.AsText());

    public static SettingType<string> FilePath { get; } = Text with { Syntax = "path" };

    public static SettingType<string> SocketPath { get; } =
        new($"path of at most {MaxSocketPathBytes} bytes", ParseSocketPath);

    public static SettingType<int> Port { get; } = Number(0, ushort.MaxValue);

    public static SettingType<IPAddress> Address { get; } =
        new("IP address", value =>
            IPAddress.TryParse(value.AsText(), out var address) ? address : throw value.Invalid("is not an IP address.")
        )
        {
            FindMistake = FindAddressMistake,
        };

    public static SettingType<TimeSpan> Duration { get; } =
        new("duration", ParseDuration) { FindMistake = FindMissingUnit };

    public static SettingType<bool> Boolean { get; } =
        new("true or false", value => ParseBoolean(value, "true or false"));

    /// <summary>Accepts a Boolean, or <c>auto</c>, which is parsed as null.</summary>
    public static SettingType<bool?> BooleanOrAuto(string syntax = "auto, true or false") =>
        new(syntax, value =>
            value.AsText().Equals("auto", StringComparison.OrdinalIgnoreCase) ? null : ParseBoolean(value, syntax)
        );

    public static SettingType<int> Number(int min, int max)
    {
        var syntax = $"number from {min} to {max}";
        return new(syntax, value =>
            int.TryParse(value.AsText(), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number >= min
            && number <= max
                ? number
                : throw value.Invalid($"must be a {syntax}.")
        );
    }

    public static SettingType<TimeSpan> DurationBetween(TimeSpan min, TimeSpan max)
    {
        var range = $"between {min.TotalSeconds:0.###} s and {max.TotalSeconds:0.###} s";
        return Duration.Require(time => time >= min && time <= max, $"must be {range}.") with
        {
            Syntax = $"duration {range}",
        };
    }

    /// <summary>Accepts one of the choices in any case, and returns its declared spelling.</summary>
    public static SettingType<string> Choice(params string[] choices)
    {
        var syntax = $"one of {string.Join(", ", choices)}";
        return new(syntax, value =>
            choices.FirstOrDefault(c => c.Equals(value.AsText(), StringComparison.OrdinalIgnoreCase))
            ?? throw value.Invalid($"must be {syntax}.")
        );
    }

    /// <summary>Accepts the name of an enum member in any case.</summary>
    public static SettingType<T> Choice<T>()
        where T : struct, Enum
    {
        var names = Choice([.. Enum.GetNames<T>().Select(n => n.ToLowerInvariant())]);
        return new(names.Syntax, value => Enum.Parse<T>(names.Parse(value), ignoreCase: true));
    }

    /// <summary>Also accepts an empty value, which is parsed as null.</summary>
    public static SettingType<T?> Optional<T>(SettingType<T> type)
        where T : class =>
        new($"{type.Syntax}, or empty", value => value.AsText().Length == 0 ? null : type.Parse(value))
        {
            FindMistake = type.FindMistake,
        };

    private static bool ParseBoolean(SettingValue value, string syntax) =>
        BooleanText.Parse(value.AsText()) ?? throw value.Invalid($"must be {syntax}.");

    private static TimeSpan ParseDuration(SettingValue value)
    {
        var hocon = new HoconValue();
        hocon.AppendValue(new HoconLiteral { Value = value.AsText() });
        try
        {
            return hocon.GetTimeSpan(allowInfinite: false);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw value.Invalid("must be a duration, such as 30s, 500ms or 5m.");
        }
    }

    private static ConfigMistake? FindMissingUnit(SettingValue value) =>
        double.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) && number > 0
            ? new(
                value,
                "has no unit, so it means milliseconds",
                $"Write {ConfigMistakes.FormatAssignment(value, $"{number}s")} for seconds, or {number}ms to keep it."
            )
            : null;

    /// <summary>Finds forms that .NET accepts silently: missing parts, octal parts, and a port.</summary>
    private static ConfigMistake? FindAddressMistake(SettingValue value) =>
        IPAddress.TryParse(value.Text, out var address)
        && (
            address.AddressFamily == AddressFamily.InterNetwork
                ? $"{address}" != value.Text
                : value.Text.Contains("]:", StringComparison.Ordinal)
        )
            ? new(value, $"is read as {address}", "Write the full address, without leading zeros or a port.")
            : null;

    private static string ParseSocketPath(SettingValue value)
    {
        if (value.AsText().Length == 0)
            throw value.Invalid("is empty. Specify a socket path.");
        var path = Path.GetFullPath(value.AsText());
        return Encoding.UTF8.GetByteCount(path) <= MaxSocketPathBytes
            ? path
            : throw (value with { Text = path }).Invalid(
                $"exceeds the socket path limit of {MaxSocketPathBytes} bytes. Use a shorter path."
            );
    }
}
