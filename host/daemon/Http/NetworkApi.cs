using System.Text.Json;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/networks and /v1/removed-networks.</summary>
internal static class NetworkApi
{
    internal static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(55);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapPost("/v1/networks", async (HttpContext http, CreateNetworkRequest request) =>
                await node.Ask(
                    ToCommand(request, IdempotencyKeyHeader.Read(http)),
                    CommandTimeout,
                    http.RequestAborted
                ) switch
                {
                    { Refused: { } refused } => Problems.From(refused),
                    { Value: var reply } => Results.Json(
                        new NetworkCreatedReply(reply.Network.Value, reply.Name)
                        {
                            Warnings = reply.Warnings.IsEmpty ? null : reply.Warnings,
                        },
                        ContractJson.Default.NetworkCreatedReply,
                        statusCode: StatusCodes.Status201Created
                    ),
                }
            )
            .WithOperation(
                new Operation("Create a network", typeof(NetworkCreatedReply), StatusCodes.Status201Created)
                {
                    RequestType = typeof(CreateNetworkRequest),
                    Parameters = OperationMetadata.IdempotencyParameters,
                }
            );
        NetworkUpdateApi.Map(app, node);
        app.MapDelete("/v1/networks/{name}", async (string name, CancellationToken aborted) =>
                await node.Ask(new RemoveNetworkCommand(name), CommandTimeout, aborted) is { Refused: { } refused }
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .WithOperation("Remove a network that has no endpoints on any host", null);
        app.MapPost("/v1/networks/{name}/check", async (string name, CheckRequest r, CancellationToken aborted) =>
                await node.Ask(
                    new CheckNetworkCommand(name, ToExpectedNetwork(r.Wish))
                    {
                        Addresses = ValidateList(r.Addresses, "addresses"),
                    },
                    CommandTimeout,
                    aborted
                )
                    is { Refused: { } refused }
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .WithOperation(
                new Operation(
                    "Check whether an endpoint can join the network now (read-only)",
                    null,
                    StatusCodes.Status204NoContent
                )
                {
                    RequestType = typeof(CheckRequest),
                }
            );
        app.MapGet("/v1/networks", (HttpContext http) =>
                Paging.List(
                    http,
                    StateItems.ListNetworks(node.Context.ReadModels),
                    n => n.Id,
                    all => all.OrderBy(n => n.Name, StringComparer.Ordinal),
                    n => n,
                    ContractJson.Default.NetworkSummary
                )
            )
            .WithOperation(
                "List the cluster's networks as seen by this host, keyed by ID",
                typeof(IReadOnlyList<NetworkSummary>),
                OperationMetadata.PagingParameters
            );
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
                    n => new RemovedNetworkSummary(n.Network.Value, n.Name, n.At),
                    ContractJson.Default.RemovedNetworkSummary
                )
            )
            .WithOperation(
                "List recently removed networks, keyed by ID",
                typeof(IReadOnlyList<RemovedNetworkSummary>),
                OperationMetadata.PagingParameters
            );

        app.MapPost("/v1/removed-networks/{name}/recover", async (string name, CancellationToken aborted) =>
                await node.Ask(new RecoverNetworkCommand(name), CommandTimeout, aborted) is { Refused: { } refused }
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .WithOperation("Restore a removed network, including the addresses that its containers still use", null);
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

    private static async Task<IResult> Inspect(Node node, string name, bool allHosts, CancellationToken aborted)
    {
        var (id, refusal) = ReferenceResolver.ResolveNetwork(name, node.Context.ReadModels);
        if (refusal is not null)
            return Problems.From(new Refused(refusal));
        var detail = GetDetail(id, node.Context.ReadModels);
        if (!allHosts)
            return Results.Json(detail, ContractJson.Default.NetworkDetail);
        return (await node.Ask(new ListNetworkHostsCommand(id.Value), CommandTimeout, aborted)).Match(
            reply =>
                Results.Json(
                    detail with
                    {
                        Hosts = reply.Hosts,
                        Warnings = reply.Warnings,
                    },
                    ContractJson.Default.NetworkDetail
                ),
            refused => Problems.From(refused)
        );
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
            s.Reserved.ToDictionary(r => r.Key, r => r.Value.ToString()),
            s.IsDefault
        );
}
