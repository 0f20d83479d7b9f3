using System.Globalization;

namespace IpvlanActors.Domain.Networks;

/// <summary>One option of a network (<c>-o key=value</c>). <see cref="NetworkOptions"/> lists all of them.</summary>
/// <param name="key">The option name. A key ending in <c>@HOST</c> can be set once per host.</param>
/// <param name="help">One sentence for the command line, the README and the description of the API.</param>
public sealed class NetworkOption(string key, string help)
{
    private const string HostSuffix = "@HOST";

    public string Key { get; } = key;

    public string Help { get; } = help;

    /// <summary>Names of the same option in Docker.</summary>
    public ImmutableArray<string> Aliases { get; init; } = [];

    /// <summary>The allowed values, or empty for a numeric or free-text option.</summary>
    public ImmutableArray<string> Values { get; init; } = [];

    /// <summary>Alternative spellings of the allowed values.</summary>
    public ImmutableArray<(string Typed, string Usual)> Synonyms { get; init; } = [];

    /// <summary>The inclusive range of a numeric option.</summary>
    public (int Min, int Max)? Range { get; init; }

    /// <summary>The value placeholder shown in help text.</summary>
    public string Placeholder { get; init; } = "N";

    /// <summary>The default value, or empty if there is none.</summary>
    public string Default { get; init; } = "";

    /// <summary>Computes a default that depends on other options.</summary>
    public Func<ImmutableSortedDictionary<string, string>, string>? DefaultFor { get; init; }

    /// <summary>The description of the default in help text. Falls back to the default value.</summary>
    public string DefaultText
    {
        get => field.Length > 0 ? field : Default;
        init;
    } = "";

    /// <summary>When a change by <c>network update</c> takes effect.</summary>
    public required ChangeEffect Effect { get; init; }

    /// <summary>Whether a requested value must match the value of an existing network.</summary>
    public bool MustMatch { get; init; } = true;

    /// <summary>
    /// The values of an ipvlan option that NAT accepts although its links are not ipvlan, or empty for other options.
    /// </summary>
    public ImmutableArray<string> NatValues { get; init; } = [];

    /// <summary>Formats the error for an invalid value, using Docker's wording where it exists.</summary>
    public Func<string, string>? FormatError { get; init; }

    /// <summary>Validates a free-text option, given its name as typed and its value.</summary>
    public Func<string, string, Refusal?>? ValidateText { get; init; }

    /// <summary>The usage text, such as <c>mtu=N</c> or <c>parent_in=host|container</c>.</summary>
    public string Usage => $"{Key}={(Values.IsEmpty ? Placeholder : string.Join('|', Values))}";

    /// <summary>The shell completions, such as <c>mtu=</c>, <c>parent@</c> or <c>parent_in=host</c>.</summary>
    public IEnumerable<string> Completions =>
        Key.EndsWith(HostSuffix, StringComparison.Ordinal)
            ? [Key[..^(HostSuffix.Length - 1)]]
            : Values.DefaultIfEmpty("").Select(value => $"{Key}={value}");

    public string Description => $"{Help} (default: {DefaultText})";

    public string EffectText => SpecChange.Describe(Effect);

    public bool MatchesName(string name) =>
        Key.EndsWith(HostSuffix, StringComparison.Ordinal)
            ? name.StartsWith(Key[..^(HostSuffix.Length - 1)], StringComparison.Ordinal)
            : name == Key || Aliases.Contains(name);

    /// <returns>The raw value, or null if the option is not set.</returns>
    public string? GetRawValue(ImmutableSortedDictionary<string, string> options)
    {
        if (options.TryGetValue(Key, out var value))
            return value;
        foreach (var name in Aliases)
        {
            if (options.TryGetValue(name, out value))
                return value;
        }

        return null;
    }

    /// <returns>The effective value: the normalized input, or the default.</returns>
    public string GetValue(ImmutableSortedDictionary<string, string> options) =>
        GetRawValue(options) is { } raw ? Normalize(raw) : DefaultFor?.Invoke(options) ?? Default;

