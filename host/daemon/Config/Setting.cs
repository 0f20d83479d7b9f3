namespace IpvlanActors.Daemon.Config;

/// <summary>The declaration of a daemon setting. See <see cref="SettingCatalog"/>.</summary>
/// <param name="key">The name without the <c>ipvland.</c> prefix.</param>
/// <param name="defaultText">The default as a user would write it, or null for an empty list.</param>
/// <param name="description">The user documentation, with code in backticks.</param>
public abstract class Setting(string key, string? defaultText, string description)
{
    public const string Prefix = "ipvland.";

    public string Key => key;

    public string Name => Prefix + key;

    /// <summary>The environment variable that overrides the configuration file.</summary>
    public string Variable => GetVariableName(key);

    public string Description => description;

    public SettingValue Default => new(this, defaultText, [], Origin: null);

    /// <summary>Describes the accepted values.</summary>
    public abstract string Syntax { get; }

    /// <summary>Whether a reload applies a change from one non-empty value to another.</summary>
    public bool IsReloadable { get; init; }

    /// <summary>Removes secrets from a value before it is displayed. Null if the setting holds no secret.</summary>
    public Func<string, string>? Redact { get; init; }

    /// <inheritdoc cref="SettingType{T}.FindMistake"/>
    public abstract ConfigMistake? FindMistake(SettingValue value);

    public override string ToString() => Name;

    internal static string GetVariableName(string key) =>
        (Prefix + key).ToUpperInvariant().Replace('.', '_').Replace('-', '_');
}

/// <inheritdoc/>
public sealed class Setting<T>(string key, SettingType<T> type, string? defaultText, string description)
    : Setting(key, defaultText, description)
{
    public SettingType<T> Type => type;

    public override string Syntax => type.Syntax;

    public override ConfigMistake? FindMistake(SettingValue value) => type.FindMistake(value);
}

/// <param name="Syntax">Describes the accepted values for the documentation.</param>
/// <param name="Parse">Converts a value, or throws <see cref="ConfigException"/> if it is invalid.</param>
public sealed record SettingType<T>(string Syntax, Func<SettingValue, T> Parse)
{
    /// <summary>Returns a mistake that is specific to this type, or null. See <see cref="ConfigMistakes"/>.</summary>
    public Func<SettingValue, ConfigMistake?> FindMistake { get; init; } = _ => null;

    /// <summary>Adds a validation rule.</summary>
    /// <param name="reason">The error text that follows the setting's name and value.</param>
    public SettingType<T> Require(Func<T, bool> isValid, string reason) =>
        this with
        {
            Parse = value => Parse(value) is var parsed && isValid(parsed) ? parsed : throw value.Invalid(reason),
        };
}
