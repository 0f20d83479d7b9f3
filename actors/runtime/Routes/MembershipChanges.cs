namespace IpvlanActors.Runtime.Routes;

/// <summary>Detects changes to the cluster's members and registered hosts in constant time.</summary>
internal sealed class MembershipChanges
{
    private ImmutableArray<ClusterMember> _members;
    private Catalogue? _catalogue;

    /// <summary>Returns whether either list has been replaced since the previous call.</summary>
    public bool Update(ClusterReadModel cluster, Catalogue catalogue)
    {
        var hasChanged = _members != cluster.Members || !ReferenceEquals(_catalogue?.Hosts, catalogue.Hosts);
        (_members, _catalogue) = (cluster.Members, catalogue);
        return hasChanged;
    }
}
