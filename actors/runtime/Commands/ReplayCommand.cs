using System.Runtime.CompilerServices;
using IpvlanActors.Client.Messages;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.History;
using IpvlanActors.Runtime.Watching;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Lists the networks, endpoints and rules of the whole cluster at a past time. It has no queue, for the same reason as
/// <see cref="WhoisCommand"/>.
/// </summary>
public sealed record ReplayCommand(DateTimeOffset At) : ReaderCommand<PastListing>(CommandQueue.None)
{
    /// <summary>Allows for a caller whose clock is slightly ahead.</summary>
    private static readonly TimeSpan MaxLead = TimeSpan.FromMinutes(1);

    /// <summary>Whether to query the hosts for their endpoints. Otherwise only the registry is replayed.</summary>
    public bool IncludesEndpoints { get; init; } = true;

    /// <summary>Selects the endpoints of the network that had this name, ID or ID prefix, unless it is empty.</summary>
    public string Network { get; init; } = "";

    /// <summary>Whether a client requests a further page, for which a recent result can be reused.</summary>
    private bool IsContinuation { get; init; }

    public override Refusal? CheckLimits() => InputLimits.CheckLength(("network", Network));

    public override async Task<Result<PastListing>> Handle(CommandContext context)
    {
        var at = new Stamp(At, default).At;
        if (CheckIsPast(at, context.Node) is { } future)
            return future;
        if (IsContinuation && context.LastReplay.TryGetTarget(out var last) && last.At == at)
            return last;
        var (listing, _) = await PastListingBuilder.Build(context.Node, at, IncludesEndpoints);
        if (IncludesEndpoints)
            context.LastReplay.SetTarget(listing);
        return Network.Length == 0 ? listing : SelectNetwork(listing);
    }

    internal static Refusal? CheckIsPast(DateTimeOffset at, NodeContext node) =>
        node.Clock.GetUtcNow() is var now && at - now > MaxLead
            ? new(
                RefusalCodes.RequestInvalid,
                $"cannot replay to {TimeArgument.Format(at)}: the time on host {node.HostName} is "
                    + $"{TimeArgument.Format(new Stamp(now, default).At)}. Specify a past time."
            )
            : null;

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.ListPast,
            request => new ReplayCommand(FromWire.ToTimestamp(request.ListPast.AtMs))
            {
                IsContinuation = request.ListPast.After.Length > 0,
            },
            (listing, request, models) => ToProto(listing, request.ListPast.After, models)
        );

    private static Wire.Reply ToProto(PastListing listing, string after, IClusterModels models)
    {
        IEnumerable<StateItem> items =
        [
            .. listing.Networks.Select(StateItem.From),
            .. listing.Endpoints.Select(StateItem.FromDirectory),
            .. listing.Rules.Select(StateItem.From),
        ];
        var keyed = items.Select(item => item with { Key = $"{item.Kind:D}/{item.Key}" });
        var page = ClientQueryHandler.BuildPage(keyed, after, 0, models);
        foreach (var item in page.Items)
            item.Key = item.Key.Split('/', 2)[1];
        return new()
        {
            Past = new()
            {
                Items = { page.Items },
                Next = page.Next,
                Gaps = { listing.Gaps.Select(ClientMapper.ToProto) },
            },
        };
    }

    private Result<PastListing> SelectNetwork(PastListing listing)
    {
        var known = listing
            .Networks.Select(n => (n.Id, n.Name, n.DisplayName))
            .Concat(
                listing.Endpoints.Select(e => (Id: e.NetworkId, Name: e.Network, DisplayName: e.NetworkDisplayName))
            )
            .ToList();
        var found = known.FindAll(n => n.Name == Network || n.DisplayName == Network);
        if (found.Count == 0)
            found = known.FindAll(n => n.Id.StartsWith(Network, StringComparison.Ordinal));
        if (found.Count == 0 && listing.Complete)
        {
            return new Refusal(
                RefusalCodes.NetworkUnknown,
                $"network {Network} did not exist at {TimeArgument.Format(listing.At)}. List the networks of that time "
                    + "with 'ipvlanctl network ls --at'."
            );
        }

        var ids = found.Select(n => n.Id).ToHashSet();
        return listing with { Endpoints = [.. listing.Endpoints.Where(e => ids.Contains(e.NetworkId))] };
    }
}

/// <summary>Replays only the registry, for the definitions of the networks.</summary>
public sealed record ReplayDefinitionsCommand(DateTimeOffset At) : ReaderCommand<PastCluster>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => null;

    public override async Task<Result<PastCluster>> Handle(CommandContext context) =>
        ReplayCommand.CheckIsPast(At, context.Node) is { } future
            ? future
            : await PastListingBuilder.Build(context.Node, new Stamp(At, default).At, includesEndpoints: false);
}
