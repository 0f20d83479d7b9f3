using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.State;

/// <summary>Looks up the known hosts of the cluster and their addresses.</summary>
public static class KnownMembers
{
    /// <summary>
    /// Returns the hosts recorded in the local journal. Older journals have none, so this falls back to the registry's
    /// host list, which stores no addresses.
    /// </summary>
    public static ImmutableArray<KnownMember> GetAll(IClusterModels models) =>
        models.View.Current.Host.Cluster is { Members.IsEmpty: false } known ? known.Members : FromCatalogue(models);

    /// <summary>Returns the registered hosts with their current or last known addresses.</summary>
    public static ImmutableArray<KnownMember> FromCatalogue(IClusterModels models) =>
        FromCatalogue(models, models.Catalogue.Current, []);

    /// <param name="newer">Addresses that take precedence over those of the members.</param>
    public static ImmutableArray<KnownMember> FromCatalogue(
        IClusterModels models,
        Catalogue catalogue,
        ImmutableDictionary<HostId, string> newer
    )
    {
        var addresses = new Dictionary<HostId, string>();
        var versions = new Dictionary<HostId, int>();
        foreach (var member in models.Cluster.Current.Members)
        {
            if (member is { Host: { } host, OlderDuplicate: null })
                (addresses[host], versions[host]) = (HostPort(member.Address), member.Version?.Major ?? 0);
        }

        foreach (var (host, address) in newer)
            addresses[host] = address;
        return (models.View.Current.Host.Cluster ?? ClusterMemory.Empty).MergeMembers(
            catalogue.Hosts,
            addresses,
            versions
        );
    }

    /// <summary>Returns a host's name from the registry's host list, falling back to the local journal.</summary>
    public static string GetName(HostId host, IClusterModels models) =>
        models.Catalogue.Current.Hosts.GetValueOrDefault(host)?.Name
        ?? (FindJournaled(host, models) is { Name.Length: > 0 } known ? known.Name : null)
        ?? (host == models.View.Current.Host.Id ? models.OwnName : null)
        ?? host.ToString();

    /// <summary>Returns the names of the known hosts that are not reachable members.</summary>
    public static ImmutableArray<string> GetMissingNames(IClusterModels models)
    {
        var reachable = models.Cluster.Current.Members.Where(m => m.Reachable).Select(m => m.Host).ToHashSet();
        return
        [
            .. GetAll(models).Where(m => !reachable.Contains(m.Host)).Select(m => m.Name).Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Returns the rules for networks if a host may still run version 1.2, and otherwise null.</summary>
    public static OlderHostRules? GetOlderHostRules(IClusterModels models)
    {
        var view = models.View.Current;
        var older = FromCatalogue(models)
            .Where(m => m.Host != view.Host.Id && !HostVersions.HasPrivateLinks(m.MajorVersion));
        return older.MaxBy(m => m.MajorVersion) switch
        {
            null => null,
            { MajorVersion: 0 } host => new($"host {host.Name} is absent and may still run version 1.2", view),
            var host => new($"host {host.Name} runs version 1.2", view),
        };
    }

    /// <summary>Strips the actor system name from an address.</summary>
    public static string HostPort(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    private static KnownMember? FindJournaled(HostId host, IClusterModels models) =>
        models.View.Current.Host.Cluster?.Members.FirstOrDefault(m => m.Host == host);
}
