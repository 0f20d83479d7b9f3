using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Watching;

/// <summary>The errors of <see cref="NodeHealth"/> as plain text, for the <c>problems</c> fields.</summary>
public static class NodeProblems
{
    public static IEnumerable<string> Of(ReadModels models) => Of(NodeHealth.Of(models));

    public static IEnumerable<string> Of(IEnumerable<HealthCondition> conditions) =>
        conditions.Where(c => c.IsError).Select(c => c.Message);

    /// <summary>
    /// Returns why this host is not in a cluster or the registry cannot serve it (for example, its database is down),
    /// or an empty string.
    /// </summary>
    public static string OfCluster(ReadModels models) =>
        models.Cluster.Current.Trouble
        ?? (
            models.Registration.Current is { IsServed: false, Refusal: { } why }
                ? why.Text
                : models.Database.Current.Trouble
        );

    internal static bool IsWithdrawn(Route? route, ReadModels models) =>
        Hop.Of(route) is { } hop && models.Peers.Current.Dead.Contains(hop);

    public static string Name(ClusterMember member, ReadModels models) =>
        member.Host is { } host ? KnownMembers.NameOf(host, models) : member.Address;
}
