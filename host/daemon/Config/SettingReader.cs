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
    public SettingReader GetSection(string key) => new(section.GetConfig(key), $"{name}.{key}");

    public string GetString(string key) => section.GetString(key);

    public bool IsSet(string key) => GetString(key).Length > 0;

    public int GetPort(string key) => GetInt(key, 0, 65535);

    public int GetInt(string key, int min, int max) =>
        int.TryParse(GetString(key), NumberStyles.None, CultureInfo.InvariantCulture, out var value)
        && value >= min
        && value <= max
            ? value
            : throw InvalidValue(key, $"must be a number from {min} to {max}.");

    public IPAddress GetAddress(string key) =>
        IPAddress.TryParse(GetString(key), out var address)
            ? address
            : throw InvalidValue(key, "is not an IP address.");

    public bool IsOn(string key) =>
        GetBooleanOrNull(key) ?? throw InvalidValue(key, "must be true or false (in lower case).");

    /// <returns>The value, or null if it is not a Boolean.</returns>
    public bool? GetBooleanOrNull(string key) =>
        GetString(key) switch
        {
            "true" or "on" or "yes" => true,
            "false" or "off" or "no" => false,
            _ => null,
        };

    /// <returns>The allowed value that matches the setting, ignoring case.</returns>
    public string GetChoice(string key, params string[] choices) =>
        choices.FirstOrDefault(w => w.Equals(GetString(key), StringComparison.OrdinalIgnoreCase))
        ?? throw InvalidValue(key, $"must be one of {string.Join(", ", choices)}.");

    public TimeSpan GetDuration(string key)
    {
        try
        {
            return section.GetTimeSpan(key, allowInfinite: false);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            throw InvalidValue(key, "must be a duration, such as 30s, 500ms or 5m.");
        }
    }

    /// <param name="legacyKey">The setting's former name, which takes precedence if set.</param>
    public TimeSpan GetDuration(string key, string legacyKey) => GetDuration(IsSet(legacyKey) ? legacyKey : key);

    public TimeSpan GetDuration(string key, TimeSpan min, TimeSpan max) =>
        GetDuration(key) is var time && time >= min && time <= max
            ? time
            : throw InvalidValue(key, $"must be between {min.TotalSeconds:0.###} s and {max.TotalSeconds:0.###} s.");

    /// <summary>
    /// Reads a list or a comma-separated string. Environment variables can only hold strings, which Akka would read as
    /// an empty list.
    /// </summary>
    public string[] GetList(string key) =>
        GetString(key) is { } text
            ? text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            : [.. section.GetStringList(key)];

    /// <param name="overridePath">A command-line value that overrides the setting.</param>
    public string GetSocketPath(string key, string? overridePath = null)
    {
        const int MaxSocketPath = 107; // The size of sun_path without the terminating NUL.
        if ((overridePath ?? GetString(key)) is not { Length: > 0 } value)
            throw InvalidValue(key, "is empty. Specify a socket path.");
        var path = Path.GetFullPath(value);
        return path.Length <= MaxSocketPath
            ? path
            : throw new ConfigException(
                $"{name}.{key} = {path} exceeds the socket path limit of {MaxSocketPath} bytes. Use a shorter path."
            );
    }

    /// <param name="reason">The text that follows the setting's name and value.</param>
    public ConfigException InvalidValue(string key, string reason) => new($"{name}.{key} = {GetString(key)} {reason}");
}
