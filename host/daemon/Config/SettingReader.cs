using System.Globalization;
using System.Net;

namespace IpvlanActors.Daemon.Config;

/// <summary>
/// Reads the settings of one section. Errors give the setting's full name and its allowed values. Defaults are in
/// hocon/reference.conf.
/// </summary>
/// <param name="name">The section's full name, for error messages.</param>
public sealed class SettingReader(Akka.Configuration.Config section, string name)
{
    public SettingReader Section(string key) => new(section.GetConfig(key), $"{name}.{key}");

    public string Text(string key) => section.GetString(key);

    public bool IsSet(string key) => Text(key).Length > 0;

    public int Port(string key) => Number(key, 0, 65535);

    public int Number(string key, int min, int max) =>
        int.TryParse(Text(key), NumberStyles.None, CultureInfo.InvariantCulture, out var value)
        && value >= min
        && value <= max
            ? value
            : throw Wrong(key, $"must be a number from {min} to {max}.");

    public IPAddress Address(string key) =>
        IPAddress.TryParse(Text(key), out var address) ? address : throw Wrong(key, "is not an IP address.");

    public bool IsOn(string key) => Switch(key) ?? throw Wrong(key, "must be true or false (in lower case).");

    /// <returns>The value, or null if it is not a Boolean.</returns>
    public bool? Switch(string key) =>
        Text(key) switch
        {
            "true" or "on" or "yes" => true,
            "false" or "off" or "no" => false,
            _ => null,
        };

    /// <returns>The allowed value that matches the setting, ignoring case.</returns>
    public string Word(string key, params string[] words) =>
        words.FirstOrDefault(w => w.Equals(Text(key), StringComparison.OrdinalIgnoreCase))
        ?? throw Wrong(key, $"must be one of {string.Join(", ", words)}.");

    public TimeSpan Time(string key)
    {
        try
        {
            return section.GetTimeSpan(key, allowInfinite: false);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw Wrong(key, "must be a duration, such as 30s, 500ms or 5m.");
        }
    }

    /// <param name="earlier">The setting's former name, which takes precedence if set.</param>
    public TimeSpan Time(string key, string earlier) => Time(IsSet(earlier) ? earlier : key);

    public TimeSpan Time(string key, TimeSpan min, TimeSpan max) =>
        Time(key) is var time && time >= min && time <= max
            ? time
            : throw Wrong(key, $"must be between {min.TotalSeconds:0.###} s and {max.TotalSeconds:0.###} s.");

    /// <summary>
    /// Reads a list or a comma-separated string. Environment variables can only hold strings, which Akka would read as
    /// an empty list.
    /// </summary>
    public string[] List(string key) =>
        Text(key) is { } text
            ? text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            : [.. section.GetStringList(key)];

    /// <param name="given">A command-line value that overrides the setting.</param>
    public string Socket(string key, string? given = null)
    {
        const int MaxSocketPath = 107; // The size of sun_path without the terminating NUL.
        if ((given ?? Text(key)) is not { Length: > 0 } typed)
            throw Wrong(key, "is empty. Specify a socket path.");
        var path = Path.GetFullPath(typed);
        return path.Length <= MaxSocketPath
            ? path
            : throw new ConfigException(
                $"{name}.{key} = {path} exceeds the socket path limit of {MaxSocketPath} bytes. Use a shorter path."
            );
    }

    /// <param name="why">The text that follows the setting's name and value.</param>
    public ConfigException Wrong(string key, string why) => new($"{name}.{key} = {Text(key)} {why}");
}
