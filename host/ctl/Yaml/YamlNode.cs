namespace IpvlanActors.Ctl.Yaml;

/// <summary>A YAML value. An alias shares the node of its anchor.</summary>
/// <param name="Line">The 1-based line on which the value starts.</param>
internal abstract record YamlNode(int Line)
{
    /// <summary>The explicit tag, such as <c>!reset</c>, or null if there is none.</summary>
    public string? Tag { get; init; }

    /// <summary>The approximate length in characters with all aliases expanded.</summary>
    public long Size { get; init; }

    /// <summary>The number of keys and values with all aliases expanded, including this one.</summary>
    public int Count { get; init; }
}

/// <param name="Text">The text as written. Numbers are not converted, so <c>1.10</c> keeps its last digit.</param>
/// <param name="IsPlain">Whether the scalar has neither quotes nor a tag.</param>
internal sealed record YamlScalar(int Line, string Text, bool IsPlain) : YamlNode(Line)
{
    public bool IsNull => IsPlain && Text is "" or "~" or "null" or "Null" or "NULL";
}

internal sealed record YamlSequence(int Line, IReadOnlyList<YamlNode> Items) : YamlNode(Line);

/// <param name="Entries">The entries, including those inherited through merge keys. Keys are unique.</param>
internal sealed record YamlMapping(int Line, IReadOnlyList<YamlEntry> Entries) : YamlNode(Line);

/// <param name="Line">The line of the key.</param>
internal sealed record YamlEntry(int Line, string Key, YamlNode Value);

/// <param name="Line">The 1-based line, or 0 if the error applies to the whole file.</param>
internal sealed record FileError(int Line, string Text, string Code = FileError.Invalid)
{
    public const string Invalid = "file";
}
