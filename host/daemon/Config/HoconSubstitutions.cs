namespace IpvlanActors.Daemon.Config;

/// <summary>Resolves <c>${NAME}</c> and <c>${?NAME}</c> from the file's settings or the environment.</summary>
/// <param name="settings">The last assignment of each name.</param>
internal sealed class HoconSubstitutions(IReadOnlyDictionary<string, FileSetting> settings)
{
    public const int MaxDepth = 20;

    /// <summary>The maximum number of characters that all substitutions of a file may read together.</summary>
    public const int MaxExpandedLength = 1 << 20;

    /// <summary>Delimiters that mark a substitution until all settings have been parsed.</summary>
    private const char Start = '\u0001',
        End = '\u0002';

    private long _expandedLength;

    public static string Mark(string name) => Start + name + End;

    /// <exception cref="HoconException">A required name is not set, or a limit is exceeded.</exception>
    public IReadOnlyCollection<FileSetting> ResolveAll() =>
        [.. settings.Values.Select(s => Resolve(s, 0)).OfType<FileSetting>()];

    /// <summary>Returns the last assignment that has a value, or null if none has.</summary>
    private FileSetting? Resolve(FileSetting? setting, int depth)
    {
        for (; setting is not null; setting = setting.Earlier)
        {
            var (current, items) = (setting, setting.Items);
            if (setting.Text is null)
                return setting with { Items = [.. items.Select(i => Substitute(i, current, depth)).OfType<string>()] };
            if ((Substitute(setting.Text, setting, depth) ?? (setting.HasQuotedText ? "" : null)) is { } text)
                return setting with { Text = text };
        }

        return null;
    }

    /// <returns>The text, or null if it consists only of optional substitutions that are not set.</returns>
    private string? Substitute(string text, FileSetting setting, int depth)
    {
        if (depth > 0)
            CountExpansion(text, setting);
        var parts = text.Split(Start, End);
        if (parts.Length == 1)
            return text;
        if (depth > MaxDepth)
        {
            throw new HoconException(
                $"{setting.Path} refers to itself, or is in a chain of more than {MaxDepth} substitutions. Write the "
                    + "value in full",
                setting.Line
            );
        }

        var values = parts
            .Select(
                (part, i) =>
                    i % 2 == 1 ? Find(part, setting, depth)
                    : part.Length > 0 ? part
                    : null
            )
            .ToList();
        return values.TrueForAll(v => v is null) ? null : string.Concat(values);
    }

    private string? Find(string reference, FileSetting setting, int depth)
    {
        var name = reference.TrimStart('?');
        var found = Resolve(settings.GetValueOrDefault(name), depth + 1)?.Text;
        if (found is null && (found = Environment.GetEnvironmentVariable(name)) is not null)
            CountExpansion(found, setting);
        return found is null && name == reference
            ? throw new HoconException($"{setting.Path} refers to {name}, which is not set", setting.Line)
            : found;
    }

    /// <summary>Counts an empty text too, because a few lines can substitute one billions of times.</summary>
    private void CountExpansion(string text, FileSetting setting)
    {
        _expandedLength += Math.Max(1, text.Length);
        if (_expandedLength > MaxExpandedLength)
        {
            throw new HoconException(
                $"substitutions exceed the limit of {MaxExpandedLength} characters at {setting.Path}. Use fewer "
                    + "substitutions",
                setting.Line
            );
        }
    }
}
