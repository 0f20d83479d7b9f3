using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Keeps the results of <see cref="DesiredFilters"/>, and finds the endpoints that a change affects. Each is compiled
/// when it is next requested. Not thread-safe.
/// </summary>
public sealed class FilterPlan
{
    private readonly PeerIndex _index;
    private readonly Dictionary<EndpointId, Planned> _local = [];
    private SortedDictionary<(EndpointId, HostId), EndpointFilter>? _remote;
    private IReadOnlyList<EndpointFilter>? _remoteList;
    private (EndpointDirectory Directory, HostView View, int NamedPorts) _seen;
    private DesiredFilters _desired;
    private bool _mayHaveUnusedGroups;

    public FilterPlan(PolicyInput input, EndpointDirectory directory, HostView view)
    {
        _index = new(directory.All, input.Workloads);
        _desired = new(new(input, _index));
        _seen = (directory, view, _index.NamedPortsVersion);
    }

    /// <summary>The compiler. Its input has the current rules, networks and NetworkPolicies, but not pods.</summary>
    public PolicyCompiler Compiler => _desired.Compiler;

    /// <summary>The host's state as of the last update.</summary>
    public HostView View => _seen.View;

    /// <inheritdoc cref="PeerIndex.Comparisons"/>
    public long Comparisons => _index.Comparisons;

    /// <param name="recompiles">Whether to drop all results, including those that no endpoint needs any more.</param>
    /// <param name="sharesGroups">Whether the members of shareable groups concern no single container.</param>
    /// <returns>The host's endpoints whose filters may have changed, including removed ones.</returns>
    public HashSet<EndpointId> Update(
        PolicyInput input,
        EndpointDirectory directory,
        HostView view,
        bool recompiles = false,
        bool sharesGroups = false
    )
    {
        var (seen, seenPods, seenMembers) = (_seen, _index.Workloads.Pods, _index.Members);
        var peers = _index.Update(directory.All, directory.ChangedSince(seen.Directory), input.Workloads);
        _seen = (directory, view, _index.NamedPortsVersion);
        HashSet<EndpointId> changed = [.. view.Endpoints.ChangedSince(seen.View.Endpoints)];
        recompiles |= seen.NamedPorts != _seen.NamedPorts || HasNewInput(input) || HasNewNetworks(seen.View);
        if (recompiles || input.Rules != Compiler.Input.Rules)
        {
            _desired = new(recompiles ? new(input, _index) : Compiler.WithRules(input));
            (_remote, _remoteList, _mayHaveUnusedGroups) = (null, null, true);
            _local.Clear();
            changed.UnionWith(view.Endpoints.Keys);
            return changed;
        }

        if (_remote is not null)
            peers.ForEach(UpdateRemote);
        if (input.Workloads.Pods.ChangedSince(seenPods).ToHashSet() is { Count: > 0 } pods)
            changed.UnionWith(FindLocal(planned => pods.Contains(planned.Pod)));
        if (!ReferenceEquals(view.Networks, seen.View.Networks))
            changed.UnionWith(FindLocal(planned => planned.Lease != GetLease(planned.Endpoint)));
        foreach (var endpoint in changed)
            _local.Remove(endpoint);

        // These need no compilation.
        var groups = _index
            .Members.Groups.ChangedSince(seenMembers.Groups)
            .RemoveAll(g => sharesGroups && g.IsShareable)
            .ToHashSet();
        if (groups.Count > 0)
            changed.UnionWith(FindLocal(planned => Array.Exists(planned.Groups, groups.Contains)));
        return changed;
    }

    /// <inheritdoc cref="DesiredFilters.For"/>
    public (ContainerFilter? Container, EndpointFilter? Host) For(EndpointState endpoint)
    {
        if (!_local.TryGetValue(endpoint.Endpoint, out var planned))
        {
            var (container, host) = _desired.For(endpoint, _seen.View);
            planned = new(endpoint, GetLease(endpoint), container, host);
        }
        else if (planned.Container is { } container)
        {
            planned = planned with
            {
                Container = container with
                {
                    Members = Refresh(container.Members),
                    Dns = container.Dns is { } dns ? dns with { Members = Refresh(dns.Members) } : null,
                },
            };
        }

        _local[endpoint.Endpoint] = planned;
        return (planned.Container, planned.Host);
    }

