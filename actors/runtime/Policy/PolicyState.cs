using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Runtime.Policy;

/// <summary>Derives the input of the policy compiler from the other read models. Thread-safe.</summary>
public sealed class PolicyState(ReadModels models)
{
    private readonly Lock _lock = new();
    private (HostView View, Catalogue Catalogue) _seen = (HostView.Empty, Catalogue.Empty);
    private PolicyNetworks _networks = PolicyNetworks.Empty;
    private RuleIndex _rules = new(RuleSet.Empty);
    private (PolicyNetworks? Of, object? Version, ImmutableArray<(string, NetworkId)> All) _names;
    private volatile bool _hasFilters;

    /// <summary>The Kubernetes objects. If they are used at all, set them before the node starts.</summary>
    public ILatest<Workloads> Workloads => models.Writers.Workloads;

    /// <summary>
    /// Reads the UID of a pod from the API server, or null if it does not exist. Throws <see cref="IOException"/> on
    /// failure. Null unless the node enforces NetworkPolicies.
    /// </summary>
    public Func<EndpointNames, Task<string?>>? FindPodUid { get; set; }

    /// <summary>Whether any endpoint can need filters.</summary>
    public bool IsActive => Workloads.Current.IsActive || !GetNetworks().Restricted.IsEmpty;

    /// <summary>Whether any filter is or may be installed.</summary>
    internal bool HasFilters
    {
        get => _hasFilters;
        set => _hasFilters = value;
    }

    internal bool IsUsed => HasFilters || IsActive;

    /// <summary>Provides the host's addresses for the filters that precede the first reconciliation.</summary>
    internal ObservedKernel LinksAtStart { get; set; } = ObservedKernel.Empty;

    /// <summary>Returns the current input. Unchanged parts are the same objects as in the previous one.</summary>
    public PolicyInput GetInput()
    {
        lock (_lock)
        {
            var (networks, directory) = (GetNetworks(), models.Directory.Current);
            if (!_rules.Rules.Equals(_seen.Catalogue.Policy))
                _rules = new(_seen.Catalogue.Policy, _rules);
            if (!ReferenceEquals(_names.Of, networks) || _names.Version != directory.NetworkNamesVersion)
            {
                var names = networks.GetNames(id => directory.FindNetworkName(id, _seen.View.Host.Id ?? default));
                _names = (networks, directory.NetworkNamesVersion, names);
            }

            var observed = models.Kernel.Current.Observed;
            var own = (ReferenceEquals(observed, ObservedKernel.Empty) ? LinksAtStart : observed).Addresses;
            return new(_rules, networks, _names.All, directory.All)
            {
                Workloads = Workloads.Current,
                Host = _seen.View.Host.Id ?? default,
                HostSubnets = [.. own.Select(a => a.Address.Prefix)],
                OtherHosts = models.OtherHosts.Current,
                HostAddresses =
                [
                    .. own.Select(a => a.Address.Address).Where(a => !a.IsLoopback && !(a.IsV6 && a.IsLinkLocal)),
                ],
            };
        }
    }

    private PolicyNetworks GetNetworks()
    {
        lock (_lock)
        {
            var (view, catalogue) = (models.View.Current, models.Catalogue.Current);
            var changed = view
                .Networks.ChangedSince(_seen.View.Networks)
                .AddRange(catalogue.Networks.ChangedSince(_seen.Catalogue.Networks));
            _seen = (view, catalogue);
            return _networks = changed.Aggregate(_networks, (all, id) => all.With(id, models.GetNewestSpec(id)));
        }
    }
}
