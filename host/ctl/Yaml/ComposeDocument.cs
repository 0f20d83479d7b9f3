using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>The top level and the rules of a file, as both <c>apply</c> and <c>policy apply</c> read them.</summary>
/// <param name="Fields">The top-level entries, without Compose's extensions.</param>
/// <param name="Rules">The policy rules, or null if the file has no section for them.</param>
internal sealed record ComposeDocument(int Line, Dictionary<string, YamlEntry> Fields, List<RequestedRule>? Rules)
{
    public const string CompleteKey = "complete";

    private const string DescriptionNote =
        "the cluster does not store a rule's description, so 'policy ls' and 'policy export' omit it. Keep the file.";

    /// <summary>Compose's top-level keys, and those for rules. Only the first three can affect networks.</summary>
    private static readonly string[] Keys =
    [
        "networks",
        "name",
        "include",
        "version",
        "services",
        "volumes",
        "configs",
        "secrets",
        "models",
        RuleReader.Key,
        CompleteKey,
    ];

    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>Whether the file states that it lists all rules of the cluster.</summary>
    public bool IsComplete { get; private init; }

    /// <summary>The project that owns the rules, or null if the file is complete or has no usable name.</summary>
    public string? Project =>
        !IsComplete
        && new ComposeValues([]).ReadText(Fields.GetValueOrDefault("name"))
            is { } name
                and not DesiredNetworks.DefaultProject
        && DesiredNetworks.CheckProject(name) is null
            ? name
            : null;

    /// <param name="readsOnlyRules">Whether other keys are harmless, such as those that only hold an anchor.</param>
    /// <returns>The document, which is incomplete if errors were added, or null if the file is not YAML.</returns>
    public static ComposeDocument? Read(byte[] bytes, List<FileError> errors, bool readsOnlyRules = false)
    {
        if (YamlText.Decode(bytes, errors) is not { } text || YamlLoader.Load(text, errors) is not { } root)
            return null;
        var values = new ComposeValues(errors);
        var entries = values.ReadMapping(new(root.Line, "the file", root));
        foreach (var entry in entries.Where(IsDenySection))
        {
            values.AddError(
                entry.Line,
                $"'{entry.Key}' is not supported, because rules only allow. Remove the section, and narrow the rules "
                    + "that would allow these connections."
            );
        }

        var byIsIgnored = entries.ToLookup(e => readsOnlyRules && IsForeign(e));
        var others = new YamlMapping(root.Line, [.. byIsIgnored[false].Where(e => !IsDenySection(e))]);
        var fields = values.ReadFields(new(root.Line, "the file", others), Keys);
        var reader = new RuleReader(errors);
        return new(root.Line, fields, reader.Read(entries))
        {
            IsComplete = values.ReadBoolean(fields.GetValueOrDefault(CompleteKey)) == true,
            Notes =
            [
                .. from entry in byIsIgnored[true]
                where entry.Key != RuleReader.DescriptionKey
                select $"line {entry.Line}: no rules are read from the key '{entry.Key}'.",
                .. reader.HasDescriptions ? [DescriptionNote] : Array.Empty<string>(),
            ],
        };
    }

    private static bool IsForeign(YamlEntry entry) =>
        !Keys.Contains(entry.Key)
        && !entry.Key.StartsWith("x-", StringComparison.Ordinal)
        && !entry.Key.Contains('\u00A0', StringComparison.Ordinal) // It looks indented.
        && !IsDenySection(entry)
        && !RuleReader.MayBelongToRule(entry);

    private static bool IsDenySection(YamlEntry entry) => entry.Key is "deny" or "x-deny";
}
