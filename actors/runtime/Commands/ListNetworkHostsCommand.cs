using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Asks every host for its state of a network.</summary>
public sealed record ListNetworkHostsCommand(string Network) : ReaderCommand<NetworkHostsReply>(CommandQueue.Endpoints)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    public override async Task<Result<NetworkHostsReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is not null)
            return notFound;
        var catalogue = context.Models.Catalogue.Current;
        var results = await context.Node.Queries.AskAll(
            catalogue.Hosts.Keys.Append(context.Node.Host),
            new NetworkStatusQuery(id),
            QueryTimeout
        );
        var revision = catalogue.Networks.GetValueOrDefault(id)?.Spec.Revision ?? 0;
        var hosts = results.Select(r =>
        {
            var name = r.Host == context.Node.Host ? context.Node.HostName : catalogue.HostName(r.Host);
            return r.Result.Match<NetworkHostDetail>(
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
            context.Models.GetSpec(id) is { } spec ? GetWarnings(id, spec, context.Node) : []
        );
    }

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.NetworkHosts,
            request => new ListNetworkHostsCommand(request.NetworkHosts.Network),
            ClientReplies.ToProto
        );

    /// <summary>Registers the handler that reports this host's state of a network to other hosts.</summary>
    internal static void ServeHosts(NodeContext node) =>
        node.Queries.Register<NetworkStatusQuery, NetworkStatus>(
            (query, _) => Task.FromResult<Result<NetworkStatus>>(GetStatus(query.Network, node.ReadModels))
        );

    /// <summary>Returns likely mistakes in a definition, as far as this host can tell.</summary>
    internal static ImmutableArray<string> GetWarnings(NetworkId id, NetworkSpec spec, NodeContext node)
    {
        var hosts = node.ReadModels.Catalogue.Current.Hosts.Values.Select(h => h.Name).Append(node.HostName);
        var networks = node.ReadModels.Policy.GetInput();
        var warnings = NetworkEditor
            .FindUnknownHosts(spec, hosts)
            .AddRange(NatAllowOption.FindIneffectiveNames(spec, networks).Select(text => $"{text}."));
        if (spec.HasNat && KnownMembers.GetOlderHostRules(node.ReadModels)?.GetWarning(spec) is { } open)
            warnings = warnings.Add(open);
        var missing = node.ReadModels.Features.Current.GetLinkProblem(spec.Options)
            ?? node.ReadModels.UnsupportedFilters.Current.GetValueOrDefault(id);
        if (missing is not null)
            warnings = warnings.Add($"no container can join the network on host {node.HostName}. {missing}");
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

    private static NetworkStatus GetStatus(NetworkId network, ReadModels models)
    {
        var id = models.Catalogue.Current.GetKey(network);
        var (state, reason) = StateItems.GetNetworkState(id, models);
        var view = models.View.Current;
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

public sealed record NetworkHostsReply(ImmutableArray<NetworkHostDetail> Hosts, ImmutableArray<string> Warnings);
