using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Creates a network: this host checks the request, the registry grants the name and the subnets, and this host
/// attaches the network. If it cannot, the network is removed again.
/// </summary>
internal sealed class CreateNetworkHandler(
    NodeContext node,
    NetworkServices services,
    CommandBackend backend,
    RemoveNetworkHandler removal,
    DefaultSubnets subnets,
    SharedNetworks shared
)
{
    public async Task<Result<NetworkReply>> Handle(CreateNetworkCommand command)
    {
        var request = command.Request;
        if (command.Id is { } existingId && node.ReadModels.GetSpec(existingId)?.Name == request.Name)
            return new NetworkReply(existingId, request.Name);

        if (
            request.Ipv6
            && !LanAddressing.IsUsed(request.Options, IpFamily.V6)
            && !request.Subnets.Any(s => s.Contains(':', StringComparison.Ordinal))
        )
        {
            var (subnet, exhausted) = await subnets.Choose(IpFamily.V6, []);
            if (subnet is null)
                return exhausted!;
            request = request with { Subnets = request.Subnets.Add(subnet.Value.ToString()) };
        }

        // Validate before writing to any journal, so that common errors have no side effects.
        var id = command.Id ?? NetworkId.From(Guid.NewGuid());
        var kernel = await services.Netlink.GetLinks();
        var (spec, refusals) = await Check(request, id, kernel);
        if (spec is null)
            return new Refused(refusals);

        if (
            command.SharedAs is { } sharedAs
            && NetworkEquivalence.IsIdentifiedByParent(spec)
            && await shared.FindByParent(request, spec, ResolveParent(id, spec, kernel), sharedAs) is { } equivalent
        )
        {
            return await shared.Share(equivalent.Id, equivalent.Spec, sharedAs);
        }

        var avoid = spec.WantsDefaultSubnet ? subnets.GetLocalPrefixes(kernel) : [];
        var granted = await backend.AskRegistry(
            new CreateNetworkRequest(node.Now(Principal.Current.Name), id, spec, avoid) { Pools = node.Pools }
        );
        if (command.SharedAs is { } user && granted.Refusal is { Code: RefusalCodes.SubnetTaken } overlap)
            return await shared.Join(request, spec, ResolveParent(id, spec, kernel), user, overlap);
        if (granted.Refused is { } refused)
            return refused;

        if (await backend.Attach(granted.Value) is not { } reason)
            return new NetworkReply(id, spec.Name) { Warnings = NetworkHostsHandler.GetWarnings(id, spec, node) };
        return await removal.Remove(id) is { } rollbackFailure
            ? new Refused([
                reason,
                rollbackFailure with
                {
                    Text =
                        $"Network {spec.Name} still exists because rolling back its creation failed: "
                        + $"{rollbackFailure.Text}",
                },
            ])
            : reason;
    }

    /// <summary>
    /// Checks whether this host could create the network. Only the registry can check that the name and subnets are
    /// free.
    /// </summary>
    public async Task<Result<NetworkReply>> Check(NetworkRequest request)
    {
        var id = NetworkId.From(Guid.NewGuid());
        var (spec, refusals) = await Check(request, id, await services.Netlink.GetLinks());
        return spec is null ? new Refused(refusals) : new NetworkReply(id, spec.Name);
    }

    private async Task<(NetworkSpec? Spec, ImmutableArray<Refusal> Refusals)> Check(
        NetworkRequest request,
        NetworkId id,
        ObservedKernel kernel
    )
    {
        var (spec, refusals) = NetworkSpecReader.Read(request);
        if (spec is null)
            return (null, [.. refusals, .. CheckParent(request, kernel)]);
        if (spec.UsesDhcp && node.ReadModels.Cluster.Current.Members.Any(m => m.IsLegacy))
        {
            const string Text =
                "addresses=dhcp requires version 0.10 on every host, because older hosts would connect containers "
                + "without an IPv4 address. Upgrade them first.";
            return (null, [new(RefusalCodes.OptionInvalid, Text)]);
        }

        var auto = services.GetAutoParent(spec, node.HostName);
        var (parent, refusal) = AttachRules.Check(id, spec, node.HostName, auto, node.View.Current, kernel);
        refusal ??= await ParentCheck.Run(services.Netlink, parent!, spec);
        return refusal is null ? (spec, []) : (null, [refusal]);
    }

    private string ResolveParent(NetworkId id, NetworkSpec spec, ObservedKernel kernel) =>
        ParentRules
            .Resolve(id, spec, node.HostName, services.GetAutoParent(spec, node.HostName), kernel)
            .Link?.Name.Value
        ?? spec.Parents.ForHost(node.HostName);

    /// <summary>Validates the parent of an invalid request, so that all errors are reported together.</summary>
    private static ImmutableArray<Refusal> CheckParent(NetworkRequest request, ObservedKernel kernel)
    {
        var parent = request.Options.GetValueOrDefault("parent");
        var isOnHost = !request.Internal && request.Options.GetValueOrDefault("parent_in") != "container";
        if (
            !isOnHost
            || parent is null or "lo"
            || ParentSelector.Parse(parent) is not null
            || !LinkName.TryParse(parent, out _)
        )
        {
            return []; // No named parent, or option validation has already rejected it.
        }
        return ParentRules.ResolveByName(parent, kernel) is (_, { } refusal) ? [refusal] : [];
    }
}
