using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Tracks the container runtime networks (users) that share a network which they did not create. Each user is a label
/// of the network, so every host knows of it even while the user's host is down.
/// </summary>
public static class NetworkUsers
{
    private const string UserPrefix = "ipvland.user.";

    /// <summary>Marks a network that its creator has given up. The last user removes it.</summary>
    private const string ReleasedLabel = "ipvland.released-by";

    private const string DockerPrefix = "docker-";
    private const int DockerIdLength = 12;

    /// <summary>Returns the user name of a Docker network.</summary>
    public static string ForDocker(string id) => DockerPrefix + id[..Math.Min(id.Length, DockerIdLength)];

    public static bool IsDocker(string user) => user.StartsWith(DockerPrefix, StringComparison.Ordinal);

    public static string GetLabel(string user) => UserPrefix + user;

    public static bool Contains(NetworkSpec spec, string user) => spec.Labels.ContainsKey(UserPrefix + user);

    public static bool HasAny(NetworkSpec spec) => HasOthers(spec, user: "");

    public static int CountDocker(NetworkSpec spec) =>
        spec.Labels.Keys.Count(key => key.StartsWith(UserPrefix + DockerPrefix, StringComparison.Ordinal));

    public static NetworkChange Add(string user, string host) => SetLabel(UserPrefix + user, host);

    /// <summary>
    /// Returns whether the network should be removed now that this runtime network is gone. An updated network stays,
    /// because the runtime would create it again without the update.
    /// </summary>
    public static bool IsLast(NetworkSpec spec, string user, bool isCreator) =>
        !IsKept(spec, user) && (isCreator || (Contains(spec, user) && spec.Labels.ContainsKey(ReleasedLabel)));

    /// <returns>The change that records the end of a runtime network, or null if there is nothing to record.</returns>
    public static NetworkChange? Remove(NetworkSpec spec, string user, bool isCreator, string host) =>
        Contains(spec, user) ? new() { RemoveLabels = [UserPrefix + user] }
        : isCreator && IsKept(spec, user) ? SetLabel(ReleasedLabel, host)
        : null;

    /// <summary>Returns the change that adds a user and records the end of earlier ones.</summary>
    /// <param name="wasCreator">Whether one of the earlier users created the network.</param>
    public static NetworkChange Replace(
        NetworkSpec spec,
        IEnumerable<string> earlier,
        string user,
        bool wasCreator,
        string host
    )
    {
        var add = Add(user, host).Add;
        return new()
        {
            Add = wasCreator ? add with { Labels = add.Labels.Add(ReleasedLabel, host) } : add,
            RemoveLabels = [.. earlier.Where(e => Contains(spec, e)).Select(e => UserPrefix + e)],
        };
    }

    /// <summary>Returns whether a label records the network's use and is not part of its definition.</summary>
    public static bool IsUsageLabel(string key) =>
        key == ReleasedLabel
        || key.StartsWith(UserPrefix, StringComparison.Ordinal)
        || key.StartsWith(DockerOrigin.LabelPrefix, StringComparison.Ordinal);

    private static bool IsKept(NetworkSpec spec, string user) => HasOthers(spec, user) || DockerOrigin.IsUpdated(spec);

    private static bool HasOthers(NetworkSpec spec, string user) =>
        spec.Labels.Keys.Any(key => key.StartsWith(UserPrefix, StringComparison.Ordinal) && key != UserPrefix + user);

    private static NetworkChange SetLabel(string key, string value) =>
        new()
        {
            Add = new() { Name = "", Labels = ImmutableSortedDictionary<string, string>.Empty.Add(key, value) },
        };
}