    /// <summary>
    /// Returns the value that affects a network, or an empty string if there is none. With NAT, the ipvlan options have
    /// no effect, except for an explicit <c>ipvlan_flag=vepa</c>.
    /// </summary>
    public string GetActiveValue(ImmutableSortedDictionary<string, string> options) =>
        IsOverriddenByNat(options) && GetRawValue(options) != "vepa" ? "" : GetValue(options);

    /// <summary>Returns whether an existing network has the value that a definition requests.</summary>
    public bool IsSatisfied(
        ImmutableSortedDictionary<string, string> requested,
        ImmutableSortedDictionary<string, string> existing
    ) =>
        GetValue(requested) == GetValue(existing)
        || (IsOverriddenByNat(requested) && NatValues.Contains(GetValue(requested)));

    /// <returns>Display text, such as <c>mtu=1400</c> or <c>the default mtu (the parent's)</c>.</returns>
    public string Format(ImmutableSortedDictionary<string, string> options) =>
        IsOverriddenByNat(options) && GetRawValue(options) is null ? NetworkOptions.Nat.Format(options)
        : GetValue(options) is { Length: > 0 } value ? $"{Key}={value}"
        : $"the default {Key} ({DefaultText})";

    /// <summary>
    /// Returns the text to store for a value. A Boolean that is not a declared synonym is replaced with the option's
    /// own word, so that definitions that differ only in a spelling such as <c>TRUE</c> are equal.
    /// </summary>
    public string GetStoredValue(string value) =>
        Synonyms.Any(s => s.Typed == value) ? value : TranslateBoolean(value) ?? value;

    /// <summary>Reads an option whose values include on and off, yes and no, or true and false.</summary>
    public bool IsEnabled(ImmutableSortedDictionary<string, string> options) =>
        GetValue(options) is "on" or "yes" or "true";

    /// <returns>The number, or null if the option is unset or invalid.</returns>
    public int? GetNumber(ImmutableSortedDictionary<string, string> options) =>
        GetRawValue(options) is { } raw && Check(Key, raw) is null ? ParseNumber(raw) : null;

    /// <returns>An error that lists the allowed values, or null if the value is valid.</returns>
    public Refusal? Check(string name, string value)
    {
        if (ValidateText is not null)
            return ValidateText(name, value);
        if (Range is var (min, max))
        {
            return ParseNumber(value) >= min && ParseNumber(value) <= max
                ? null
                : Refuse(name, value, $"a number from {min} to {max}");
        }

        var normalized = Normalize(value);
        return Values.Contains(normalized) || normalized == Default
            ? null
            : Refuse(name, value, FormatAlternatives(Values));
    }

    private bool IsOverriddenByNat(ImmutableSortedDictionary<string, string> options) =>
        !NatValues.IsEmpty && NetworkOptions.Nat.IsEnabled(options);

    private Refusal Refuse(string name, string value, string allowedValues) =>
        new(
            RefusalCodes.OptionInvalid,
            $"{FormatError?.Invoke(value) ?? $"invalid option {name}={value} (default: {DefaultText})"}. "
                + "The value must be "
                + $"{allowedValues}."
        );

    private string Normalize(string value) =>
        Range is not null && ParseNumber(value) is { } number
            ? number.ToString(CultureInfo.InvariantCulture)
            : Synonyms.FirstOrDefault(s => s.Typed == value).Usual ?? TranslateBoolean(value) ?? value;

    /// <summary>Returns the option's own word for a Boolean, or null if the option or the text is not one.</summary>
    private string? TranslateBoolean(string text) =>
        BooleanText.Parse(text) is { } flag && Values.Count(v => BooleanText.Parse(v) is not null) == 2
            ? Values.FirstOrDefault(v => BooleanText.Parse(v) == flag)
            : null;

    private static int? ParseNumber(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string FormatAlternatives(ImmutableArray<string> values) =>
        values is [.. var first, var last] && first.Length > 0 ? $"{string.Join(", ", first)} or {last}" : values[0];
}
