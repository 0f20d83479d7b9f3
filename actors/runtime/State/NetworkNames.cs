using System.Text.RegularExpressions;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.State;

/// <summary>
/// Relates networks to their names in Docker. Docker does not pass a network's name to its driver, so a network that
/// was created through Docker can have a generated name of its own.
/// </summary>
public static partial class NetworkNames
{
    /// <summary>
    /// Returns Docker's name for a network with a generated name, if known, and otherwise its own name.
    /// </summary>
    public static string GetDisplayName(NetworkId network, string name, IClusterModels models) =>
        DockerOrigin.IsGenerated(name)
            ? models.Directory.Current.FindNetworkName(network, models.View.Current.Host.Id ?? default)
                ?? (models.GetSpec(network) is { } spec ? DockerOrigin.GetLastName(spec) : null)
                ?? FindRemoved(network, models)?.GetDisplayName()
                ?? name
            : name;

    /// <summary>Returns the display name of a current or removed network, or null if it is unknown.</summary>
    public static string? FindDisplayName(NetworkId network, IClusterModels models) =>
        (models.GetSpec(models.Catalogue.Current.GetKey(network))?.Name ?? FindRemoved(network, models)?.Name)
            is { } name
            ? GetDisplayName(network, name, models)
            : null;

    /// <summary>Like <see cref="GetDisplayName"/>, unless that name refers to another network on this host.</summary>
    public static string GetUniqueName(NetworkId network, string name, IClusterModels models) =>
        GetDisplayName(network, name, models) is var display
        && display != name
        && ReferenceResolver.ResolveNetwork(display, models) is (var found, null)
        && found == network
            ? display
            : name;

    /// <summary>
    /// Replaces the generated names in a message with Docker's names. A command or option that does not accept those
    /// gets the network's ID.
    /// </summary>
    public static string ReplaceGenerated(string text, IClusterModels models) =>
        GeneratedName()
            .Replace(text, match =>
            {
                var (name, command) = (match.Groups["name"].Value, match.Groups["command"].Value);
                if (models.FindNetworksByName(name) is not [var id] || GetDisplayName(id, name, models) == name)
                    return match.Value;
                return command.Length > 0 ? command + id.Short
                    : GetUniqueName(id, name, models) is var unique && unique != name ? unique
                    : $"{GetDisplayName(id, name, models)} ({id.Short})";
            });

    /// <summary>
    /// Returns the network that the local Docker knows by this name, or else all that Docker on other hosts does, or
    /// else all that a Docker network of this name has created.
    /// </summary>
    public static ImmutableArray<NetworkId> FindByDockerName(string name, IClusterModels models)
    {
        var found = models
            .Directory.Current.FindNetworks(name)
            .Where(n => n.Name == name && models.GetSpec(n.Network) is not null)
            .ToList();
        var local = found.FindAll(n => n.Host == models.View.Current.Host.Id);
        return found.Count > 0
            ? [.. (local.Count > 0 ? local : found).Select(n => n.Network).Distinct()]
            :
            [
                .. models
                    .Catalogue.Current.Networks.Where(n => DockerOrigin.GetLastName(n.Value.Spec) == name)
                    .Select(n => n.Key),
            ];
    }

    private static RemovedNetwork? FindRemoved(NetworkId network, IClusterModels models) =>
        models.Catalogue.Current.Tombstones.Networks.GetValueOrDefault(network);

    /// <summary>Matches a whole word, but not the end of a label's key or a value that must stay as it is.</summary>
    [GeneratedRegex(@"(?<command>network=|network rm )?(?<![\w.-]|nat_allow=\S*)(?<name>docker-[0-9a-f]{12})(?![\w-])")]
    private static partial Regex GeneratedName();
}
