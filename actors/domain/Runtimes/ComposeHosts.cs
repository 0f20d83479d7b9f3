namespace IpvlanActors.Domain.Runtimes;

/// <summary>
/// Records on which hosts <c>ipvlanctl compose</c> runs a project's containers, so that plain Compose cannot start a
/// second copy. Each host has a label on the project's networks, whose value lists its containers. Only that host
/// changes its label, so an outdated file elsewhere never keeps its containers from starting.
/// </summary>
public static class ComposeHosts
{
    /// <summary>The label with the project that has created a network.</summary>
    public const string OwnerLabel = "ipvland.compose";

    /// <summary>Compose's label for the engine's network. Older versions refuse a wrong value, and print it.</summary>
    public const string GuardLabel = "com.docker.compose.network";

    public const string GuardText = "run ipvlanctl compose instead";

    private static readonly string Prefix = NetworkUsers.GetLabel("compose-");

    /// <summary>Returns the key of a host's label. A project's name has no dot.</summary>
    public static string GetLabel(string project, string host) => $"{Prefix}{project}.{host}";

    /// <summary>Returns the value of a host's label.</summary>
    /// <param name="previous">The present value. Its containers remain, because their profile may be off now.</param>
    /// <param name="local">The host's container names, without the number of the replica.</param>
    /// <param name="elsewhere">The container names of the services that run only on other hosts.</param>
    public static string Update(string? previous, IEnumerable<string> local, IEnumerable<string> elsewhere) =>
        string.Join(' ', Split(previous ?? "").Except(elsewhere).Union(local).Order(StringComparer.Ordinal));

    /// <summary>Returns whether one of this host's projects has containers that must not start here.</summary>
    public static bool HasOthers(NetworkSpec network, string host) => ListOthers(network, host).Any();

    /// <summary>Returns why a container must not join the network on this host, or null.</summary>
    public static Refusal? Check(NetworkSpec? network, string host, string container) =>
        network is not null && ListOthers(network, host).FirstOrDefault(o => o.Matches(container)) is { } other
            ? new(
                RefusalCodes.RequestInvalid,
                $"container {container} of the Compose project {other.Project} runs on {other.Host}, so it was not "
                    + $"started on {host}. Run 'ipvlanctl compose up -d', which removes it and starts this host's "
                    + "services."
            )
            : null;

    private static IEnumerable<Placement> ListOthers(NetworkSpec network, string host)
    {
        var labels = network
            .Labels.Where(label => label.Key.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(label => (Key: label.Key[Prefix.Length..].Split('.', 2), Names: Split(label.Value)))
            .ToLookup(label => label.Key[^1] == host);
        return from other in labels[false]
            where labels[true].Any(own => own.Key[0] == other.Key[0])
            from name in other.Names
            where !labels[true].Any(own => own.Names.Contains(name))
            select new Placement(other.Key[0], other.Key[^1], name);
    }

    private static string[] Split(string value) => value.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <param name="Name">The container's name. It ends with '-' if Compose appends the number of the replica.</param>
    private sealed record Placement(string Project, string Host, string Name)
    {
        public bool Matches(string container) =>
            container == Name || (Name[^1] == '-' && container.TrimEnd([.. "0123456789"]) == Name);
    }
}
