using System.Text.Json;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.History;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/apply, and /v1/definitions, which returns networks in the form that it accepts.</summary>
internal static class ApplyApi
{
    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        var models = node.Context.ReadModels;
        app.MapPost("/v1/apply", (ApplyRequest request, CancellationToken aborted) =>
                node.Send(ToCommand(request), aborted).ToJson(plan => ToReply(request, plan, models))
            )
            .WithCommand<ApplyNetworksCommand>(
                "Create, update and optionally remove networks to match a list of definitions",
                typeof(ApplyReply)
            );
        app.MapGet("/v1/definitions", (HttpContext http) =>
                ReferenceResolver.CheckCatalogueAvailable("definitions", models) is { } unavailable
                    ? Problems.From(new Refused(unavailable))
                    : Paging.List(
                        http,
                        ClusterNetworks.GetAll(models).Select(n => WithDockerName(n.Key, n.Value, models)).ToList(),
                        spec => spec.Name,
                        all => all.OrderBy(spec => spec.Name, StringComparer.Ordinal),
                        ToDefinition,
                        ContractJson.Default.CreateNetworkRequest
                    )
            )
            .WithList<CreateNetworkRequest>("List the definitions of all networks, keyed by name");
        app.MapGet("/v1/definitions/{name}", (string name) =>
            {
                var (id, refusal) = ReferenceResolver.ResolveNetwork(name, models);
                if (refusal is not null)
                    return Problems.From(new Refused(refusal));
                return ClusterNetworks.GetAll(models).GetValueOrDefault(models.Catalogue.Current.GetKey(id)) is { } spec
                    ? Results.Json(
                        ToDefinition(WithDockerName(id, spec, models)),
                        ContractJson.Default.CreateNetworkRequest
                    )
                    : Problems.From(RefusalCodes.NetworkUnknown, $"network {name} has been removed.");
            })
            .WithOperation("Get a network's definition by name, ID or unique ID prefix", typeof(CreateNetworkRequest));
        app.MapGet("/v1/history/definitions", (string? at) => ExportPast(node, at))
            .WithCommand<ReplayDefinitionsCommand>(
                "List the definitions of all networks, and the rules, at a past time",
                typeof(PastDefinitions),
                TimeParameter.Describe("at", "The time to replay the registry's journal to. Required.")
            );
    }

    private static async Task<IResult> ExportPast(Node node, string? at)
    {
        var (time, error) = TimeParameter.Parse("at", at ?? "", node);
        return time is { } value
            ? await node.Send(new ReplayDefinitionsCommand(value)).ToJson(ToDefinitions)
            : Problems.From(RefusalCodes.RequestInvalid, error!);

        PastDefinitions ToDefinitions(PastCluster past)
        {
            var models = node.Context.ReadModels;
            var present = models
                .Catalogue.Current.Networks.Select(n => WithDockerName(n.Key, n.Value.Spec, models).Name)
                .ToHashSet();
            var all = past
                .Specs.Select(n => (Id: n.Key, Original: n.Value, Named: WithDockerName(n.Key, n.Value, models)))
                .OrderBy(n => n.Named.Name, StringComparer.Ordinal)
                .ToList();

            // Docker would not use a network that apply creates in place of one of its own.
            return new(
                past.Listing.At,
                [
                    .. all.Where(n => present.Contains(n.Named.Name) || !DockerOrigin.IsGenerated(n.Original.Name))
                        .Select(n => ToDefinition(n.Named)),
                ],
                past.Listing.Rules,
                past.Listing.Gaps,
                all.ExceptBy(present, n => n.Named.Name).ToDictionary(n => n.Named.Name, n => n.Id.Value)
            );
        }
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

    private static ApplyReply ToReply(ApplyRequest request, ApplyPlan plan, IClusterModels models) =>
        new(
            request.Project ?? DesiredNetworks.DefaultProject,
            request.DryRun,
            [
                .. plan.Steps.Select(step => new AppliedNetwork(
                    NetworkNames.GetUniqueName(step.Network, step.Spec.Name, models),
                    request.DryRun && step.Action == ApplyAction.Create ? null : step.Network.Value,
                    StateItems.FormatEnum(step.Action),
                    [.. step.Changes.Select(NetworkApi.MapChange)]
                )),
            ],
            plan.Kept,
            plan.Warnings
        )
        {
            PendingHosts = plan.PendingHosts,
        };

    private static NetworkSpec WithDockerName(NetworkId id, NetworkSpec spec, ReadModels models) =>
        spec with
        {
            Name = models.GetSpec(id) is null
                ? NetworkNames.GetDisplayName(id, spec.Name, models)
                : NetworkNames.GetUniqueName(id, spec.Name, models),
        };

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
