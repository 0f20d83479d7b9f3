using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Policy;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Builds the current user-facing view of the node and cluster from the read models.</summary>
public static class StateItems
{
    /// <summary>Caps the problem list, which a misbehaving peer could grow to thousands of entries.</summary>
    private const int MaxProblems = 100;

    /// <summary>Lists the items of one kind, or returns null if the kind is unknown.</summary>
    public static IEnumerable<StateItem>? List(StateItemKind kind, NodeContext node) =>
        kind switch
        {
            StateItemKind.Node => [StateItem.From(GetNode(node))],
            StateItemKind.Host => HostListBuilder.Build(node.ReadModels).Select(StateItem.From),
            StateItemKind.Network => ListNetworks(node.ReadModels).Select(StateItem.From),
            StateItemKind.Block => ListBlocks(node.ReadModels).Select(StateItem.From),
            StateItemKind.Endpoint => EndpointListBuilder.Build(node.ReadModels),
            StateItemKind.Route => RouteListBuilder.Build(node).Select(StateItem.From),
            StateItemKind.ClusterEndpoint => DirectoryListing
                .ListEndpoints(node.ReadModels)
                .Select(StateItem.FromDirectory),
            StateItemKind.Rule => RuleListBuilder
                .Describe(node.ReadModels.Catalogue.Current.Policy.Rules, null)
                .Select(StateItem.From),
            StateItemKind.DirectoryHost => DirectoryListing.ListHosts(node.ReadModels).Select(StateItem.From),
            _ => null,
        };

    public static NodeState GetNode(NodeContext node)
    {
        ImmutableArray<HealthCondition> conditions = [.. NodeHealth.Evaluate(node.ReadModels).Take(MaxProblems)];
        return new(
            node.HostName,
            node.Host.ToString(),
            node.View.Current.Host.Incarnation,
            NodeHealth.GetState(conditions),
            new ValueList<string>(NodeProblems.List(conditions))
        )
        {
            Conditions = new ValueList<ConditionDetail>(
                conditions.Select(c => new ConditionDetail(c.Code, c.Level, c.Text, c.Advice))
            ),
        };
    }

    public static IEnumerable<NetworkSummary> ListNetworks(IRouteModels models)
    {
        var endpoints = models
            .View.Current.Endpoints.Values.GroupBy(e => e.Network)
            .ToDictionary(g => g.Key, g => g.Count());
        foreach (var (id, spec) in GetKnownNetworks(models))
        {
            var (state, reason) = GetNetworkState(id, models);
            var (parent, kind, _) = GetParent(id, spec, models);
            yield return new(
                id.Value,
                spec.Name,
                FormatEnum(spec.Mode),
                parent,
                new ValueList<string>(spec.Subnets.Select(s => s.Prefix.ToString())),
                endpoints.GetValueOrDefault(id),
                state
            )
            {
                Reason = reason,
                ParentKind = kind,
                Policy = PolicyOption.GetValue(spec),
                Nat = spec.HasNat,
                Encrypted = spec.IsEncrypted,
                DisplayName = NetworkNames.GetDisplayName(id, spec.Name, models),
                Labels = new ValueDictionary(spec.Labels),
            };
        }
    }

    public static IEnumerable<BlockDetail> ListBlocks(IClusterModels models) =>
        GetKnownNetworks(models).SelectMany(n => ListBlocks(n.Id, n.Spec.Name, models));

    /// <summary>
    /// Lists a network's blocks in order. Local blocks are included even if the registry is unavailable.
    /// </summary>
    public static IEnumerable<BlockDetail> ListBlocks(NetworkId id, string name, IClusterModels models)
    {
        var self = models.View.Current.Host.Id!.Value;
        var catalogue = models.Catalogue.Current;
        var local = models.View.Current.Networks.GetValueOrDefault(id);
        var owners = catalogue.Networks.GetValueOrDefault(id)?.Blocks ?? PrefixMap<BlockOwner>.Empty;
        if (local is not null)
        {
            owners = owners.SetItems(
                local.Blocks.Select(b => KeyValuePair.Create(b.Key, new BlockOwner(self, b.Value.Epoch)))
            );
        }

        var displayName = NetworkNames.GetDisplayName(id, name, models);
        return owners.Select(o => new BlockDetail(
            o.Key.ToString(),
            catalogue.HostName(o.Value.Host),
            o.Value.Host.ToString(),
            o.Value.Epoch,
            local?.Blocks.GetValueOrDefault(o.Key)?.Used.Count
        )
        {
            Network = name,
            NetworkDisplayName = displayName,
            NetworkId = id.Value,
        });
    }

