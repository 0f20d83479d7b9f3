using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Runtimes;

/// <summary>
/// Evaluates a network update for Docker, which keeps its own definition and presents it again later.
/// </summary>
/// <param name="Binding">The Docker network on this host, or null.</param>
public sealed record DockerUpdate(NetworkSpec Current, NetworkSpec Next, RuntimeBinding? Binding)
{
    private bool IsOwnedByDocker => DockerOrigin.IsCreatedByDocker(Current) || Binding is { IsMaker: true };

    private bool IsDefinedInDocker => IsOwnedByDocker || NetworkUsers.CountDocker(Current) > 0;

    /// <summary>Whether the update changes more than the labels that record the network's use.</summary>
    private bool ChangesDefinition => !SpecChange.Between(WithoutUsage(Current), WithoutUsage(Next)).IsEmpty;

    /// <summary>Whether a Docker network may exist whose addresses ipvland does not choose.</summary>
    private bool MayUseOtherIpam =>
        Binding is null
            ? IsDefinedInDocker
            : Binding.Pools.IsEmpty || NetworkUsers.CountDocker(Current) > (Binding.IsMaker ? 0 : 1);

    /// <summary>Returns the revision to store, which lets the network outlive its Docker networks.</summary>
    /// <param name="displayName">Docker's name for the network if its own is generated, and otherwise its own.</param>
    public NetworkSpec Record(DefaultPools pools, string displayName) =>
        IsDefinedInDocker && ChangesDefinition && IsRecognisable(pools)
            ? DockerOrigin.RecordName(DockerOrigin.RecordUpdate(Current, Next), displayName)
            : Next;

    public IEnumerable<string> GetWarnings(NetworkId id, DefaultPools pools)
    {
        if ((Binding is null && !IsDefinedInDocker) || !ChangesDefinition)
            yield break;
        foreach (var subnet in Current.Subnets.Select(s => s.Prefix).Except(Next.Subnets.Select(s => s.Prefix)))
        {
            yield return $"a Docker network that lists subnet {subnet} may not start containers any more. Remove the "
                + "subnet from its definition, and re-create it.";
        }

        if (MayUseOtherIpam && Next.Subnets.Except(Current.Subnets).Any())
        {
            yield return "new subnets, ranges and reservations have no effect on a Docker network that uses Docker's "
                + "own IPAM driver. Re-create such a network with '--ipam-driver ipvland'.";
        }

        if (IsOwnedByDocker && !DockerOrigin.IsUpdated(Current))
        {
            yield return IsRecognisable(pools)
                ? "'docker network rm' and 'docker compose down' now keep this network, so that the update survives. "
                    + $"Remove it with 'ipvlanctl network rm {id.Short}'."
                : "'docker network rm' and 'docker compose down' discard this update, because the network is created "
                    + "again with another subnet. Change its definition in Docker too.";
        }
    }

    /// <summary>
    /// Returns whether Docker's next definition will lead to this network, by its name or its subnets.
    /// </summary>
    private bool IsRecognisable(DefaultPools pools) =>
        !DockerOrigin.IsGenerated(Current.Name)
        || DockerOrigin.GetName(Current) is not null
        || !Current.Subnets.Any(s => pools.Contains(s.Prefix));

    private static NetworkSpec WithoutUsage(NetworkSpec spec) =>
        spec with
        {
            Labels = spec.Labels.RemoveRange(spec.Labels.Keys.Where(NetworkUsers.IsUsageLabel)),
        };
}
