using System.Text;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Reads YAML nodes as Compose's value types. An invalid value adds an error and is read as absent.</summary>
internal sealed class ComposeValues(List<FileError> errors)
{
    private const int QuotedLength = 80;
    private const string StandardTag = "tag:yaml.org,2002:";

    public int ErrorCount => errors.Count;

    public void AddError(int line, string text) => errors.Add(new(line, text));

    /// <summary>Returns a mapping's entries by key, and reports keys that are neither known nor extensions.</summary>
    public Dictionary<string, YamlEntry> ReadFields(YamlEntry? parent, params string[] known)
    {
        var entries = ReadMapping(parent).Where(e => !e.Key.StartsWith("x-", StringComparison.Ordinal)).ToList();
        foreach (var entry in entries.Where(e => !known.Contains(e.Key)))
        {
            var place = parent!.Key.Length > QuotedLength ? $"{parent.Key[..QuotedLength]}..." : parent.Key;
            var fix = $"Check its indentation, or use one of {string.Join(", ", known)}.";
            AddError(entry.Line, $"unknown key '{entry.Key}' in {place}. {fix}");
        }

        return entries.Where(e => known.Contains(e.Key)).ToDictionary(e => e.Key, StringComparer.Ordinal);
    }

    public IReadOnlyList<YamlEntry> ReadMapping(YamlEntry? entry) =>
        Read<YamlMapping>(entry, "a mapping of 'key: value' lines")?.Entries ?? [];

    /// <summary>Returns a list's items as entries with the list's key.</summary>
    public IReadOnlyList<YamlEntry> ReadList(YamlEntry? entry) =>
        [
            .. (Read<YamlSequence>(entry, "a list whose items start with '- '")?.Items ?? []).Select(
                item => new YamlEntry(item.Line, entry!.Key, item)
            ),
        ];

    /// <returns>The text, or null if the key is absent, has no value or is invalid.</returns>
    public string? ReadText(YamlEntry? entry) =>
        Read<YamlScalar>(entry, "a single value") is { } scalar ? Unescape(scalar.Text, entry!) : null;

    /// <summary>Like <see cref="ReadText"/>, but reports a key without a value, which is usually an omission.</summary>
    public string? ReadRequiredText(YamlEntry? entry)
    {
        if (entry is { Value: YamlScalar { IsNull: true } })
            AddError(entry.Line, $"{entry.Key} has no value. Add a value, or remove the key.");
        return ReadText(entry);
    }

    /// <summary>Reads a Boolean in YAML 1.1 or 1.2 spelling, with or without quotes.</summary>
    public bool? ReadBoolean(YamlEntry? entry)
    {
        var text = ReadRequiredText(entry);
        bool? value = text?.ToLowerInvariant() switch
        {
            "true" or "yes" or "y" or "on" => true,
            "false" or "no" or "n" or "off" => false,
            _ => null,
        };
        if (text is not null && value is null)
            AddError(entry!.Line, $"{entry.Key}: '{text}' must be true or false.");
        return value;
    }

    private T? Read<T>(YamlEntry? entry, string expected)
        where T : YamlNode
    {
        if (entry is null or { Value: YamlScalar { IsNull: true } })
            return null;
        if (entry.Value.Tag is { } tag && !IsTransparent(tag))
        {
            var name = tag.Replace(StandardTag, "!!", StringComparison.Ordinal);
            AddError(entry.Line, $"{entry.Key}: the tag {name} is not supported. Remove it, or quote the value.");
            return null;
        }

        if (entry.Value is not T)
            AddError(entry.Line, $"{entry.Key} must be {expected}.");
        return entry.Value as T;
    }

    /// <summary>Returns whether a tag leaves the text of its value unchanged.</summary>
    private static bool IsTransparent(string tag) =>
        tag.StartsWith(StandardTag, StringComparison.Ordinal)
        && tag[StandardTag.Length..] is "str" or "int" or "float" or "bool" or "map" or "seq";

    /// <summary>Replaces Compose's <c>$$</c> with a dollar sign, and rejects variables.</summary>
    private string? Unescape(string text, YamlEntry entry)
    {
        var result = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            result.Append(text[i]);
            if (text[i] != '$' || i + 1 == text.Length)
                continue;
            if (text[i + 1] == '$')
            {
                i++;
            }
            else if (text[i + 1] is '{' or '_' || char.IsAsciiLetter(text[i + 1]))
            {
                AddError(
                    entry.Line,
                    $"{entry.Key}: '{text}' contains a variable, which ipvlanctl does not substitute. Write the value, "
                        + "use '$$' for a dollar sign, or run 'envsubst < FILE | ipvlanctl apply -f -'."
                );
                return null;
            }
        }

        return result.ToString();
    }
}
