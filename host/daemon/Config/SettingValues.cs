namespace IpvlanActors.Daemon.Config;

/// <summary>
/// An immutable configuration. Values are validated when they are read, so a value that is overridden or belongs to a
/// disabled listener does not prevent startup.
/// </summary>
public sealed class SettingValues
{
    private readonly Dictionary<Setting, SettingValue> _overrides;

    private SettingValues(Dictionary<Setting, SettingValue> overrides) => _overrides = overrides;

    public static SettingValues Defaults { get; } = new([]);

    /// <exception cref="ConfigException">The value is invalid.</exception>
    public T Get<T>(Setting<T> setting) => setting.Type.Parse(GetRaw(setting));

    public SettingValue GetRaw(Setting setting) => _overrides.GetValueOrDefault(setting) ?? setting.Default;

    /// <summary>Returns whether the value is non-empty.</summary>
    public bool IsSet(Setting setting) => GetRaw(setting).RawText.Length > 0;

    public SettingValues With(SettingValue value) => new(new(_overrides) { [value.Setting] = value });

    /// <summary>Overrides a setting, unless <paramref name="text"/> is null.</summary>
    public SettingValues With(Setting setting, string? text, string origin) =>
        text is null ? this : With(new(setting, text, [], origin));
}
