namespace IpvlanActors.Domain.Endpoints;

/// <summary>The syntax and limits of a container's names, which every host stores.</summary>
public static class NameSyntax
{
    /// <summary>The limit of DNS and of Kubernetes pod names.</summary>
    public const int MaxLength = 253;

    public const int MaxAliases = 32;

    public const int MaxLabels = 32;

    /// <summary>The maximum length of a label as <c>KEY=VALUE</c>.</summary>
    public const int MaxLabelLength = 127;

    /// <summary>The number of digits of a container's ID that Docker and Podman use as its host name.</summary>
    private const int DefaultHostNameLength = 12;

    public static bool IsValid(string name) =>
        name.Length is > 0 and <= MaxLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-');

    /// <summary>
    /// Returns whether the text is <c>KEY=VALUE</c>. The key may contain '/', and the value be empty.
    /// </summary>
    public static bool IsLabel(string text) =>
        text.Length <= MaxLabelLength
        && text.Split('=') is [var key, var value]
        && key.Split('/').All(IsValid)
        && (value.Length == 0 || IsValid(value));

    /// <summary>Returns the name if it is valid, and otherwise an empty string.</summary>
    public static string KeepIfValid(string? name) => name is not null && IsValid(name) ? name : "";

    /// <summary>
    /// Selects the aliases to record from those that a container runtime reports. Runtimes allow any text, and add the
    /// container's name and ID themselves. Neither may prevent a container from starting.
    /// </summary>
    public static IReadOnlyList<string> SelectAliases(IEnumerable<string> reported, string container, string id) =>
        [.. reported.Where(IsValid).Except([container, id], StringComparer.OrdinalIgnoreCase).Take(MaxAliases)];

    /// <summary>Returns a container's host name, or null if it is invalid, its name, or the default: its ID.</summary>
    public static string? SelectHostName(string? reported, string container, string id) =>
        reported is not null
        && IsValid(reported)
        && reported != container
        && reported != string.Concat(id.Take(DefaultHostNameLength))
            ? reported
            : null;
}
