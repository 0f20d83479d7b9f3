namespace IpvlanActors.Runtime.Health;

/// <summary>The errors of <see cref="NodeHealth"/> as plain text, for <c>problems</c> in API responses.</summary>
public static class NodeProblems
{
    public static IEnumerable<string> List(ReadModels models) => List(NodeHealth.Evaluate(models));

    public static IEnumerable<string> List(IEnumerable<HealthCondition> conditions) =>
        conditions.Where(c => c.IsError).Select(c => c.Message);

    /// <summary>
    /// Returns why this host is not in a cluster or the registry cannot serve it (for example, its database is down),
    /// or an empty string.
    /// </summary>
    public static string GetClusterProblem(IClusterModels models) =>
        models.Cluster.Current.Problem
        ?? (
            models.Registration.Current is { IsRegistryAvailable: false, Refusal: { } reason }
                ? reason.Text
                : models.Database.Current.Problem
        );

    internal static bool IsWithdrawn(Route? route, IRouteModels models) =>
        Hop.FromRoute(route) is { } hop && models.Peers.Current.Dead.Contains(hop);

    public static string GetMemberName(ClusterMember member, IClusterModels models) =>
        member.Host is { } host ? KnownMembers.GetName(host, models) : member.Address;
}
