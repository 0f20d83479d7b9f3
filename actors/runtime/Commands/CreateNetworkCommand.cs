using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Networks.Lan;
using IpvlanActors.Runtime.Runtimes;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Creates a network. Replies once it is journaled and its parent link exists on this node.</summary>
public sealed record CreateNetworkCommand(NetworkRequest Request) : ClientCommand<NetworkReply>(CommandQueue.Networks)
{
    /// <summary>The network ID, or null to generate one. Repeating an existing ID and name changes nothing.</summary>
    public NetworkId? Id { get; init; }

    /// <summary>
    /// The idempotency key, valid while the network exists. An identical request with the same key returns the original
    /// result, and a different request is refused.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// The name under which the caller shares an equivalent network if one exists, or null to refuse any overlap. The
    /// reply then names the existing network.
    /// </summary>
    public string? SharedAs { get; init; }

    protected override Result<string>? GetTargetNetwork(IClusterModels models) => Request.Name;

    public override Refusal? CheckLimits() =>
        NetworkSpecReader.CheckLimits(Request)
        ?? InputLimits.CheckLength(("idempotency key", Key), ("sharedAs", SharedAs));

    public override Task<Result<NetworkReply>> Handle(CommandContext context) =>
        Key is null ? context.NetworkCreation.Handle(this) : context.NetworkCreation.HandleOnce(this);

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.CreateNetwork,
            request => new CreateNetworkCommand(ClientCommands.FromProto(request.CreateNetwork))
            {
                Key = ClientCommands.NullIfEmpty(request.CreateNetwork.Key),
            },
            ClientReplies.ToProto
        );
}

public sealed record NetworkReply(NetworkId Network, string Name)
{
    /// <summary>Likely mistakes in the definition of a new network.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];
}

/// <summary>
/// Creates a network: this host checks the request, the registry grants the name and the subnets, and this host
/// attaches the network. If it cannot, the network is removed again.
/// </summary>
internal sealed class CreateNetworkHandler(CommandContext context)
{
    private static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Creates the network unless an earlier request with the same key did.</summary>
    public Task<Result<NetworkReply>> HandleOnce(CreateNetworkCommand command) =>
        context.Keys.Run<NetworkReply>(command.Key!, IdempotencyKey.Serialize(command.Request), async key =>
        {
            if (FindNetwork(key) is not { } network)
            {
                var reply = await Handle(command with { Id = NetworkId.From(key.NewId()) });
                if (reply.Refused is not { Reasons: [{ Code: RefusalCodes.NetworkExists }] })
                    return reply;
                // The network may have been created with the same key and not be visible on this host yet.
                await WaitUntil(() =>
                    ReferenceResolver.ResolveOwnName(command.Request.Name, context.Models).Refusal is null
                );
                if (FindNetwork(key) is not { } created)
                    return reply;
                network = created;
            }

            if (!key.IsSameRequest(network.Value))
                return IdempotencyKey.RefuseReuse(command.Key!, $"network {network.Short}");
            if (await WaitUntil(() => context.Models.View.Current.Networks.ContainsKey(network)))
                return new NetworkReply(network, command.Request.Name);
            return new Refused(
                context.Models.AttachFailures.Current.GetValueOrDefault(network)
                    ?? new(
                        RefusalCodes.NotReady,
                        $"network {network.Short} exists, but is not attached to this host yet. Retry shortly."
                    )
            );
        });