    /// <summary>
    /// Like <see cref="DesiredFilters.ForOtherHosts"/>. It is the same list until a filter may differ.
    /// </summary>
    public IReadOnlyList<EndpointFilter> ForOtherHosts()
    {
        if (_remote is null)
        {
            _remote = [];
            foreach (var entry in Compiler.FindRemoteCandidates())
                UpdateRemote(new(entry.Host, entry.Endpoint, entry));
        }

        return _remoteList ??= [.. _remote.Values, .. Compiler.CompileForUnknownContainers()];
    }

    /// <summary>Stops following the groups of earlier rules. Call it once every endpoint has been requested.</summary>
    /// <param name="installed">Filters whose groups must remain.</param>
    public void DropUnusedGroups(IEnumerable<EndpointFilter> installed)
    {
        if (_mayHaveUnusedGroups)
            _index.Retain(installed.SelectMany(filter => filter.Groups).Concat(Compiler.Groups).ToHashSet());
        _mayHaveUnusedGroups = false;
    }

    /// <summary>Compares everything but the rules, endpoints and pods.</summary>
    private bool HasNewInput(PolicyInput input)
    {
        var (last, workloads) = (Compiler.Input, input.Workloads);
        return !ReferenceEquals(input.Networks, last.Networks)
            || (input.Names, input.Host) != (last.Names, last.Host)
            || (workloads.Network, workloads.IsLoading) != (last.Workloads.Network, last.Workloads.IsLoading)
            || workloads.Policies != last.Workloads.Policies
            || !input.HostAddresses.SequenceEqual(last.HostAddresses)
            || !input.HostSubnets.SequenceEqual(last.HostSubnets);
    }

    /// <summary>A network's state also changes with each allocation, which concerns only that endpoint.</summary>
    private bool HasNewNetworks(HostView old)
    {
        var view = _seen.View;
        return view.Host.BootId != old.Host.BootId
            || view.Networks.ChangedSince(old.Networks).Any(id => Describe(view, id) != Describe(old, id));

        static (NetworkSpec?, ParentLink?) Describe(HostView view, NetworkId id) =>
            view.Networks.GetValueOrDefault(id) is { } network ? (network.Spec, network.Parent) : default;
    }

    private void UpdateRemote(DirectoryChange change)
    {
        var (key, filter) = ((change.Endpoint, change.Host), change.Entry is { } e ? _desired.ForOtherHost(e) : null);
        if (filter == _remote!.GetValueOrDefault(key))
            return;
        _remoteList = null;
        if (filter is null)
            _remote!.Remove(key);
        else
            _remote![key] = filter;
    }

    private GroupMembers Refresh(GroupMembers members) =>
        members.Groups.IsEmpty ? members : _index.Members.Restrict(members.Groups.Keys);

    private Lease? GetLease(EndpointState endpoint) =>
        _seen.View.Networks.GetValueOrDefault(endpoint.Network)?.GetLease(endpoint.Endpoint);

    private IEnumerable<EndpointId> FindLocal(Func<Planned, bool> predicate) =>
        _local.Where(local => predicate(local.Value)).Select(local => local.Key);

    private sealed record Planned(
        EndpointState Endpoint,
        Lease? Lease,
        ContainerFilter? Container,
        EndpointFilter? Host
    )
    {
        public ObjectKey Pod { get; } = Endpoint.Names.QualifiedPod;

        /// <summary>The groups in the container's filters. The host's table gets the members of all groups.</summary>
        public GroupId[] Groups { get; } =
        [.. Container?.Members.Groups.Keys ?? [], .. Container?.Dns?.Members.Groups.Keys ?? []];
    }
}
