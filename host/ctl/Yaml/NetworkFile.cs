using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Ctl.Yaml;

/// <summary>The networks of a Compose file, and all errors that can be found without the daemon.</summary>
/// <param name="Project">The top-level <c>name</c>, or null if there is none.</param>
internal sealed record NetworkFile(
    string? Project,
    IReadOnlyList<FileNetwork> Networks,
    IReadOnlyList<FileError> Errors
)
{
    /// <summary>Whether the file has services, so that it may also have networks that are not ipvland's.</summary>
    public bool IsCompose { get; init; }

    public IReadOnlyList<RequestedRule> Rules { get; init; } = [];

    /// <inheritdoc cref="ComposeDocument.Project"/>
    public string? RuleProject { get; init; }

    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <param name="skipsDriverless">Whether to skip the networks that name no driver.</param>
    public static NetworkFile Read(byte[] bytes, bool skipsDriverless = false)
    {
        var errors = new List<FileError>();
        if (ComposeDocument.Read(bytes, errors) is not { } document)
            return new(null, [], errors);
        var (values, fields) = (new ComposeValues(errors), document.Fields);
        if (fields.TryGetValue("include", out var include))
            values.AddError(include.Line, "include is not supported. Apply each included file separately.");
        var isCompose = fields.GetValueOrDefault("services")?.Value is YamlMapping { Entries.Count: > 0 };
        if (!fields.TryGetValue("networks", out var section) && !isCompose)
        {
            const string Text =
                "the file has no 'networks:' section. 'ipvlanctl network export' prints one. For rules alone, use "
                + "'ipvlanctl policy apply'.";
            values.AddError(document.Line, Text);
        }

        if (section?.Value is YamlMapping { Entries.Count: > DesiredNetworks.MaxNetworks and var count })
        {
            values.AddError(
                section.Line,
                $"too many networks: {count} (maximum {DesiredNetworks.MaxNetworks}). Split them into several projects."
            );
            return new(null, [], errors);
        }

        var networks = new OrderedDictionary<string, FileNetwork>(StringComparer.Ordinal);
        foreach (var entry in values.ReadMapping(section))
        {
            var network = (isCompose || skipsDriverless ? ComposeNetworkReader.Skip(entry, skipsDriverless) : null)
                ?? ComposeNetworkReader.Read(entry, values);
            if (!networks.TryAdd(network.Name, network))
            {
                values.AddError(
                    network.Line,
                    $"network {network.Name} is already defined on line {networks[network.Name].Line}. Rename or "
                        + "remove one of the two."
                );
            }
        }

        return new(values.ReadRequiredText(fields.GetValueOrDefault("name")), [.. networks.Values], errors)
        {
            IsCompose = isCompose,
            Rules = document.Rules ?? [],
            RuleProject = document.Project,
            Notes = document.Notes,
        };
    }
}
