namespace IpvlanActors.Runtime.State;

/// <summary>Finds the endpoints of all hosts by a name that may have a scope, as in <c>shop/web</c>.</summary>
internal static class ScopedNames
{
    private const int MaxListed = 8;

    /// <summary>The scope is a Kubernetes namespace or a network, or else a Compose project.</summary>
    public static ImmutableArray<DirectoryEntry> Find(string text, IClusterModels models)
    {
        var directory = models.Directory.Current;
        var exact = directory.FindByName(text);
        if (!exact.IsEmpty || text.Split('/') is not [{ Length: > 0 } scope, { Length: > 0 } name])
            return exact;
        var named = directory.FindByName(name);
        var networks = models
            .FindNetworksByName(scope)
            .AddRange(NetworkNames.FindByDockerName(scope, models))
            .Select(models.Catalogue.Current.GetKey);
        return named.Where(e => networks.Contains(e.Network)).ToList() is [_, ..] inNetwork
            ? [.. inNetwork]
            : [.. named.Where(e => e.Names.Project.Equals(scope, StringComparison.OrdinalIgnoreCase))];
    }

    public static Refusal RefuseAmbiguous(string text, ImmutableArray<DirectoryEntry> found, IClusterModels models)
    {
        var listed = found
            .Select(e =>
                $"{e.DisplayName} in {models.GetSpec(e.Network)?.Name} on "
                + $"{KnownMembers.GetName(e.Host, models)} with ID {e.Endpoint.Short}"
            )
            .Order(StringComparer.Ordinal);
        return new(
            RefusalCodes.ReferenceAmbiguous,
            $"'{text}' matches {found.Length} endpoints ({string.Join(", ", listed.Take(MaxListed))}"
                + $"{(found.Length > MaxListed ? ", ..." : "")}). Use an ID on its host."
        );
    }
}