    public async Task<Result<NetworkReply>> Handle(CreateNetworkCommand command)
    {
        var request = command.Request;
        if (command.Id is { } existingId && context.Models.GetSpec(existingId)?.Name == request.Name)
            return new NetworkReply(existingId, request.Name);

        if (
            request.Ipv6
            && !LanAddressing.IsUsed(request.Options, IpFamily.V6)
            && !request.Subnets.Any(s => s.Contains(':', StringComparison.Ordinal))
        )
        {
            var (chosen, exhausted) = await new ChooseSubnetCommand(IpFamily.V6, []).Handle(context);
            if (chosen is null)
                return exhausted!;
            request = request with { Subnets = request.Subnets.Add(chosen.Subnet.ToString()) };
        }

        // Validate before writing to any journal, so that common errors have no side effects.
        var id = command.Id ?? NetworkId.From(Guid.NewGuid());
        var kernel = await context.Kernel.GetLinks();
        var (stored, refusals) = await Check(request, id, kernel);
        if (NetworkSpecReader.Read(request).Spec is not { } spec) // Comparisons ignore the defaults that are stored.
            return new Refused(refusals);
        if (stored is null)
        {
            return command.SharedAs is { } returning && context.SharedNetworks.IsOriginalOfUpdated(spec)
                ? await context.SharedNetworks.Join(request, spec, parent: "", returning, refusals[0])
                : new Refused(refusals);
        }

        ImmutableArray<NetworkId> compared = [];
        if (command.SharedAs is { } sharedAs && NetworkEquivalence.IsIdentifiedByParent(spec))
        {
            compared = [id, .. context.SharedNetworks.IdentifiedByParent];
            var parent = ResolveParent(id, spec, kernel);
            if (await context.SharedNetworks.FindByParent(request, spec, parent, sharedAs) is { } equivalent)
                return await context.SharedNetworks.Share(equivalent.Id, equivalent.Spec, sharedAs);
        }

        var avoid = spec.WantsDefaultSubnet ? context.GetLocalPrefixes(kernel) : [];
        var granted = await AskRegistry(
            new(context.Now(), id, stored, avoid) { Pools = context.Node.Pools, Compared = compared }
        );
        if (
            granted.Refusal is { Code: RefusalCodes.NetworkDiffers }
            && await WaitUntil(() => context.SharedNetworks.IdentifiedByParent.Except(compared).Any())
        )
        {
            return await Handle(command); // Another host has created a network that may be equivalent.
        }

        if (command.SharedAs is { } user && granted.Refusal is { Code: RefusalCodes.SubnetTaken } overlap)
            return await context.SharedNetworks.Join(request, spec, ResolveParent(id, spec, kernel), user, overlap);
        if (granted.Refused is { } refused)
            return refused;

        if (await context.Attach(granted.Value) is not { } reason)
        {
            if (PolicyNetworks.GetVerdict(spec) != FilterVerdict.Allow)
                await context.Services.Steps.Sync(); // Probes the kernel for the warnings.
            var warnings = ListNetworkHostsCommand.GetWarnings(id, spec, context.Node);
            var misfit = context.Models.View.Current.Networks.GetValueOrDefault(id)
                is { Spec.Mode: IpvlanMode.L2 } network
                ? await await context.Kernel.Read(k => LanFit.Check(network, k))
                : null;
            foreach (var feature in context.Services.Features.Where(f => f.ReviewNetwork is not null))
                warnings = warnings.AddRange((await feature.ReviewNetwork!(id)).Select(c => c.Message));
            return new NetworkReply(id, spec.Name)
            {
                Warnings = misfit is null ? warnings : warnings.Add(misfit.Message),
            };
        }

        return await RemoveNetworkCommand.Remove(id, context) is { } rollbackFailure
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
        var (spec, refusals) = await Check(request, id, await context.Kernel.GetLinks());
        return spec is null ? new Refused(refusals) : new NetworkReply(id, spec.Name);
    }

    /// <returns>The definition to store, or null and at least one refusal.</returns>
    private async Task<(NetworkSpec? Spec, ImmutableArray<Refusal> Refusals)> Check(
        NetworkRequest request,
        NetworkId id,
        ObservedKernel kernel
    )
    {
        var (spec, refusals) = NetworkSpecReader.Read(request);
        if (spec is null)
            return (null, [.. refusals, .. CheckParent(request, kernel)]);

        var auto = context.Services.GetAutoParent(spec, context.Node.HostName, context.Node.Fabric, kernel);
        var (parent, refusal) = AttachRules.Check(
            id,
            spec,
            context.Node.HostName,
            auto,
            context.Models.View.Current,
            kernel
        );
        refusal ??= await ParentCheck.Run(context.Kernel, parent!, spec);
        spec = NatDefinition.WithDefaults(spec);
        if (refusal is null && KnownMembers.GetOlderHostRules(context.Models) is { } older)
        {
            spec = older.Adapt(id, spec, parent, request);
            refusal = older.Check(id, spec, parent);
        }

        return refusal is null ? (spec, []) : (null, [refusal]);
    }

