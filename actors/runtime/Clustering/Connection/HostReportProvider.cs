using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Builds this host's registration request, and reports its networks and addresses on request.</summary>
internal sealed class HostReportProvider(NodeContext node)
{
    private ImmutableArray<HostReportPart> _parts = [];

    public static HostReport Build(ReadModels models)
    {
        // Read this host's endpoints (View) last, so that they are at least as recent as the cluster and kernel state.
        var (catalogue, orphans) = (models.Catalogue.Current, models.Kernel.Current.Orphans);
        return HostReport.Create(models.View.Current, catalogue, orphans.ByNetwork);
    }

    /// <summary>
    /// Returns one part of the report. Part 0 takes a new snapshot, from which later parts are served.
    /// </summary>
    public HostReportPart GetPart(HostReportRequest request)
    {
        if (request.Part > 0 && request.Part < _parts.Length)
            return _parts[request.Part];
        var report = Build(node.ReadModels);
        _parts = request.IsDetailed
            ? HostReportParts.Split(report)
            : HostReportParts.Split(node.Host, report.ToLegacy() with { Version = GetComparableVersion() });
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
            FollowsUpdates = true,
            Cluster = node.ReadModels.Catalogue.Current.Cluster,
            NeedsMerge = needsMerge,
        };
    }

    /// <summary>
    /// Returns the version of this host's copy of the cluster state, or 0 if the copy may be from another cluster. A
    /// registry of ipvland 0.9 or older would mistake a higher version for its own data loss, and delete every network
    /// missing from the copy.
    /// </summary>
    private long GetComparableVersion()
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        var isForeign = catalogue.Cluster != default && catalogue.Cluster != node.View.Current.Host.Cluster?.Id;
        return isForeign || catalogue.Hosts.Keys.All(h => h == node.Host) ? 0 : catalogue.Version;
    }
}
