using System.Security.Cryptography;
using System.Text;

namespace IpvlanActors.Domain.Runtimes;

/// <summary>
/// Reads and writes the facts about a network that was created through Docker. Compose removes and re-creates its
/// networks, so they must be recognised by more than Docker's ID. Like users, the facts are labels.
/// </summary>
public static class DockerOrigin
{
    /// <summary>Precedes the first 12 digits of Docker's network ID in a generated name.</summary>
    public const string GeneratedPrefix = "docker-";

    internal const string LabelPrefix = "ipvland.docker.";

    /// <summary>The label with the fingerprint of the definition that a network had before its first update.</summary>
    public const string DefinitionLabel = LabelPrefix + "definition";

    /// <summary>The label with Docker's name for the network and the creating host, as NAME@HOST.</summary>
    private const string OriginLabel = LabelPrefix + "origin";

    /// <summary>The label with Docker's name at the last update. It is for users, and identifies nothing.</summary>
    private const string LastNameLabel = LabelPrefix + "name";

    /// <summary>The label of a network that Docker created under the name in <c>-o network=NAME</c>.</summary>
    private const string NamedLabel = LabelPrefix + "named";

    private const string ProjectLabel = LabelPrefix + "project";
    private const int GeneratedDigits = 12;
    private const int FingerprintBytes = 6;

    public static string GenerateName(NetworkId id) => GeneratedPrefix + id.Value[..GeneratedDigits];

    public static bool IsGenerated(string name) =>
        name.Length == GeneratedPrefix.Length + GeneratedDigits
        && name.StartsWith(GeneratedPrefix, StringComparison.Ordinal)
        && name[GeneratedPrefix.Length..].All(char.IsAsciiHexDigitLower);

    public static bool IsCreatedByDocker(NetworkSpec spec) => IsGenerated(spec.Name) || GetName(spec) is not null;

    /// <summary>Returns whether Docker removes the network from the cluster when its last user has left.</summary>
    public static bool IsRemovedByDocker(NetworkSpec spec) =>
        IsCreatedByDocker(spec) || spec.Labels.ContainsKey(NamedLabel);

    /// <summary>Returns the labels of a network that Docker creates under this name in ipvland.</summary>
    public static ImmutableSortedDictionary<string, string> CreateLabels(string name)
    {
        var labels = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        return IsGenerated(name) ? labels : labels.Add(NamedLabel, name);
    }

    /// <param name="project">The Compose project, or null.</param>
    public static ImmutableSortedDictionary<string, string> CreateLabels(string name, string host, string? project)
    {
        var labels = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        return (project is null ? labels : labels.Add(ProjectLabel, project)).Add(OriginLabel, $"{name}@{host}");
    }

    /// <summary>
    /// Returns the name of the Docker network that created the network, or null if it is not recorded.
    /// </summary>
    public static string? GetName(NetworkSpec spec) =>
        spec.Labels.GetValueOrDefault(OriginLabel) is { } origin && origin.LastIndexOf('@') is > 0 and var end
            ? origin[..end]
            : null;

    /// <summary>Returns a name that the network has or had in Docker, or null if none is recorded.</summary>
    public static string? GetLastName(NetworkSpec spec) =>
        GetName(spec) ?? spec.Labels.GetValueOrDefault(LastNameLabel);

    /// <summary>Records Docker's name for a network that will outlive its Docker network.</summary>
    public static NetworkSpec RecordName(NetworkSpec spec, string name) =>
        name == spec.Name || GetName(spec) is not null
            ? spec
            : spec with
            {
                Labels = spec.Labels.SetItem(LastNameLabel, name),
            };

    /// <summary>Returns the Compose project that created the network, or null.</summary>
    public static string? GetProject(NetworkSpec spec) => spec.Labels.GetValueOrDefault(ProjectLabel);

    public static bool IsFrom(NetworkSpec spec, string name, string host) =>
        spec.Labels.GetValueOrDefault(OriginLabel) == $"{name}@{host}";

    /// <summary>Returns whether the network has an update that Docker's own definition of it may lack.</summary>
    public static bool IsUpdated(NetworkSpec spec) => spec.Labels.ContainsKey(DefinitionLabel);

    /// <summary>Returns the next revision with a record of the definition that Docker will present again.</summary>
    public static NetworkSpec RecordUpdate(NetworkSpec current, NetworkSpec next) =>
        IsUpdated(current)
            ? next
            : next with
            {
                Labels = next.Labels.SetItem(DefinitionLabel, GetFingerprint(current)),
            };

    /// <summary>
    /// Returns whether the network had this definition before it was updated. Prefixes are not compared.
    /// </summary>
    public static bool HadDefinition(NetworkSpec existing, NetworkSpec requested) =>
        IsUpdated(existing)
        && NatDefinition
            .GetStoredForms(requested.Options)
            .Any(form => existing.Labels[DefinitionLabel] == GetFingerprint(requested with { Options = form }));

    /// <summary>Returns whether the network had exactly these options before it was updated.</summary>
    public static bool HadOptions(NetworkSpec existing, ImmutableSortedDictionary<string, string> options) =>
        IsUpdated(existing)
        && NatDefinition
            .GetStoredForms(options)
            .Select(GetFingerprint)
            .Contains(existing.Labels[DefinitionLabel].Split('-')[0]);

    private static string GetFingerprint(NetworkSpec spec)
    {
        var addressing = spec.Subnets.SelectMany(subnet => DescribeAddressing(subnet, spec.Mode));
        return $"{GetFingerprint(spec.Options)}-{Hash(addressing.Append($"internal={spec.Internal}"))}";
    }

    /// <summary>Omits the gateway option, which the driver sets or not depending on Docker's version.</summary>
    private static string GetFingerprint(ImmutableSortedDictionary<string, string> options) =>
        Hash(options.Remove(NetworkOptions.Gateway.Key).Select(o => DescribeOption(o.Key, options)));

    /// <summary>Distinguishes the spellings of NAT, because the fingerprints that version 1.2 stored do.</summary>
    private static string DescribeOption(string name, ImmutableSortedDictionary<string, string> options) =>
        name == NetworkOptions.Nat.Key ? $"{name}={NatDefinition.GetSpelling(options)}"
        : NetworkOptions.Find(name) is { } option && option != NetworkOptions.ParentAt
            ? $"{option.Key}={option.GetValue(options)}"
        : $"{name}={options[name]}";

    /// <summary>Describes the settings of a subnet that differ from the defaults.</summary>
    private static IEnumerable<string> DescribeAddressing(SubnetSpec subnet, IpvlanMode mode)
    {
        if (mode == IpvlanMode.L2 && subnet.Gateway != subnet.FirstUsable)
            yield return $"gateway={subnet.Gateway}";
        if (subnet.Range is { } range)
            yield return $"range={range}";
        foreach (var address in subnet.AuxAddresses.Values)
            yield return $"reserved={address}";
    }

    private static string Hash(IEnumerable<string> values)
    {
        var text = string.Join('\n', values.Order(StringComparer.Ordinal));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, FingerprintBytes));
    }
}