    /// <summary>
    /// Returns the slave's MAC address and MTU, or null if its parent was not observed on the host. Both come from the
    /// parent, unless the endpoint or the network has its own.
    /// </summary>
    public static (string Mac, int Mtu)? GetLink(EndpointState endpoint, IRouteModels models) =>
        endpoint is { IsJoined: true, Parent: null }
        && models.View.Current.Networks.GetValueOrDefault(endpoint.Network) is { Spec: { } spec, Parent: { } parent }
        && models.Kernel.Current.Observed.Link(DesiredKernel.GetLowerLink(endpoint.Network, spec, parent)) is { } link
            ? (endpoint.GetMac(spec) ?? link.Mac, endpoint.GetMtu(spec) ?? link.Mtu)
            : null;

    /// <summary>Returns the name of an attached network. Only attached networks have endpoints.</summary>
    public static string GetNetworkName(NetworkId id, INetworkModels models) =>
        models.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name ?? id.Short;

    /// <summary>Returns the network's state: ready, degraded (with a reason) or attaching.</summary>
    public static (string State, string Reason) GetNetworkState(NetworkId id, IRouteModels models)
    {
        if (models.AttachFailures.Current.TryGetValue(id, out var reason))
            return ("degraded", reason.Text);
        if (models.GetSpec(id) is { } spec && models.Features.Current.GetLinkProblem(spec.Options) is { } missing)
            return ("degraded", missing);
        if (models.UnsupportedFilters.Current.TryGetValue(id, out var unsupported))
            return ("degraded", unsupported);
        if (!models.View.Current.Networks.TryGetValue(id, out var network))
            return ("attaching", "");
        var kernel = models.Kernel.Current;
        var problem = kernel.Problems.FirstOrDefault(p => p.Networks.Contains(id))?.Text
            ?? (kernel.FindFault(network) is { Class: FaultClass.Unsupported } fault ? fault.Text : null);
        return problem is null ? ("ready", "") : ("degraded", problem);
    }

    /// <returns>
    /// The parent link's name, its kind (given, vlan, dummy or container), and whether ipvland created it. The kind
    /// "given" means an existing link named by the user.
    /// </returns>
    public static (string Link, string Kind, bool Made) GetParent(
        NetworkId id,
        NetworkSpec spec,
        INetworkModels models
    ) =>
        models.View.Current.Networks.GetValueOrDefault(id) is { Parent: { } parent } local
            ? (parent.Name.Value, FormatEnum(parent.Made), local.OwnsParent)
            : (
                spec.Parents.Name,
                FormatEnum(
                    spec.IsIsolated ? ParentKind.Dummy
                    : spec.Parents.InContainer ? ParentKind.Container
                    : ParentKind.Given
                ),
                false
            );

    /// <summary>Returns the endpoint's current routes, which are empty unless it is joined.</summary>
    public static ImmutableArray<Route> GetRoutes(EndpointState endpoint, INetworkModels models) =>
        endpoint.IsJoined && models.View.Current.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            ? ContainerRoutes.ForEndpoint(endpoint, spec, models.View.Current)
            : [];

    public static string FormatEnum<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();

    private static IEnumerable<(NetworkId Id, NetworkSpec Spec)> GetKnownNetworks(INetworkModels models) =>
        models
            .View.Current.Networks.Select(n => (n.Key, n.Value.Spec!))
            .Concat(models.Catalogue.Current.Networks.Select(n => (n.Key, n.Value.Spec)))
            .DistinctBy(n => n.Key);
}
