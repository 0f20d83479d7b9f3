using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>Tells the host actor which cluster it is about to join.</summary>
internal sealed record ClusterMet(Guid Id, long Term, string RegistryMachine = "") : INoSerializationVerificationNeeded;

/// <summary>Tells the host actor that an operator forgot a host while no registry was available.</summary>
internal sealed record MemberGone(HostId Host) : INoSerializationVerificationNeeded;

/// <summary>Tells the host actor whether the registry may run here.</summary>
internal sealed record RegistryHere(bool IsAllowed) : INoSerializationVerificationNeeded;

/// <summary>Looks up the known hosts of the cluster and their addresses.</summary>
internal static class KnownMembers
{
    /// <summary>
    /// Returns the journaled hosts. Older journals lack them, so it falls back to the catalogue, which stores no
    /// addresses.
    /// </summary>
    public static ImmutableArray<KnownMember> Of(ReadModels models) =>
        models.View.Current.Host.Cluster is { Members.IsEmpty: false } known ? known.Members : Told(models);

    /// <summary>Returns the registered hosts with their current or last known addresses.</summary>
    public static ImmutableArray<KnownMember> Told(ReadModels models)
    {
        var seen = new Dictionary<HostId, string>();
        foreach (var member in models.Cluster.Current.Members)
        {
            if (member is { Host: { } host, Elder: null })
                seen[host] = HostPort(member.Address);
        }

        return (models.View.Current.Host.Cluster ?? ClusterMemory.Empty).With(models.Catalogue.Current.Hosts, seen);
    }

    /// <summary>
    /// Returns the name from the catalogue, or from the journal if the catalogue is stale or missing.
    /// </summary>
    public static string NameOf(HostId host, ReadModels models) =>
        !models.Catalogue.Current.Hosts.ContainsKey(host) && Remembered(host, models) is { Name.Length: > 0 } known
            ? known.Name
            : models.Catalogue.Current.HostName(host);

    /// <summary>Returns the names of the known hosts that are not reachable members.</summary>
    public static ImmutableArray<string> Missing(ReadModels models)
    {
        var reachable = models.Cluster.Current.Members.Where(m => m.Reachable).Select(m => m.Host).ToHashSet();
        return
        [
            .. Of(models).Where(m => !reachable.Contains(m.Host)).Select(m => m.Name).Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Strips the actor system name from an address.</summary>
    public static string HostPort(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    private static KnownMember? Remembered(HostId host, ReadModels models) =>
        models.View.Current.Host.Cluster?.Members.FirstOrDefault(m => m.Host == host);
}
