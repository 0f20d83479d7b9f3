using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Dns;
using IpvlanActors.Runtime.Endpoints;

namespace IpvlanActors.Runtime.Runtimes;

// Commands for container runtimes such as Docker that use their own endpoint IDs and move links themselves.

/// <summary>
/// Creates an endpoint with exactly these reserved or free addresses, without joining it. Idempotent.
/// </summary>
public sealed record CreateEndpointCommand(string Network, EndpointId Endpoint, string? Ip, string? Ip6)
    : AdminCommand<EndpointReply>(CommandQueue.Endpoints)
{
    /// <summary>The endpoint's options. A MAC address must come from a <c>ReserveMacCommand</c>.</summary>
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    /// <inheritdoc cref="EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    /// <summary>
    /// The ports to publish, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c> or as a <see cref="HostPortChoice"/>.
    /// </summary>
    public ImmutableArray<string> Publish { get; init; } = [];

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network), ("ip", Ip), ("ip6", Ip6), ("mac", Spec.Mac), ("ports", Ports))
        ?? PortRules.CheckLimits(Publish);

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        context.Ports.WithHostPorts(Publish, chosen => (this with { Publish = chosen }).Create(context));

    private async Task<Result<EndpointReply>> Create(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is not null)
            return notFound;
        if (
            Spec.Mac is { Length: > 0 } mac
            && context.Models.GetSpec(id) is { } spec
            && MacRules.Check(mac, spec, null) is { } unfit
        )
        {
            return unfit;
        }

        var request = EndpointRequestReader.Read(this, id);
        if (request.Refused is { } invalid)
            return invalid;
        var create = request.Value;
        if (context.Ports.CheckNetwork(create.Spec.Published, id) is { } refusal)
            return refusal;
        await context.AddedAddresses.SearchIfUnreserved(create);
        return await context.AskEndpoint(create);
    }
}

/// <summary>
/// Creates the endpoint's link in the host namespace. The runtime moves it into the sandbox, sets its name and
/// addresses, and moves it back before removing the endpoint. Idempotent.
/// </summary>
/// <param name="Sandbox">The path of the container's namespace, which may not exist yet.</param>
public sealed record HandOverEndpointCommand(EndpointId Endpoint, string Sandbox)
    : AdminCommand<HandOverReply>(CommandQueue.Endpoints)
{
    /// <summary>
    /// Whether the container runtime itself chooses among the default routes of a container's networks.
    /// </summary>
    public bool PicksDefault { get; init; }

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("sandbox path", Sandbox));

    public override async Task<Result<HandOverReply>> Handle(CommandContext context)
    {
        if (context.FindEndpoint(Endpoint) is not { } endpoint)
            return CommandContext.EndpointNotFound(Endpoint);
        var sandbox = new Sandbox(Sandbox, 0, context.Node.BootId);
        var result = await context.Ports.Run(endpoint, sandbox, () =>
            context.AskNetwork(new HandOver(endpoint.Network, endpoint.Endpoint, sandbox, PicksDefault))
        );
        if (result.Refused is { } refused)
            return refused;
        var handedOver = result.Value;
        if (DnsProgress.NeedsListener(context.Models.GetSpec(endpoint.Network), isDocker: true))
            await context.Models.Dns.WaitFor(handedOver);
        return context.Models.View.Current.Networks.GetValueOrDefault(endpoint.Network)?.Spec is { } spec
            ? new HandOverReply(
                handedOver,
                handedOver.Interface,
                PicksDefault
                    ? ContainerRoutes.ForRuntime(handedOver, spec)
                    : ContainerRoutes.ForRuntimeWithGateways(handedOver, spec)
            )
            : CommandContext.EndpointNotFound(Endpoint);
    }
}

/// <summary>
/// Publishes ports of a handed-over endpoint that has none. Docker gives a container's ports only to its first network,
/// and moves them when another network becomes its gateway. Idempotent.
/// </summary>
/// <param name="Publish">See <see cref="CreateEndpointCommand.Publish"/>.</param>
public sealed record PublishPortsCommand(EndpointId Endpoint, ImmutableArray<string> Publish)
    : AdminCommand<Done>(CommandQueue.Endpoints)
{
    public override Refusal? CheckLimits() => PortRules.CheckLimits(Publish);

    public override async Task<Result<Done>> Handle(CommandContext context) =>
        context.FindEndpoint(Endpoint) is { IsJoined: true, IsHandedOver: true, Spec.Published: null } endpoint
            ? await context.Ports.WithHostPorts(Publish, chosen => Add(endpoint, chosen, context))
            : Done.Instance;

    private static async Task<Result<Done>> Add(
        EndpointState endpoint,
        ImmutableArray<string> mappings,
        CommandContext context
    )
    {
        var refusals = new List<Refusal>();
        var ports = PortRules.Read(mappings, refusals);
        if ((refusals.FirstOrDefault() ?? context.Ports.CheckNetwork(ports, endpoint.Network)) is { } refusal)
            return refusal;
        var publishing = endpoint with { Spec = endpoint.Spec with { Published = ports } };
        var request = new HandOver(endpoint.Network, endpoint.Endpoint, endpoint.Sandbox!) { Published = ports };
        var result = await context.Ports.Run(publishing, request.Sandbox, () => context.AskNetwork(request));
        return result.Map(_ => Done.Instance);
    }
}

/// <summary>
/// Closes the ports of a handed-over endpoint that is no longer its container's gateway, because replies would leave
/// through another network. Idempotent.
/// </summary>
public sealed record ClosePortsCommand(EndpointId Endpoint) : AdminCommand<Done>(CommandQueue.Removals)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<Done>> Handle(CommandContext context)
    {
        if (
            context.FindEndpoint(Endpoint) is not { IsJoined: true, IsHandedOver: true, Spec.Published: not null } found
        )
        {
            return Done.Instance;
        }

        var request = new HandOver(found.Network, Endpoint, found.Sandbox!) { Published = PortList.None };
        return (await context.AskNetwork(request)).Map(_ => Done.Instance);
    }
}

/// <param name="Routes">Routes that the runtime must install in addition to the connected routes.</param>
public sealed record HandOverReply(EndpointState Endpoint, LinkName Link, ImmutableArray<Route> Routes);

/// <summary>
/// Records the names of a runtime's endpoint, which became known or changed after its link was handed over. Idempotent.
/// </summary>
public sealed record NameEndpointCommand(EndpointId Endpoint, EndpointNames Names)
    : AdminCommand<EndpointReply>(CommandQueue.Endpoints)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<EndpointReply>> Handle(CommandContext context) =>
        EndpointNameRules.Check(Names).FirstOrDefault()
        ?? await context.AskEndpoint(Endpoint, network => new SetNames(network, Endpoint, Names));
}

/// <summary>Removes an endpoint that the runtime deleted without notifying the node.</summary>
public sealed record ForgetEndpointCommand(EndpointId Endpoint) : AdminCommand<EndpointReply>(CommandQueue.Removals)
{
    public override Refusal? CheckLimits() => null;

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        context.AskEndpoint(Endpoint, network => new Forget(network, Endpoint));
}
