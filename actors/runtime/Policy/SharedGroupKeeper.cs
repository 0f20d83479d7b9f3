using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Dns;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Decides whether containers share one copy of the members of L2 networks, and keeps that copy current. Runs inside
/// <see cref="FilterActor"/>. See actors/design/policy.md.
/// </summary>
internal sealed class SharedGroupKeeper(Lazy<IFilterTables> tables, DnsPolicyState dns)
{
    /// <summary>Fewer containers keep their own sets, which cost more for a join but less for a packet.</summary>
    public const int MinContainers = 32;

    private ISharedGroups? _groups;
    private bool _hasSearched;
    private bool _hasCreated;

    /// <summary>Once true, it stays so, because each switch rewrites the tables of all containers.</summary>
    public bool IsOpen => _groups is not null;

    /// <summary>The error of the last write, or null.</summary>
    public KernelFault? Fault { get; private set; }

    /// <summary>Adopts the copy of a previous process, or creates one. Returns true if this call has done so.</summary>
    public bool TryOpen(HostId host, bool mayCreate)
    {
        if (IsOpen || (mayCreate ? _hasCreated : _hasSearched))
            return false;
        (_hasSearched, _hasCreated) = (true, _hasCreated || mayCreate);
        _groups = tables.Value.OpenSharedGroups(host, mayCreate);
        return IsOpen;
    }

    /// <inheritdoc cref="ISharedGroups.Update"/>
    public void Write(GroupMembers members, bool keepsPeers, bool keepsOthers = true)
    {
        if (_groups is null)
            return;
        Fault = _groups.Update(members, keepsPeers, keepsOthers);
        dns.Share(members);
    }
}
