namespace IpvlanActors.Domain.Endpoints;

/// <summary>Validates <see cref="EndpointNames"/>.</summary>
public static class EndpointNameRules
{
    /// <summary>The number of characters of an overlong name that an error repeats.</summary>
    private const int QuotedLength = 40;

    /// <summary>Returns an error for each invalid name.</summary>
    public static IEnumerable<Refusal> Check(EndpointNames names)
    {
        if (names.Aliases.Length > NameSyntax.MaxAliases)
        {
            return
            [
                new(
                    RefusalCodes.NameInvalid,
                    $"aliases: {names.Aliases.Length} exceeds the limit of {NameSyntax.MaxAliases} per endpoint. "
                        + "Use fewer."
                ),
            ];
        }

        if (CheckLabels(names.Labels) is { } invalid)
            return [invalid];

        (string Label, string Value)[] optional =
        [
            ("runtime", names.Runtime),
            ("container name", names.Container),
            ("container ID", names.ContainerId),
            ("network name", names.Network),
            ("host name", names.HostName ?? ""),
            ("service", names.Service),
            ("project", names.Project),
            ("pod", names.Pod),
            ("pod UID", names.PodUid ?? ""),
            ("namespace", names.Namespace),
        ];
        return optional
            .Where(name => name.Value.Length > 0)
            .Concat(names.Aliases.Select(alias => (Label: "alias", Value: alias)))
            .Where(name => !NameSyntax.IsValid(name.Value))
            .Select(name => new Refusal(
                RefusalCodes.NameInvalid,
                $"invalid {name.Label} '{Quote(name.Value)}'. Use 1 to {NameSyntax.MaxLength} letters, digits, "
                    + "'_', '.' or '-', starting with a letter or digit."
            ));
    }

    private static Refusal? CheckLabels(ImmutableArray<string> labels) =>
        labels.Length > NameSyntax.MaxLabels
            ? new(
                RefusalCodes.NameInvalid,
                $"labels: {labels.Length} exceeds the limit of {NameSyntax.MaxLabels} per endpoint. Use fewer."
            )
        : labels.FirstOrDefault(label => !NameSyntax.IsLabel(label)) is { } invalid
            ? new(
                RefusalCodes.NameInvalid,
                $"invalid label '{Quote(invalid)}'. Use KEY=VALUE with up to {NameSyntax.MaxLabelLength} letters, "
                    + "digits, '_', '.' or '-'. The key may also contain '/'."
            )
        : null;

    private static string Quote(string name) =>
        PrintableText.Sanitize(name.Length > NameSyntax.MaxLength ? name[..QuotedLength] + "..." : name);
}
