using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Builds this host's registration request, and reports its networks and addresses on request.</summary>
internal sealed class HostReportProvider(NodeContext node)
{
    private ImmutableArray<HostReportPart> _parts = [];

    public static HostReport Build(IRouteModels models)
    {
        // Read this host's endpoints (View) last, so that they are at least as recent as the cluster and kernel state.
        var (catalogue, orphans) = (models.Catalogue.Current, models.Kernel.Current.Orphans);
        var names = catalogue
            .Networks.Select(n => (n.Key, n.Value.Spec.Name))
            .Select(n => (n.Key, n.Name, Docker: NetworkNames.GetDisplayName(n.Key, n.Name, models)))
            .Where(n => n.Docker != n.Name)
            .ToSortedMap(n => n.Key, n => n.Docker);
        return HostReport.Create(models.View.Current, catalogue, orphans.ByNetwork) with { DockerNames = names };
    }

    /// <summary>
    /// Returns one part of the report. Part 0 takes a new snapshot, from which later parts are served.
    /// </summary>
    public HostReportPart GetPart(HostReportRequest request)
    {
        if (request.Part > 0 && request.Part < _parts.Length)
            return _parts[request.Part];
        _parts = HostReportParts.Split(Build(node.ReadModels));
        return _parts[0];
    }

    public RegisterHostRequest BuildRegistration(bool needsMerge)
    {
        var self = node.View.Current.Host;
        return new(
            node.Now(),
            node.HostName,
            self.Incarnation,
            GetComparableVersion(),
            self.MustConfirm,
            node.InstanceId
        )
        {
            Machine = node.Machine,
            Cluster = node.ReadModels.Catalogue.Current.Cluster,
            NeedsMerge = needsMerge,
        };
    }

    /// <summary>
    /// Returns the version of this host's catalogue, or 0 if that may be from another cluster. The registry would take
    /// a higher version than its own for a loss of data.
    /// </summary>
    private long GetComparableVersion()
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        var isForeign = catalogue.Cluster != default && catalogue.Cluster != node.View.Current.Host.Cluster?.Id;
        return isForeign || catalogue.Hosts.Keys.All(h => h == node.Host) ? 0 : catalogue.Version;
    }
}
