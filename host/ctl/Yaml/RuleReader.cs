using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>Reads and validates the policy rules of a file.</summary>
internal sealed class RuleReader(List<FileError> errors)
{
    public const string Key = "allow";

    /// <summary>A comment. The cluster splits a file's entries into rules, which several projects can share.</summary>
    public const string DescriptionKey = "description";

    /// <summary>The key in a file that Compose reads too, because Compose rejects other top-level keys.</summary>
    private const string ExtensionKey = "x-allow";

    /// <summary>The keys of a rule that affect it. One that is wrongly indented would leave the rule wider.</summary>
    private static readonly string[] RuleKeys = ["from", "to", "ports", "port", "as"];

    private readonly ComposeValues _values = new(errors);

    /// <summary>The number of rules so far, with lists expanded.</summary>
    private long _count;

    /// <summary>The length of the rules so far, with lists expanded.</summary>
    private long _length;

    /// <summary>Whether a rule that was read has a description.</summary>
    public bool HasDescriptions { get; private set; }

    /// <param name="topLevel">The file's top-level entries.</param>
    /// <returns>One rule per pair of selectors, or null if the file has no section for rules.</returns>
    public List<RequestedRule>? Read(IEnumerable<YamlEntry> topLevel)
    {
        var sections = topLevel.Where(e => e.Key is Key or ExtensionKey).ToList();
        return sections.Count == 0
            ? null
            : [.. sections.SelectMany(_values.ReadList).TakeWhile(_ => _count <= RuleSet.MaxRules).SelectMany(Read)];
    }

    /// <summary>Returns whether a top-level entry may be a misplaced part of a rule.</summary>
    public static bool MayBelongToRule(YamlEntry entry) => RuleKeys.Contains(entry.Key);

    private List<RequestedRule> Read(YamlEntry entry)
    {
        // Inside braces, the comma in "ports: 80,443" starts another key.
        if ((entry.Value as YamlMapping)?.Entries.FirstOrDefault(IsStrayPort) is { } stray)
        {
            _values.AddError(
                stray.Line,
                $"'{stray.Key}' is not part of the ports. Put them in brackets, as in 'ports: [80, 443]'."
            );
            return [];
        }

        var known = errors.Count;
        var fields = _values.ReadFields(entry, "from", "to", "ports", "as", DescriptionKey);
        HasDescriptions |= fields.ContainsKey(DescriptionKey);
        var (origins, targets, sources) = (ReadValues("from"), ReadValues("to"), ReadValues("as"));
        var ports = ReadValues("ports", "Name the ports, or remove the key to allow all traffic.");
        if (errors.Count > known)
            return [];
        var template = new RuleRequest("", "", [.. ports.OfType<string>()]);
        _count += (long)origins.Count * targets.Count * sources.Count * template.Count;
        if (_count > RuleSet.MaxRules)
        {
            errors.Add(
                new(
                    entry.Line,
                    $"the file exceeds the limit of {RuleSet.MaxRules} rules here, counting each source, destination "
                        + "and port. Combine rules with labels, prefixes or port ranges.",
                    RefusalCodes.RuleInvalid
                )
            );
            return [];
        }

        var combinations = (from f in origins from t in targets from s in sources select (f, t, s)).ToList();
        _length += combinations.Sum(c => (long)(c.f?.Length ?? 0) + (c.t?.Length ?? 0) + (c.s?.Length ?? 0));
        _length += (long)combinations.Count * template.Ports.Sum(port => port.Length);
        if (_length > YamlLoader.MaxExpandedSize)
        {
            _values.AddError(
                entry.Line,
                $"the rules expand to more than {YamlLoader.MaxExpandedSize} characters here. Shorten their values."
            );
            return [];
        }

        var (refusals, rules) = (new List<Refusal>(), new List<RequestedRule>());
        foreach (var (source, target, @as) in combinations)
        {
            (template with { From = source ?? "", To = target ?? "", As = @as ?? "" }).Read(refusals);
            rules.Add(new(source, target, template.Ports.IsEmpty ? null : [.. template.SplitPorts()], @as));
        }

        errors.AddRange(refusals.Distinct().Select(r => new FileError(entry.Line, r.Text, r.Code)));
        return rules;

        // Reads a value or a list of values. An absent key yields one null.
        List<string?> ReadValues(string key, string fix = "Name at least one selector, or remove the rule.")
        {
            if (!fields.TryGetValue(key, out var field))
                return [null];
            if (field.Value is YamlSequence { Items.Count: 0 } or YamlScalar { IsNull: true })
            {
                _values.AddError(field.Line, $"{key} is empty. {fix}");
                return [];
            }

            return
            [
                .. (field.Value is YamlSequence ? _values.ReadList(field) : [field]).Select(_values.ReadRequiredText),
            ];
        }
    }

    private static bool IsStrayPort(YamlEntry entry) =>
        entry.Value is YamlScalar { IsNull: true } && Domain.Kernel.PortRange.Parse(entry.Key) is not null;
}
