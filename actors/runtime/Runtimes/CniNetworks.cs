using System.Collections.Concurrent;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Commands;

namespace IpvlanActors.Runtime.Runtimes;

/// <summary>Finds, creates or updates the network for a CNI definition. See <see cref="CniPlanner"/>.</summary>
internal sealed class CniNetworks(CommandContext context)
{
    /// <summary>A step is repeated only if another request changed the networks first.</summary>
    private const int MaxSteps = 20;

    /// <summary>The time for another host's concurrent change to reach this one.</summary>
    private static readonly TimeSpan CatalogueTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The network that each definition last shared, to avoid searching all networks per join.</summary>
    private readonly ConcurrentDictionary<string, string> _sharedNetworks = new(StringComparer.Ordinal);

    public CniTurns Turns { get; } = new();

    public CniHost Host => new(context.Node.HostName, GetLink, context.Services.DefaultLink, HasEndpoints);

    public CniPlan Plan(CniDefinition definition)
    {
        var likely = context.ExpectedNetworks.Find(definition.Name);
        if (!Covers(likely) && !definition.Spec.Subnets.IsEmpty)
        {
            likely = _sharedNetworks.TryGetValue(definition.Name, out var name)
                ? context.ExpectedNetworks.Find(name)
                : null;
        }

        return CniPlanner.Plan(definition, Covers(likely) ? [likely!] : ListNetworks(), Host);

        bool Covers(NetworkSpec? network) => network is not null && definition.IsCoveredBy(network);
    }

    /// <summary>Returns the network once the endpoint can join it.</summary>
    /// <param name="turn">Holds the network until the caller has joined it.</param>
    public async Task<Result<NetworkSpec>> Prepare(CniDefinition definition, CniTurns.Turn turn)
    {
        string? awaited = null;
        for (var step = 0; step < MaxSteps; step++)
        {
            var plan = await turn.Plan(() => Plan(definition));
            if (plan.Network is { Name: var name } && name != awaited)
            {
                if (!Principal.Current.MayChangeNetwork(name))
                    return Forbid(name);
                awaited = name;
                if (await context.ExpectedNetworks.WaitIfPending(name))
                    continue;
            }

            if (plan is { Creation: null, Change: null })
                return plan.Differences.IsEmpty ? Remember(definition, plan.Network!) : new Refused(plan.Differences);
            if (
                await (plan.Creation is { } request ? Create(definition, request) : Update(definition, plan)) is
                { } refused
            )
            {
                return refused;
            }
        }

        return new Refusal(RefusalCodes.NotReady, $"the network of {definition.Name} keeps changing. Retry shortly.");
    }

    private static Refusal Forbid(string network) =>
        new(
            RefusalCodes.Forbidden,
            $"the subnet belongs to network {network}, which {Principal.Current.Name} may not change. Use a different "
                + "subnet."
        );

    private Result<NetworkSpec> Remember(CniDefinition definition, NetworkSpec network)
    {
        if (network.Name != definition.Name)
            _sharedNetworks[definition.Name] = network.Name;
        return network;
    }

    /// <returns>A refusal, or null to plan again.</returns>
    private async Task<Refused?> Create(CniDefinition definition, NetworkRequest request)
    {
        var refused = await context.ExpectedNetworks.Ensure(definition.Name, new(request, CreateIfMissing: true));
        var hasLostRace =
            refused?.Reasons[0].Code
                is RefusalCodes.SubnetTaken
                    or RefusalCodes.NetworkExists
                    or RefusalCodes.NetworkDiffers
            && await context.Models.WaitUntil(() => Plan(definition).Creation is null, CatalogueTimeout);
        return hasLostRace ? null : refused;
    }

    /// <returns>A refusal, or null to plan again.</returns>
    private async Task<Refused?> Update(CniDefinition definition, CniPlan plan)
    {
        var network = plan.Network!;
        var result = await context.NetworkUpdates.Handle(new(network.Name, plan.Change!));
        var mayBeOutdated =
            result.Refusal?.Code
            is null
                or RefusalCodes.NetworkDiffers
                or RefusalCodes.NotReady
                or RefusalCodes.Busy
                or RefusalCodes.SubnetTaken;
        if (mayBeOutdated && await context.Models.WaitUntil(IsSuperseded, CatalogueTimeout))
            return null;
        return result.Refused switch
        {
            null => new(
                new Refusal(
                    RefusalCodes.NotReady,
                    $"this host has not applied the update of network {network.Name}. "
                        + "Check 'ipvlanctl status', then retry."
                )
            ),
            { Reasons: [{ Code: RefusalCodes.NetworkInUse }, ..] } inUse => new([
                .. plan.Differences,
                .. inUse.Reasons,
            ]),
            var refused => refused,
        };

        bool IsSuperseded() =>
            Plan(definition).Network is var next && (next?.Name, next?.Revision) != (network.Name, network.Revision);
    }

    private List<NetworkSpec> ListNetworks() =>
        [
            .. context
                .Models.View.Current.Networks.Keys.Union(context.Models.Catalogue.Current.Networks.Keys)
                .Select(context.Models.GetSpec)
                .OfType<NetworkSpec>()
                .DistinctBy(n => n.Name),
        ];

    private LinkName? GetLink(NetworkSpec network) => FindAttached(network)?.Parent?.Name;

    private bool HasEndpoints(NetworkSpec network) =>
        Turns.IsJoining(network) || FindAttached(network) is { Holders.IsEmpty: false };

    private HostNetworkState? FindAttached(NetworkSpec network) =>
        context
            .Models.FindNetworksByName(network.Name)
            .Select(id => context.Models.View.Current.Networks.GetValueOrDefault(id))
            .FirstOrDefault(state => state is not null);
}
