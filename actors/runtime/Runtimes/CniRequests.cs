using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;

namespace IpvlanActors.Runtime.Runtimes;

/// <param name="Subnets">The subnets that give the link's addresses their prefix lengths.</param>
internal sealed record CniJoin(JoinEndpointCommand Command, ImmutableArray<Prefix> Subnets);

/// <summary>Translates the requests that carry a CNI definition into requests for one network.</summary>
internal sealed class CniRequests(CommandContext context, CniNetworks networks)
{
    /// <summary>Runtimes give this name to a container's first interface, so no other routes exist yet.</summary>
    private const string FirstInterface = "eth0";

    private static readonly ImmutableArray<string> OnePerFamily = ["0.0.0.0/0", "::/0"];

    /// <inheritdoc cref="CniTurns.Begin"/>
    public CniTurns.Turn BeginTurn() => networks.Turns.Begin();

    public async Task<Result<CniJoin>> Translate(JoinEndpointCommand command, CniTurns.Turn turn)
    {
        var (definition, refusals) = Read(command.Network, command.Expected!, command.Addresses ?? []);
        if (definition is null)
            return new Refused(refusals);
        var prepared = await networks.Prepare(definition, turn);
        if (prepared.Refused is { } refused)
            return refused;

        var (network, spec) = (prepared.Value, command.Spec);
        var sandbox = command.Interface == FirstInterface ? null : await ReadSandbox(command.Netns);
        var yieldsDefault = sandbox is not null && CniRoutes.HasForeignDefault(sandbox, network);
        var (routes, prepends) = CniRoutes.Fit(command.Routes ?? [], definition, network, sandbox, spec.BringsDefault);
        command = command with
        {
            Network = network.Name,
            Expected = null,
            Name =
                network.Name == definition.Name || command.Name is null
                    ? command.Name
                    : CniConventions.Qualify(command.Name, definition.Name),
            Addresses = command.Addresses is { } addresses ? definition.NarrowRequests(addresses, network) : null,
            Routes = command.Routes is null ? null : routes,
            Spec = spec with
            {
                Mtu = await GetEndpointMtu(definition, network, command.Netns),
                PrependsRoutes = prepends,
                HasOnlyGivenRoutes = definition.IsDelegated && yieldsDefault && spec.BringsDefault is null,
                BringsDefault = spec.BringsDefault ?? (yieldsDefault ? false : null),
            },
        };
        return new CniJoin(command, [.. definition.Subnets.Select(s => s.Prefix)]);
    }

    /// <summary>
    /// Finds an endpoint by name and network. The CNI plugin passes its configuration's name as the network, although
    /// the endpoint may have joined another network that has its subnet.
    /// </summary>
    public static Result<EndpointState> ResolveEndpoint(string name, string network, IRouteModels models)
    {
        var direct = ReferenceResolver.ResolveEndpoint(name, network, models);
        if (direct.Refused is null || !name.StartsWith(CniConventions.EndpointPrefix, StringComparison.Ordinal))
            return direct;
        var (qualified, view) = (CniConventions.Qualify(name, network), models.View.Current);
        foreach (var other in view.Networks.Values)
        {
            // The dispatcher authorizes only the configuration's name, which need not be the network's.
            if (
                other.FindHolderByName(qualified) is { } id
                && view.Endpoints.TryGetValue(id, out var endpoint)
                && Principal.Current.MayChangeNetwork(other.Spec!.Name)
            )
            {
                return endpoint;
            }
        }

        return direct;
    }

    /// <summary>Directs a check to the network that the endpoint joined.</summary>
    public CheckEndpointCommand Translate(CheckEndpointCommand command)
    {
        if (
            !CniDefinition.IsDescribedBy(command.Expected)
            || Read(command.Network, command.Expected!, []).Definition is not { } definition
        )
        {
            return command;
        }
        var models = context.Models;
        var (endpoint, _) = ResolveEndpoint(command.Endpoint, command.Network, models);
        if (endpoint is null || models.GetSpec(endpoint.Network) is not { } network)
            return command with { Expected = null };
        // The parent may have come from a previous plugin, so the default route does not identify it.
        var request = CniPlanner.GetRequirements(
            definition,
            network,
            networks.Host with
            {
                GetDefaultLink = () => null,
            }
        );
        return new(endpoint.Name, network.Name) { Expected = new(request, CreateIfMissing: false) };
    }

    /// <summary>Checks the network that a join would use, without creating or updating it.</summary>
    public async Task<Result<NetworkReply>> Check(CheckNetworkCommand command)
    {
        if (
            !CniDefinition.IsDescribedBy(command.Expected)
            || Read(command.Network, command.Expected!, []).Definition is not { } definition
        )
        {
            return await command.Check(context);
        }
        var plan = networks.Plan(definition);
        if (plan.Creation is not null || plan.Change is not null)
            return await CheckNetworkCommand.CheckDefinition(definition.Request, context);
        if (!plan.Differences.IsEmpty)
            return new Refused(plan.Differences);

        var network = plan.Network!;
        var addresses = definition.NarrowRequests(
            command.Addresses.IsEmpty ? OnePerFamily : command.Addresses,
            network
        );
        var result = await new CheckNetworkCommand(network.Name, null)
        {
            Addresses = addresses,
            ExpectsContainers = command.ExpectsContainers && !definition.IsDelegated,
        }.Check(context);
        // The network grows with the addresses of another plugin, so it is never full.
        return definition.IsDelegated && result.Refusal?.Code == RefusalCodes.AddressesExhausted
            ? new NetworkReply(context.Models.FindNetworksByName(network.Name).FirstOrDefault(), network.Name)
            : result;
    }

    /// <summary>
    /// Returns the definition's MTU if it differs from the network's, or null to follow the network. A definition
    /// without an MTU means the parent's, except in an operator's network.
    /// </summary>
    private async ValueTask<int?> GetEndpointMtu(CniDefinition definition, NetworkSpec network, string netns)
    {
        var mtu = definition.Spec.Settings.Mtu;
        if (mtu is null && network.Settings.Mtu is not null && CniPlanner.IsAdaptable(network))
            mtu = await FindParent(network, netns) is { } parent ? network.GetDefaultMtu(parent.Mtu) : null;
        return mtu == network.Settings.Mtu ? null : mtu;
    }

    /// <returns>Null if the parent is missing, which the join then reports.</returns>
    private async Task<ObservedLink?> FindParent(NetworkSpec network, string netns)
    {
        if (networks.Host.GetLink(network) is not { } name)
            return null;
        if (!network.Parents.InContainer)
            return context.Models.Kernel.Current.Observed.Link(name) ?? (await context.Kernel.GetLinks()).Link(name);
        return (await ReadSandbox(netns))?.Link(name);
    }

    private static (CniDefinition? Definition, ImmutableArray<Refusal> Refusals) Read(
        string name,
        ExpectedNetwork expected,
        ImmutableArray<string> addresses
    ) => CniDefinition.Read(expected.Definition with { Name = name }, addresses);

    /// <returns>Null if the namespace is invalid, which the join then reports.</returns>
    private async Task<ObservedSandbox?> ReadSandbox(string netns) =>
        await SandboxLookup.Find(netns, context.Kernel) is ({ } sandbox, _)
            ? await context.Kernel.ReadSandbox(sandbox)
            : null;
}
