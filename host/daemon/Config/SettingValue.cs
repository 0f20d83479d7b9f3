namespace IpvlanActors.Daemon.Config;

/// <summary>The unparsed value of a setting.</summary>
/// <param name="Text">The value, or null for a list.</param>
/// <param name="Origin">The file position, variable or option that sets the value, or null for the default.</param>
public sealed record SettingValue(Setting Setting, string? Text, IReadOnlyList<string> Items, string? Origin)
{
    public const int MaxItems = 1000;

    private const string HoconNull = "null";

    /// <summary>Whether some text is from a variable or outside double quotes, and so may be meant as syntax.</summary>
    public bool HasUnquotedText { get; init; }

    /// <summary>Whether <c>+=</c> replaced the earlier value, because one of the two is not a list.</summary>
    public bool IsFailedAppend { get; init; }

    /// <summary>The text, or the items separated by commas. Includes any secrets.</summary>
    public string RawText => Text ?? string.Join(", ", Items);

    /// <exception cref="ConfigException">The value is a list, null or too long.</exception>
    public string AsText() =>
        Text switch
        {
            null or HoconNull => throw new ConfigException(
                $"{Setting} must be a single value, not a list or null.",
                Setting
            ),
            { Length: > InputLimits.MaxTextLength } => throw new ConfigException(
                $"{Setting} has {Text.Length} characters, but the limit is {InputLimits.MaxTextLength}. Shorten it.",
                Setting
            ),
            _ => Text,
        };

    /// <summary>Reads a list, or a comma-separated string because environment variables cannot hold lists.</summary>
    /// <exception cref="ConfigException">The list has more than <see cref="MaxItems"/>.</exception>
    public IReadOnlyList<string> AsList()
    {
        var items = Text is null or HoconNull
            ? Items
            : Text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return items.Count <= MaxItems
            ? items
            : throw new ConfigException(
                $"{Setting} has {items.Count} entries, but the limit is {MaxItems}. Shorten the list.",
                Setting
            );
    }

    /// <param name="reason">The error text that follows the setting's name and value.</param>
    public ConfigException Invalid(string reason) => new($"{this} {reason}", Setting);

    /// <summary>Formats the value in quotes or brackets, without secrets.</summary>
    public string ToQuotedString() =>
        Text is null ? $"[{string.Join(", ", Items.Select(i => $"\"{Redact(i)}\""))}]" : $"\"{Redact(Text)}\"";

    /// <summary>Formats the name and value, without secrets.</summary>
    public override string ToString() => $"{Setting} = {Redact(RawText)}";

    private string Redact(string text) => Setting.Redact?.Invoke(text) ?? text;
}
