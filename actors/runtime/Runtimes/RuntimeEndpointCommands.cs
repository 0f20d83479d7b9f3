using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Dns;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Runtimes;

// Commands for container runtimes such as Docker that use their own endpoint IDs and move links themselves.

/// <summary>
/// Creates an endpoint with exactly these reserved or free addresses, without joining it. On a network with
/// <c>addresses=dhcp</c>, it obtains the lease and any missing IPv6 address itself. Idempotent.
/// </summary>
public sealed record CreateEndpointCommand(string Network, EndpointId Endpoint, string? Ip, string? Ip6)
    : AdminCommand<EndpointReply>(CommandQueue.Endpoints)
{
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    /// <inheritdoc cref="AllocateAddresses.Identity"/>
    public string? Identity { get; init; }

    /// <inheritdoc cref="AllocateAddresses.HostName"/>
    public string? HostName { get; init; }

    /// <inheritdoc cref="EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    /// <summary>
    /// The ports to publish, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c> or as a <see cref="HostPortChoice"/>.
    /// </summary>
    public ImmutableArray<string> Publish { get; init; } = [];

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("network", Network), ("ip", Ip), ("ip6", Ip6), ("mac", Spec.Mac), ("ports", Ports))
        ?? InputLimits.CheckLength(("container name", Identity), ("host name", HostName))
        ?? PortRules.CheckLimits(Publish);

    public override async Task<Result<EndpointReply>> Handle(CommandContext context)
    {
        var (id, notFound) = ReferenceResolver.ResolveNetwork(Network, context.Models);
        if (notFound is not null)
            return notFound;
        var network = context.Models.GetSpec(id);
        var request = EndpointRequestReader.Read(this, id, network is { UsesDhcp: true });
        if (request.Refused is { } invalid)
            return invalid;
        if (context.FindEndpoint(Endpoint) is null && await CheckParent(id, context) is { } missing)
            return missing;

        var claim = new JoinClaim(id, Endpoint.Short, Sandbox: null).WithMappings(Publish);
        var mac = new MacRequest(id, Endpoint, Spec.Mac, Identity) { Address = request.Value.Ip4 ?? request.Value.Ip6 };
        var result = await context.Admission.Run(claim, mac, async admitted =>
        {
            var create = request.Value with { Spec = Spec with { Mac = admitted.Mac, Published = admitted.Ports } };
            if (network is { UsesDhcp: true })
                return context.FindEndpoint(Endpoint) ?? await CreateWithLease(create, network, context);
            await context.AddedAddresses.SearchIfUnreserved(create);
            return await context.AskNetwork(create);
        });
        return result.Map(endpoint => new EndpointReply(endpoint));
    }

    /// <summary>
    /// Refuses a network whose parent link is missing. The hand-over would fail too, but dockerd then removes the
    /// network from the container's configuration, together with its fixed address.
    /// </summary>
    private static async Task<Refusal?> CheckParent(NetworkId id, CommandContext context)
    {
        var network = context.Models.View.Current.Networks.GetValueOrDefault(id);
        if (network is not { Spec.HasNat: false, Parent: { Made: not ParentKind.Container } parent })
            return null;

        // The last reconciliation may not have seen a link that has just appeared.
        var link = context.Models.Kernel.Current.Observed.Link(parent.Name) ?? await context.Kernel.Find(parent.Name);
        return link is null
            ? new(RefusalCodes.ParentMissing, $"parent link {parent.Name} is missing. Restore it, then retry.")
            : null;
    }

    private async Task<Result<EndpointState>> CreateWithLease(
        Create create,
        NetworkSpec network,
        CommandContext context
    )
    {
        var needsIpv6 = create.Ip6 is null && network.GetSubnets(IpFamily.V6).Any();
        var unused = new List<Ip>();
        try
        {
            foreach (var family in needsIpv6 ? [IpFamily.V4, IpFamily.V6] : new[] { IpFamily.V4 })
            {
                await context.AddedAddresses.Search(create.Network);
                var (reserved, refusal) = await context.AskNetwork(
                    new Reserve(create.Network, family, null)
                    {
                        Identity = Identity,
                        HostName = HostName,
                        Mac = create.Spec.Mac,
                    }
                );
                if (refusal is not null)
                    return refusal;
                unused.Add(reserved.Address);
                create = family == IpFamily.V4 ? create with { Ip4 = unused[^1] } : create with { Ip6 = unused[^1] };
            }

            var result = await context.AskNetwork(create);
            if (result.Refused is null)
                unused.Clear();
            return result;
        }
        finally
        {
            // A reservation that cannot be released expires, so a failure here must not hide the first error.
            Task released = Task.WhenAll(
                unused.Select(a => context.AskNetwork(new FreeReservation(create.Network, a)))
            );
            await released.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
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

    /// <summary>The container's identity, if it has just become known. It replaces a temporary MAC address.</summary>
    public string? Identity { get; init; }

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(("sandbox path", Sandbox), ("container name", Identity));

    public override async Task<Result<HandOverReply>> Handle(CommandContext context)
    {
        if (context.FindEndpoint(Endpoint) is not { } endpoint)
            return CommandContext.EndpointNotFound(Endpoint);
        var sandbox = new Sandbox(Sandbox, 0, context.Node.BootId);
        var claim = new JoinClaim(endpoint.Network, endpoint.Name, sandbox) { Ports = endpoint.Spec.Published };
        var mac =
            Identity is not null && MacRules.CanReplace(endpoint, context.Models.GetSpec(endpoint.Network))
                ? new MacRequest(endpoint.Network, Endpoint, Fixed: null, Identity) { ReplacesTemporary = true }
                : null;
        var result = await context.Admission.Run(claim, mac, admitted =>
            context.AskNetwork(new HandOver(endpoint.Network, Endpoint, sandbox, PicksDefault) { Mac = admitted.Mac })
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

    public override async Task<Result<Done>> Handle(CommandContext context)
    {
        if (context.FindEndpoint(Endpoint) is not { IsJoined: true, IsHandedOver: true, Spec.Published: null } found)
            return Done.Instance;
        var claim = new JoinClaim(found.Network, found.Name, found.Sandbox).WithMappings(Publish);
        var result = await context.Admission.Run(claim, mac: null, admitted =>
            context.AskNetwork(new HandOver(found.Network, Endpoint, found.Sandbox!) { Published = admitted.Ports })
        );
        return result.Map(_ => Done.Instance);
    }
}

/// <summary>
/// Closes the ports of a handed-over endpoint that is no longer its container's gateway, because replies would leave
/// through another network. Docker also passes the ports to the container's other endpoints when it creates them, so
/// theirs are closed too. They would otherwise keep the ports from the next gateway. Idempotent.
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

        var publishers = context.Models.View.Current.Endpoints.Values.Where(e =>
            e is { IsJoined: true, IsHandedOver: true, Spec.Published: not null }
            && e.Sandbox!.Path == found.Sandbox!.Path
        );
        foreach (var endpoint in publishers)
        {
            var request = new HandOver(endpoint.Network, endpoint.Endpoint, endpoint.Sandbox!)
            {
                Published = PortList.None,
            };
            if ((await context.AskNetwork(request)).Refused is { } refusal)
                return refusal;
        }

        return Done.Instance;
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
