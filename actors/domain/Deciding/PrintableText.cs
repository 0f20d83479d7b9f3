namespace IpvlanActors.Domain.Deciding;

/// <summary>
/// Sanitizes user-supplied names, labels and reasons for display, so that they cannot inject terminal escapes, line
/// breaks or changes of text direction.
/// </summary>
public static class PrintableText
{
    private const char Replacement = '?';

    public static string Sanitize(string text) =>
        text.Any(IsControlCharacter) ? string.Concat(text.Select(c => IsControlCharacter(c) ? Replacement : c)) : text;

    /// <summary>
    /// Replaces control characters with <c>\uXXXX</c>, keeping line feeds and tabs. Use it for text that is already
    /// laid out. Serialized JSON stays valid and keeps its values.
    /// </summary>
    public static string Escape(string text) =>
        text.Any(NeedsEscape) ? string.Concat(text.Select(c => NeedsEscape(c) ? $"\\u{(int)c:X4}" : $"{c}")) : text;

    private static bool NeedsEscape(char c) => c is not ('\n' or '\t') && IsControlCharacter(c);

    private static bool IsControlCharacter(char c) =>
        char.IsControl(c)
        || c is '\u061C' or '\u200E' or '\u200F' // direction marks
        || c is >= '\u2028' and <= '\u202E' // line and paragraph separators, direction embeddings and overrides
        || c is >= '\u2066' and <= '\u206F'; // direction isolates, deprecated format controls
}