    /// <summary>Returns the name of the link that a definition selects on this host.</summary>
    public string ResolveParent(NetworkId id, NetworkSpec spec, ObservedKernel kernel) =>
        ParentRules
            .Resolve(
                id,
                spec,
                context.Node.HostName,
                context.Services.GetAutoParent(spec, context.Node.HostName, context.Node.Fabric, kernel),
                kernel
            )
            .Link?.Name.Value
        ?? spec.Parents.ForHost(context.Node.HostName);

    /// <summary>
    /// Sends the request. In an outage, reports a conflict with one of this host's networks as the registry would, so
    /// that Podman can use that network again after <c>podman network rm</c>.
    /// </summary>
    private async Task<Result<NetworkGranted>> AskRegistry(CreateNetworkRequest request)
    {
        if (context.Models.Registration.Current.IsUnanswered && FindLocalConflict(request) is { } known)
            return known;
        var granted = await context.AskRegistry(request);
        return
            granted.Refusal is { Code: RefusalCodes.RegistryUnreachable } && FindLocalConflict(request) is { } conflict
            ? conflict
            : granted;
    }

    private Refusal? FindLocalConflict(CreateNetworkRequest request)
    {
        var others = context.Models.View.Current.Networks.Values.Where(n => n.Network != request.Network).ToList();
        if (others.Find(n => n.Spec!.Name == request.Spec.Name) is { } named)
        {
            return new(
                RefusalCodes.NetworkExists,
                $"network with name {request.Spec.Name} already exists (id {named.Network.Short}). Use a different "
                    + "name, or remove that network first."
            );
        }

        return
            request.Spec.Subnets is [var first, ..]
            && others.Find(n => NetworkEquivalence.HasSameSubnets(request.Spec, n.Spec!)) is { } other
            ? new(
                RefusalCodes.SubnetTaken,
                $"subnet {first.Prefix} belongs to network {other.Spec!.Name}, and the registry is unreachable. Use "
                    + $"that network with '-o network={other.Spec.Name}', or retry when the registry is back."
            )
            : null;
    }

    /// <summary>Validates the parent of an invalid request, so that all errors are reported together.</summary>
    private static ImmutableArray<Refusal> CheckParent(NetworkRequest request, ObservedKernel kernel)
    {
        var parent = request.Options.GetValueOrDefault("parent");
        var type = NetworkSpecReader.ReadParentLinkType(request.Options);
        var isOnHost =
            (!request.Internal || type is null) && request.Options.GetValueOrDefault("parent_in") != "container";
        if (
            !isOnHost
            || parent is null or "lo"
            || ParentSelector.Parse(parent) is not null
            || !LinkName.TryParse(parent, out _)
        )
        {
            return []; // No named parent, or option validation has already rejected it.
        }
        return ParentRules.ResolveByName(parent, kernel, type) is (_, { } refusal) ? [refusal] : [];
    }

    private NetworkId? FindNetwork(IdempotencyKey key)
    {
        var first = NetworkId.From(key.FirstId);
        NetworkId?[] candidates =
        [
            context.Models.View.Current.Networks.FindCeiling(first)?.Key,
            context.Models.Catalogue.Current.Networks.FindCeiling(first)?.Key,
        ];
        return candidates.FirstOrDefault(id => id is { } network && key.MatchesId(network.Value));
    }

    private Task<bool> WaitUntil(Func<bool> condition) => context.Models.WaitUntil(condition, AttachTimeout);
}
