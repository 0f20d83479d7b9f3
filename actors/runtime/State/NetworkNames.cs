namespace IpvlanActors.Runtime.State;

/// <summary>
/// Relates networks to their names in Docker. Docker does not pass a network's name to its driver, so a network that
/// was created through Docker has a generated name of its own, which never changes.
/// </summary>
public static class NetworkNames
{
    /// <summary>Precedes the first 12 digits of Docker's network ID in a generated name.</summary>
    public const string GeneratedPrefix = "docker-";

    private const int GeneratedDigits = 12;

    /// <summary>
    /// Returns Docker's name for a network with a generated name, if known, and otherwise its own name.
    /// </summary>
    public static string GetDisplayName(NetworkId network, string name, ReadModels models) =>
        IsGenerated(name)
            ? models.Directory.Current.FindNetworkName(network, models.View.Current.Host.Id ?? default) ?? name
            : name;

    public static bool IsGenerated(string name) =>
        name.Length == GeneratedPrefix.Length + GeneratedDigits
        && name.StartsWith(GeneratedPrefix, StringComparison.Ordinal)
        && name[GeneratedPrefix.Length..].All(char.IsAsciiHexDigitLower);

    /// <summary>
    /// Returns the network that the local Docker knows by this name, or else all that Docker on other hosts does.
    /// </summary>
    public static ImmutableArray<NetworkId> FindByDockerName(string name, ReadModels models)
    {
        var found = models
            .Directory.Current.FindNetworks(name)
            .Where(n => n.Name == name && models.GetSpec(n.Network) is not null)
            .ToList();
        var local = found.FindAll(n => n.Host == models.View.Current.Host.Id);
        return [.. (local.Count > 0 ? local : found).Select(n => n.Network).Distinct()];
    }
}
