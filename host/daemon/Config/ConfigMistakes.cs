using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Config;

/// <summary>A value that is read differently than its author probably meant.</summary>
/// <param name="Problem">The text that follows the setting's name and value.</param>
/// <param name="Fix">The correction, as a sentence.</param>
public sealed record ConfigMistake(SettingValue Value, string Problem, string Fix)
{
    private const string MoveData =
        " If ipvland has run with this value, first stop it and move the directory that was created, or it starts "
        + "with an empty journal.";

    /// <summary>The correction, and what must precede it.</summary>
    public string Advice => Value.Setting == HostKeys.Data ? Fix + MoveData : Fix;
}

/// <summary>Finds values written in the syntax of another format, such as a shell script or an INI file.</summary>
/// <remarks>Many of them are valid HOCON, so only this check keeps the daemon from using them.</remarks>
internal static partial class ConfigMistakes
{
    private const string Quotes = "'\"`´‘’‚‛“”„‟«»‹›";

    /// <exception cref="ConfigException">A value would be misread.</exception>
    public static void ThrowIfAny(SettingValues config)
    {
        if (SettingCatalog.All.Select(s => Find(config.GetRaw(s))).FirstOrDefault(m => m is not null) is { } mistake)
            throw new ConfigException($"{mistake.Value} {mistake.Problem}.", mistake.Value.Setting);
    }

    /// <returns>The first mistake in the value, or null if it has none.</returns>
    public static ConfigMistake? Find(SettingValue value) =>
        value.Origin is null ? null
        : value.IsFailedAppend
            ? new(
                value,
                "replaces the earlier value, because += only appends a list to a list",
                "Put both in brackets."
            )
        // A connection string has its own syntax with semicolons and quotes, and must not be displayed.
        : value.Setting.Redact is not null ? null
        : FindPunctuation(value) ?? FindUnexpanded(value) ?? value.Setting.FindMistake(value);

    /// <summary>Formats the assignment of another text, in the syntax of the value's source.</summary>
    public static string FormatAssignment(SettingValue value, string text) =>
        value.Origin == value.Setting.Variable ? $"{value.Origin}={text}" : $"{value.Setting} = \"{text}\"";

    private static ConfigMistake? FindPunctuation(SettingValue value)
    {
        if (!value.HasUnquotedText)
            return null;
        var corrected = value with
        {
            Text = value.Text is null ? null : Strip(value.Text),
            Items = [.. value.Items.Select(Strip)],
        };
        if (corrected.RawText == value.RawText)
            return null;
        var assignment = corrected.Text is { } text
            ? FormatAssignment(value, text)
            : $"{value.Setting} = {corrected.ToQuotedString()}";
        return new(
            value,
            "includes quotes, punctuation or a comment as part of the value",
            $"Write {assignment} instead."
        );
    }

    private static string Strip(string text)
    {
        var bare = Suffix().Replace(text.TrimStart('=', '>', ' '), "");
        return
            bare.Length > 0
            && (
                Quotes.Contains(bare[0], StringComparison.Ordinal)
                || Quotes.Contains(bare[^1], StringComparison.Ordinal)
            )
            ? string.Concat(bare.Where(c => !Quotes.Contains(c, StringComparison.Ordinal))).Trim()
            : bare;
    }

    private static ConfigMistake? FindUnexpanded(SettingValue value) =>
        Unexpanded().Match(value.RawText) is { Success: true } found
            ? new(
                value,
                $"contains {found.Value}, which is not expanded",
                "Write the value in full, or use ${NAME} outside the quotes in the configuration file."
            )
            : null;

    /// <summary>Matches a closing semicolon, a comment, or another assignment on the same line.</summary>
    /// <remarks>The lookbehinds try each run of spaces or semicolons only once, which keeps the time linear.</remarks>
    [GeneratedRegex(@"(?<!\s)((\s+|(?<!;));+$|(\s*;\s|\s+(;|#|/\*)|(?<!;)[\s;]+[\w.-]+\s*=).*)")]
    private static partial Regex Suffix();

    [GeneratedRegex(@"^~(?=/|$)|\$\{\??[\w.-]+\}|(?<=^|/)\$[A-Za-z_]\w*")]
    private static partial Regex Unexpanded();
}
