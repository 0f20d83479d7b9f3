using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>To the host itself: it is about to join this cluster.</summary>
internal sealed record ClusterMet(Guid Id, long Term, string RegistryMachine = "") : INoSerializationVerificationNeeded;

/// <summary>
/// To the host itself: an operator says that this one is gone for good, and no registry is there to hear it.
/// </summary>
internal sealed record MemberGone(HostId Host) : INoSerializationVerificationNeeded;

/// <summary>To the host itself: whether the registry may run here.</summary>
internal sealed record RegistryHere(bool IsAllowed) : INoSerializationVerificationNeeded;

/// <summary>Whom this host takes for the hosts of its cluster, and where they are.</summary>
internal static class KnownMembers
{
    /// <summary>
    /// A journal of a version that did not remember them has the registry's last word instead, without addresses.
    /// </summary>
    public static ImmutableArray<KnownMember> Of(ReadModels models) =>
        models.View.Current.Host.Cluster is { Members.IsEmpty: false } known ? known.Members : Told(models);

    /// <summary>Those that the registry knows, at the addresses where they are members now or were last.</summary>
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
    /// As the registry says, or as this host remembers: the copy of the catalogue may be older than that, or missing.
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

    /// <summary>Without the name of the actor system.</summary>
    public static string HostPort(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    private static KnownMember? Remembered(HostId host, ReadModels models) =>
        models.View.Current.Host.Cluster?.Members.FirstOrDefault(m => m.Host == host);
}
