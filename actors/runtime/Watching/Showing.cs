using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.Watching;

/// <summary>Builds the current user-facing view of the node and cluster from the read models.</summary>
public static class Showing
{
    /// <summary>Caps the problem list, which a misbehaving peer could grow to thousands of entries.</summary>
    private const int MaxProblems = 100;

    public static NodeShown Node(NodeContext node)
    {
        ImmutableArray<HealthCondition> conditions = [.. NodeHealth.Of(node.ReadModels).Take(MaxProblems)];
        return new(
            node.HostName,
            node.Host,
            node.View.Current.Host.Incarnation,
            NodeHealth.StateOf(conditions),
            [.. NodeProblems.Of(conditions)]
        )
        {
            Conditions = conditions,
        };
    }

    public static IEnumerable<NetworkShown> Networks(ReadModels models)
    {
        var endpoints = models
            .View.Current.Endpoints.Values.GroupBy(e => e.Network)
            .ToDictionary(g => g.Key, g => g.Count());
        foreach (var (id, spec) in Known(models))
        {
            var (state, reason) = StateOf(id, models);
            var (parent, kind, _) = Parent(id, spec, models);
            yield return new(
                id,
                spec.Name,
                Word(spec.Mode),
                parent,
                [.. spec.Subnets.Select(s => s.Prefix)],
                endpoints.GetValueOrDefault(id),
                state,
                reason
            )
            {
                ParentKind = kind,
                Labels = spec.Labels,
            };
        }
    }

    public static IEnumerable<BlockShown> Blocks(ReadModels models) =>
        Known(models).SelectMany(n => Blocks(n.Id, n.Spec.Name, models));

    /// <summary>
    /// Lists a network's blocks in order. Local blocks are included even if the registry is unavailable.
    /// </summary>
    public static IEnumerable<BlockShown> Blocks(NetworkId id, string name, ReadModels models)
    {
        var self = models.View.Current.Host.Id!.Value;
        var catalogue = models.Catalogue.Current;
        var here = models.View.Current.Networks.GetValueOrDefault(id);
        var owners = catalogue.Networks.GetValueOrDefault(id)?.Blocks ?? PrefixMap<BlockOwner>.Empty;
        if (here is not null)
        {
            owners = owners.SetItems(
                here.Blocks.Select(b => KeyValuePair.Create(b.Key, new BlockOwner(self, b.Value.Epoch)))
            );
        }

        return owners.Select(o => new BlockShown(
            id,
            name,
            o.Key,
            o.Value.Host,
            catalogue.HostName(o.Value.Host),
            o.Value.Epoch,
            here?.Blocks.GetValueOrDefault(o.Key)?.Used.Count
        ));
    }

    public static IEnumerable<EndpointShown> Endpoints(ReadModels models)
    {
        var troubles = new LinkTroubles(models.Kernel.Current);
        return models.View.Current.Endpoints.Values.Select(e => Endpoint(e, troubles, models));
    }

    public static EndpointShown Endpoint(EndpointState endpoint, ReadModels models) =>
        Endpoint(endpoint, new(models.Kernel.Current), models);

    private static EndpointShown Endpoint(EndpointState endpoint, LinkTroubles troubles, ReadModels models) =>
        new(endpoint, NetworkName(endpoint.Network, models)) { Trouble = troubles.Of(endpoint) };

    /// <summary>
    /// Returns the slave's MAC address and MTU, or null if its parent was not observed on the host. Both come from the
    /// parent, unless the network sets an MTU.
    /// </summary>
    public static (string Mac, int Mtu)? LinkOf(EndpointState endpoint, ReadModels models) =>
        endpoint is { IsJoined: true, Parent: null }
        && models.View.Current.Networks.GetValueOrDefault(endpoint.Network)
            is { Spec: { } spec, Parent.Name: var parent }
        && models.Kernel.Current.Observed.Link(parent) is { } link
            ? (link.Mac, spec.Settings.Mtu ?? link.Mtu)
            : null;

    /// <summary>Returns the name of an attached network. Only attached networks have endpoints.</summary>
    public static string NetworkName(NetworkId id, ReadModels models) =>
        models.View.Current.Networks.GetValueOrDefault(id)?.Spec?.Name ?? id.Short;

    /// <summary>Returns the network's state: ready, degraded (with a reason) or attaching.</summary>
    public static (string State, string Reason) StateOf(NetworkId id, ReadModels models)
    {
        if (models.Waiting.Current.TryGetValue(id, out var why))
            return ("degraded", why.Text);
        if (!models.View.Current.Networks.ContainsKey(id))
            return ("attaching", "");
        return models.Kernel.Current.Problems.FirstOrDefault(p => p.Networks.Contains(id)) is { } problem
            ? ("degraded", problem.Text)
            : ("ready", "");
    }

    /// <returns>The link, its kind (given, vlan, dummy or container), and whether we made it.</returns>
    public static (string Link, string Kind, bool Made) Parent(NetworkId id, NetworkSpec spec, ReadModels models) =>
        models.View.Current.Networks.GetValueOrDefault(id) is { Parent: { } parent } here
            ? (parent.Name.Value, Word(parent.Made), here.OwnsParent)
            : (
                spec.Parents.Name,
                Word(
                    spec.IsIsolated ? ParentKind.Dummy
                    : spec.Parents.InContainer ? ParentKind.Container
                    : ParentKind.Given
                ),
                false
            );

    /// <summary>Returns the endpoint's current routes, which are empty unless it is joined.</summary>
    public static ImmutableArray<Route> RoutesOf(EndpointState endpoint, ReadModels models) =>
        endpoint.IsJoined && models.View.Current.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            ? ContainerRoutes.Of(endpoint, spec, models.View.Current)
            : [];

    public static string Word<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();

    private static IEnumerable<(NetworkId Id, NetworkSpec Spec)> Known(ReadModels models) =>
        models
            .View.Current.Networks.Select(n => (n.Key, n.Value.Spec!))
            .Concat(models.Catalogue.Current.Networks.Select(n => (n.Key, n.Value.Spec)))
            .DistinctBy(n => n.Key);
}
