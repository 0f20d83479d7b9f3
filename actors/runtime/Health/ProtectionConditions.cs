namespace IpvlanActors.Runtime.Health;

/// <summary>
/// Reports an existing Docker or Podman network that asks for more protection than its ipvland network has. Its
/// running containers lack that protection, and no others start.
/// </summary>
public static class ProtectionConditions
{
    /// <param name="runtime">The container runtime's name.</param>
    /// <param name="name">The network's name in that runtime.</param>
    /// <param name="options">The options that the runtime has recorded.</param>
    public static IEnumerable<HealthCondition> Check(
        string runtime,
        string name,
        IEnumerable<KeyValuePair<string, string>> options,
        NetworkSpec network
    )
    {
        if (ProtectionGap.Find(options.ToImmutableSortedDictionary(StringComparer.Ordinal), network) is { } gap)
        {
            yield return HealthCondition.Warning(
                HealthCodes.NetworkUnprotected,
                $"{runtime} network {name} lacks the protection that it requests: {gap.Description}",
                gap.Advice
            );
        }
    }
}
