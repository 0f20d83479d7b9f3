using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Collects a network's state from every host, and reports this host's state to others.</summary>
internal sealed class NetworkHostsHandler
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly NodeContext _node;

    public NetworkHostsHandler(NodeContext node)
    {
        _node = node;
        node.Queries.Register<NetworkStatusQuery, NetworkStatus>(
            (query, _) => Task.FromResult<Result<NetworkStatus>>(GetStatus(query.Network))
        );
    }

    /// <summary>Returns likely mistakes in a definition, as far as this host can tell.</summary>
    public static ImmutableArray<string> GetWarnings(NetworkId id, NetworkSpec spec, NodeContext node)
    {
        var hosts = node.ReadModels.Catalogue.Current.Hosts.Values.Select(h => h.Name).Append(node.HostName);
        var warnings = NetworkEditor.FindUnknownHosts(spec, hosts);
        if (
            node.View.Current.Networks.GetValueOrDefault(id)?.Parent
            is not { Made: ParentKind.Given or ParentKind.Vlan } parent
        )
        {
            return warnings;
        }

        // A VLAN that was just created may not have been observed yet. It has the MTU of its base link.
        var kernel = node.ReadModels.Kernel.Current.Observed;
        return
            (kernel.Link(parent.Name) ?? kernel.Link(parent.Base ?? parent.Name)) is { } link
            && spec.Settings.Mtu > link.Mtu
            ? warnings.Add(
                $"mtu={spec.Settings.Mtu} exceeds the MTU {link.Mtu} of parent {parent.Name} on host {node.HostName}, "
                    + "so larger packets are dropped. Lower the option, or raise the parent's MTU."
            )
            : warnings;
    }

    public async Task<Result<NetworkHostsReply>> Handle(ListNetworkHostsCommand command)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(command.Network, _node.ReadModels);
        if (notFound is not null)
            return notFound;
        var catalogue = _node.ReadModels.Catalogue.Current;
        var results = await _node.Queries.AskAll(
            catalogue.Hosts.Keys.Append(_node.Host),
            new NetworkStatusQuery(id),
            Timeout
        );
        var revision = catalogue.Networks.GetValueOrDefault(id)?.Spec.Revision ?? 0;
        var hosts = results.Select(r =>
        {
            var name = r.Host == _node.Host ? _node.HostName : catalogue.HostName(r.Host);
            return r.Result.Match<NetworkOnHost>(
                s =>
                    new(
                        name,
                        s.State == "ready" && s.Revision < revision ? "attaching" : s.State,
                        s.Reason,
                        s.Parent,
                        s.Endpoints,
                        s.Revision
                    ),
                refused => new(name, "unknown", refused.Reasons[0].Text, "", null, null)
            );
        });
        return new NetworkHostsReply(
            [.. hosts.OrderBy(h => h.Host, StringComparer.Ordinal)],
            _node.ReadModels.GetSpec(id) is { } spec ? GetWarnings(id, spec, _node) : []
        );
    }

    private NetworkStatus GetStatus(NetworkId network)
    {
        var id = _node.ReadModels.Catalogue.Current.GetKey(network);
        var (state, reason) = StateItems.GetNetworkState(id, _node.ReadModels);
        var view = _node.View.Current;
        var local = view.Networks.GetValueOrDefault(id);
        return new(
            state,
            reason,
            local?.Parent?.Name.Value ?? "",
            view.GetEndpoints(id).Count(),
            local?.Spec?.Revision ?? 0
        );
    }
}
