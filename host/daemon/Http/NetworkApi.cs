using System.Text.Json;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/networks and /v1/removed-networks.</summary>
internal static class NetworkApi
{
    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapPost("/v1/networks", (HttpContext http, CreateNetworkRequest request) =>
                node.Send(ToCommand(request, http.GetIdempotencyKey()), http.RequestAborted)
                    .ToJson(ToCreated, StatusCodes.Status201Created)
            )
            .WithOperation(
                new("Create a network", typeof(NetworkCreatedReply), OperationMetadata.IdempotencyKey)
                {
                    Status = StatusCodes.Status201Created,
                    Role = CreateNetworkCommand.Role,
                }
            );
        app.MapPatch("/v1/networks/{name}", (string name, UpdateNetworkRequest r, CancellationToken aborted) =>
                node.Send(ToUpdate(name, r), aborted).ToJson(ToUpdated)
            )
            .WithCommand<UpdateNetworkCommand>("Change a network on all hosts", typeof(NetworkUpdateResult));
        app.MapDelete("/v1/networks/{name}", (string name, CancellationToken aborted) =>
                node.Send(new RemoveNetworkCommand(name), aborted).ToNoContent()
            )
            .WithCommand<RemoveNetworkCommand>("Remove a network that has no endpoints on any host", null);
        app.MapPost("/v1/networks/{name}/check", (string name, CheckRequest r, CancellationToken aborted) =>
                node.Send(ToCheck(name, r), aborted).ToNoContent()
            )
            .WithCommand<CheckNetworkCommand>("Check whether an endpoint can join the network now (read-only)", null);
        app.MapPut("/v1/networks/{name}/users/{user}", (string name, string user, CancellationToken aborted) =>
                node.Send(new AddNetworkUserCommand(name, user), aborted).ToNoContent()
            )
            .WithCommand<AddNetworkUserCommand>("Keep Docker from removing a network that another runtime uses", null);
        app.MapGet("/v1/networks", (HttpContext http) =>
                Paging.List(
                    http,
                    NetworkListBuilder.Build(node.Context.ReadModels),
                    n => n.Id,
                    all => all.OrderBy(n => n.Name, StringComparer.Ordinal),
                    n => n,
                    ContractJson.Default.NetworkSummary
                )
            )
            .WithList<NetworkSummary>("List the cluster's networks as seen by this host, keyed by ID");
        app.MapGet("/v1/networks/{name}", (string name, bool? allHosts, CancellationToken aborted) =>
                Inspect(node, name, allHosts == true, aborted)
            )
            .WithOperation(
                "Get a network by name, ID or unique ID prefix",
                typeof(NetworkDetail),
                new OperationParameter("allHosts", "query", "Also ask every host for its state.", "boolean")
            );

        app.MapGet("/v1/removed-networks", (HttpContext http) =>
                Paging.List(
                    http,
                    node.Context.ReadModels.Catalogue.Current.Tombstones.Recoverable,
                    n => n.Network.Value,
                    all => all.OrderByDescending(n => n.At),
                    n => new RemovedNetworkSummary(n.Network.Value, n.Name, n.At) { DisplayName = n.GetDisplayName() },
                    ContractJson.Default.RemovedNetworkSummary
                )
            )
            .WithList<RemovedNetworkSummary>("List recently removed networks, keyed by ID");

