using System.Collections.Immutable;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>One entry of a file's <c>networks</c> section.</summary>
/// <param name="Definition">The definition, without any values that could not be read.</param>
/// <param name="Mentions">The texts by which an error message may refer to each line of the entry.</param>
internal sealed record FileNetwork(
    int Line,
    CreateNetworkRequest Definition,
    IReadOnlyList<(string Text, int Line)> Mentions
)
{
    /// <summary>The flags that validation errors name, and the corresponding keys in a file.</summary>
    private static readonly (string Flag, string Key)[] Keys =
    [
        ("--subnet", "subnet"),
        ("--gateway", "gateway"),
        ("--ip-range", "ip_range"),
        ("--aux-address", "aux_addresses"),
        ("--ipv4=false", "enable_ipv4: false"),
        ("--internal", "internal: true"),
        ("--label", "labels"),
    ];

    public string Name => Definition.Name;

    /// <summary>Whether the entry has the key <c>name</c>.</summary>
    public bool HasName { get; init; }

    public bool IsExternal { get; init; }

    /// <summary>Why the network is not applied, or null if it is.</summary>
    public string? SkipReason { get; init; }

    /// <summary>Whether the entry names no driver, which means a bridge to Compose.</summary>
    public bool LacksDriver { get; init; }

    /// <summary>Whether the entry has errors, so that <see cref="Definition"/> may lack values.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>Assigns a validation error to the line of the first value that it mentions.</summary>
    public FileError Locate(string code, string text)
    {
        var line = Mentions
            .Select(m => (Index: FindWord(text, m.Text), m.Text.Length, m.Line))
            .Where(m => m.Index >= 0)
            .OrderBy(m => m.Index)
            .ThenByDescending(m => m.Length)
            .Select(m => m.Line)
            .FirstOrDefault(Line);
        // Flags in a suggested command must stay flags.
        if (!text.Contains("'ipvlanctl ", StringComparison.Ordinal))
            text = Keys.Aggregate(text, (result, k) => result.Replace(k.Flag, k.Key, StringComparison.Ordinal));
        return new(line, $"network {Name}: {text}", code);
    }

    /// <summary>Validates the values by the daemon's rules, but without comparing them with any cluster.</summary>
    public IEnumerable<FileError> Validate() =>
        NetworkSpecReader.Read(ToRequest(Definition)).Refusals.Select(r => Locate(r.Code, r.Text));

    public static NetworkRequest ToRequest(CreateNetworkRequest definition) =>
        new()
        {
            Name = definition.Name,
            Subnets = [.. definition.Subnets ?? []],
            Gateways = [.. definition.Gateways ?? []],
            Ranges = [.. definition.IpRanges ?? []],
            AuxAddresses = [.. definition.AuxAddresses ?? ImmutableDictionary<string, string>.Empty],
            Internal = definition.Internal,
            Options = (definition.Options ?? ImmutableDictionary<string, string>.Empty).ToImmutableSortedDictionary(
                StringComparer.Ordinal
            ),
        };

    /// <summary>Finds a value in a message, except as part of a longer name or address.</summary>
    private static int FindWord(string text, string word)
    {
        var index = word.Length == 0 ? -1 : text.IndexOf(word, StringComparison.Ordinal);
        while (index >= 0 && (IsWordCharacter(text, index - 1) || IsWordCharacter(text, index + word.Length)))
            index = text.IndexOf(word, index + 1, StringComparison.Ordinal);
        return index;
    }

    private static bool IsWordCharacter(string text, int index) =>
        index >= 0 && index < text.Length && (char.IsAsciiLetterOrDigit(text[index]) || text[index] is '_' or '/');
}
