using IpvlanActors.Domain.Networks;
using static IpvlanActors.Daemon.Http.NetworkApi;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves PATCH /v1/networks/NAME.</summary>
internal static class NetworkUpdateApi
{
    public static void Map(IEndpointRouteBuilder app, Node node) =>
        app.MapPatch("/v1/networks/{name}", async (string name, UpdateNetworkRequest r, CancellationToken aborted) =>
                await node.Ask(ToCommand(name, r), CommandTimeout, aborted) switch
                {
                    { Refused: { } refused } => Problems.From(refused),
                    { Value: var reply } => Results.Json(
                        new NetworkUpdateResult(
                            reply.Network.Value,
                            reply.Name,
                            reply.Revision,
                            [.. reply.Changes.Select(MapChange)],
                            reply.Warnings
                        ),
                        ContractJson.Default.NetworkUpdateResult
                    ),
                }
            )
            .WithOperation(
                new Operation("Change a network on all hosts", typeof(NetworkUpdateResult), StatusCodes.Status200OK)
                {
                    RequestType = typeof(UpdateNetworkRequest),
                }
            );

    public static NetworkChangeDetail MapChange(SpecChange change) =>
        new(change.Subject, change.Before, change.After, SpecChange.GetName(change.Effect));

    private static UpdateNetworkCommand ToCommand(string name, UpdateNetworkRequest r) =>
        new(
            name,
            new()
            {
                Add = new()
                {
                    Name = name,
                    Subnets = ValidateList(r.AddSubnets, "addSubnets"),
                    Gateways = ValidateList(r.Gateways, "gateways"),
                    Ranges = ValidateList(r.IpRanges, "ipRanges"),
                    AuxAddresses = [.. ValidateMap(r.AuxAddresses, "auxAddresses")],
                    Options = ValidateMap(r.Options, "options").ToImmutableSortedDictionary(StringComparer.Ordinal),
                    Labels = ValidateMap(r.Labels, "labels").ToImmutableSortedDictionary(StringComparer.Ordinal),
                },
                RemoveSubnets = ValidateList(r.RemoveSubnets, "removeSubnets"),
                RemoveRanges = ValidateList(r.RemoveIpRanges, "removeIpRanges"),
                RemoveAuxAddresses = ValidateList(r.RemoveAuxAddresses, "removeAuxAddresses"),
                RemoveOptions = ValidateList(r.RemoveOptions, "removeOptions"),
                RemoveLabels = ValidateList(r.RemoveLabels, "removeLabels"),
            }
        )
        {
            IsDryRun = r.DryRun,
            ExpectedRevision = r.Revision,
        };
}
