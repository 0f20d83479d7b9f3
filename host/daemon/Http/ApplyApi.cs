using System.Text.Json;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/apply, and /v1/definitions, which returns networks in the form that it accepts.</summary>
internal static class ApplyApi
{
    public const string Path = "/v1/apply";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(55);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        var models = node.Context.ReadModels;
        app.MapPost(Path, async (ApplyRequest request, CancellationToken aborted) =>
            {
                var command = ToCommand(request);
                return (await node.Ask(command, CommandTimeout, aborted)).Match(
                    plan => Results.Json(ToReply(command, plan), ContractJson.Default.ApplyReply),
                    refused => Problems.From(refused)
                );
            })
            .WithOperation(
                new Operation(
                    "Create, update and optionally remove networks to match a list of definitions",
                    typeof(ApplyReply),
                    StatusCodes.Status200OK
                )
                {
                    RequestType = typeof(ApplyRequest),
                }
            );
        app.MapGet("/v1/definitions", (HttpContext http) =>
                ReferenceResolver.CheckCatalogueAvailable("definitions", models) is { } unavailable
                    ? Problems.From(new Refused(unavailable))
                    : Paging.List(
                        http,
                        ClusterNetworks.GetAll(models).Values,
                        spec => spec.Name,
                        all => all.OrderBy(spec => spec.Name, StringComparer.Ordinal),
                        ToDefinition,
                        ContractJson.Default.CreateNetworkRequest
                    )
            )
            .WithOperation(
                "List the definitions of all networks, keyed by name",
                typeof(IReadOnlyList<CreateNetworkRequest>),
                OperationMetadata.PagingParameters
            );
        app.MapGet("/v1/definitions/{name}", (string name) =>
            {
                var (id, refusal) = ReferenceResolver.ResolveNetwork(name, models);
                if (refusal is not null)
                    return Problems.From(new Refused(refusal));
                return ClusterNetworks.GetAll(models).GetValueOrDefault(models.Catalogue.Current.GetKey(id)) is { } spec
                    ? Results.Json(ToDefinition(spec), ContractJson.Default.CreateNetworkRequest)
                    : Problems.From(RefusalCodes.NetworkUnknown, $"network {name} has been removed.");
            })
            .WithOperation("Get a network's definition by name, ID or unique ID prefix", typeof(CreateNetworkRequest));
    }

    private static ApplyNetworksCommand ToCommand(ApplyRequest request)
    {
        if (request.Networks?.All(n => n is not null) != true)
            throw new JsonException("field 'networks' is required and must not contain null.");
        var desired = new DesiredNetworks([.. request.Networks.Select(n => NetworkApi.ToCommand(n, null).Request)])
        {
            External = NetworkApi.ValidateList(request.External, "external"),
            Project = request.Project ?? DesiredNetworks.DefaultProject,
            Prune = request.Prune,
        };
        return new(desired, request.DryRun);
    }

    private static ApplyReply ToReply(ApplyNetworksCommand command, ApplyPlan plan) =>
        new(
            command.Desired.Project,
            command.IsDryRun,
            [
                .. plan.Steps.Select(step => new AppliedNetwork(
                    step.Spec.Name,
                    command.IsDryRun && step.Action == ApplyAction.Create ? null : step.Network.Value,
                    StateItems.FormatEnum(step.Action),
                    [.. step.Changes.Select(NetworkUpdateApi.MapChange)]
                )),
            ],
            plan.Kept,
            plan.Warnings
        );

    private static CreateNetworkRequest ToDefinition(NetworkSpec spec)
    {
        var r = spec.ToRequest();
        var reserved = r.AuxAddresses.ToDictionary(StringComparer.Ordinal);
        var labels = r.Labels.RemoveRange(r.Labels.Keys.Where(NetworkUsers.IsUsageLabel));
        return new(r.Name, r.Subnets, r.Gateways, r.Ranges, reserved, r.Internal, r.Ipv4, r.Options, labels)
        {
            Ipv6 = r.Ipv6,
        };
    }
}