        app.MapPost("/v1/removed-networks/{name}/recover", (string name, CancellationToken aborted) =>
                node.Send(new RecoverNetworkCommand(name), aborted).ToNoContent()
            )
            .WithCommand<RecoverNetworkCommand>(
                "Restore a removed network, including the addresses that its containers still use",
                null
            );
    }

    public static ExpectedNetwork? ToExpectedNetwork(WantedNetwork? wanted) =>
        wanted is { Like: { } template } ? new(ToCommand(template, null).Request, wanted.Make) : null;

    public static CreateNetworkCommand ToCommand(CreateNetworkRequest request, string? key) =>
        new(
            new NetworkRequest
            {
                Name = request.Name ?? "",
                Subnets = ValidateList(request.Subnets, "subnets"),
                Gateways = ValidateList(request.Gateways, "gateways"),
                Ranges = ValidateList(request.IpRanges, "ipRanges"),
                AuxAddresses = [.. ValidateMap(request.AuxAddresses, "auxAddresses")],
                Internal = request.Internal,
                Ipv4 = request.Ipv4,
                Ipv6 = request.Ipv6,
                Options = ValidateMap(request.Options, "options").ToImmutableSortedDictionary(StringComparer.Ordinal),
                Labels = ValidateMap(request.Labels, "labels").ToImmutableSortedDictionary(StringComparer.Ordinal),
            }
        )
        {
            Key = key,
            SharedAs = request.SharedAs,
        };

    /// <summary>Rejects null elements, which JSON allows but the contract does not.</summary>
    public static ImmutableArray<string> ValidateList(IReadOnlyList<string?>? values, string fieldName) =>
        values?.Any(t => t is null) == true
            ? throw new JsonException($"field '{fieldName}' must not contain null.")
            : [.. values?.OfType<string>() ?? []];

    public static IReadOnlyDictionary<string, string> ValidateMap(
        IReadOnlyDictionary<string, string>? pairs,
        string fieldName
    ) =>
        pairs?.FirstOrDefault(p => p.Value is null) is { Key: { } key }
            ? throw new JsonException($"the value of '{key}' in field '{fieldName}' must not be null.")
            : pairs ?? ImmutableDictionary<string, string>.Empty;

    public static NetworkChangeDetail MapChange(SpecChange change) =>
        new(change.Subject, change.Before, change.After, SpecChange.GetName(change.Effect));

    private static UpdateNetworkCommand ToUpdate(string name, UpdateNetworkRequest r) =>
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

    private static CheckNetworkCommand ToCheck(string name, CheckRequest r) =>
        new(name, ToExpectedNetwork(r.Wish))
        {
            Addresses = ValidateList(r.Addresses, "addresses"),
            ExpectsContainers = Principal.Current.Name == CniConventions.Caller,
        };

    private static NetworkCreatedReply ToCreated(NetworkReply reply) =>
        new(reply.Network.Value, reply.Name) { Warnings = reply.Warnings.IsEmpty ? null : reply.Warnings };

    private static NetworkUpdateResult ToUpdated(NetworkUpdatedReply reply) =>
        new(reply.Network.Value, reply.Name, reply.Revision, [.. reply.Changes.Select(MapChange)], reply.Warnings)
        {
            PendingHosts = reply.PendingHosts,
        };

    private static async Task<IResult> Inspect(Node node, string name, bool allHosts, CancellationToken aborted)
    {
        var (id, refusal) = ReferenceResolver.ResolveNetwork(name, node.Context.ReadModels);
        if (refusal is not null)
            return Problems.From(new Refused(refusal));
        var detail = GetDetail(id, node.Context.ReadModels);
        if (!allHosts)
            return Results.Json(detail, ContractJson.Default.NetworkDetail);
        return await node.Send(new ListNetworkHostsCommand(id.Value), aborted)
            .ToJson(reply => detail with { Hosts = reply.Hosts, Warnings = reply.Warnings });
    }

    private static NetworkDetail GetDetail(NetworkId id, ReadModels models)
    {
        var local = models.View.Current.Networks.GetValueOrDefault(id);
        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        var spec = entry is null || local?.Spec?.Revision >= entry.Spec.Revision ? local!.Spec! : entry.Spec;
        var (state, reason) = StateItems.GetNetworkState(id, models);
        var (parent, kind, isCreated) = StateItems.GetParent(id, spec, models);
        var endpoints = models
            .View.Current.Endpoints.Values.Where(e => e.Network == id)
            .Select(new EndpointListBuilder(models).GetSummary);
        return new(
            id.Value,
            spec.Name,
            local?.Created ?? entry!.Created,
            StateItems.FormatEnum(spec.Mode),
            StateItems.FormatEnum(spec.Flag),
            spec.Internal,
            spec.Settings.Mtu,
            new(parent, kind, isCreated),
            [.. spec.Subnets.Select(MapSubnet)],
            [.. StateItems.ListBlocks(id, spec.Name, models)],
            [.. endpoints.OrderBy(e => e.Name, StringComparer.Ordinal)],
            state,
            reason,
            spec.Options,
            spec.Labels
        )
        {
            Revision = spec.Revision,
        };
    }

    private static SubnetDetail MapSubnet(SubnetSpec s) =>
        new(
            s.Prefix.ToString(),
            s.Gateway?.ToString(),
            s.Range?.ToString(),
            s.AuxAddresses.ToDictionary(r => r.Key, r => r.Value.ToString()),
            s.IsDefault
        );
}
