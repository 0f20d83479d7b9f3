using System.Collections.Immutable;
using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>/v1/networks</summary>
internal static class NetworkApi
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(55);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapPost("/v1/networks", async (HttpContext http, CreateNetworkRequest request) =>
                await node.Ask(Command(request, Keys.Of(http)), Patience, http.RequestAborted) switch
                {
                    NetworkReply reply => Results.Json(
                        new NetworkCreatedReply(reply.Network.Value, reply.Name),
                        ContractJson.Default.NetworkCreatedReply,
                        statusCode: StatusCodes.Status201Created
                    ),
                    var other => Problems.From((Refused)other),
                }
            )
            .Is(
                new Operation("Create a network", typeof(NetworkCreatedReply), StatusCodes.Status201Created)
                {
                    Request = typeof(CreateNetworkRequest),
                    Parameters = OperationMetadata.Keyed,
                }
            );
        app.MapDelete("/v1/networks/{name}", async (string name, CancellationToken gone) =>
                await node.Ask(new RemoveNetworkCommand(name), Patience, gone) is Refused refused
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .Is("Remove a network that has no endpoints on any host", null);
        app.MapPost("/v1/networks/{name}/check", async (string name, CheckRequest r, CancellationToken gone) =>
                await node.Ask(
                    new CheckNetworkCommand(name, ExpectedOf(r.Wish)) { Addresses = Texts(r.Addresses, "addresses") },
                    Patience,
                    gone
                )
                    is Refused refused
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .Is(
                new Operation(
                    "Check whether an endpoint can join the network now (read-only)",
                    null,
                    StatusCodes.Status204NoContent
                )
                {
                    Request = typeof(CheckRequest),
                }
            );
        app.MapGet("/v1/networks", (HttpContext http) =>
                Paging.List(
                    http,
                    Showing.Networks(node.Context.ReadModels),
                    n => n.Key,
                    all => all.OrderBy(n => n.Name, StringComparer.Ordinal),
                    ContractForm.Of,
                    ContractJson.Default.NetworkSummary
                )
            )
            .Is(
                "List the cluster's networks as seen by this host, keyed by ID",
                typeof(IReadOnlyList<NetworkSummary>),
                OperationMetadata.Paged
            );
        app.MapGet("/v1/networks/{name}", (string name) =>
            {
                var (id, refusal) = References.Network(name, node.Context.ReadModels);
                return refusal is null
                    ? Results.Json(Detail(id, node.Context.ReadModels), ContractJson.Default.NetworkDetail)
                    : Problems.From(new Refused(refusal));
            })
            .Is("Get a network by name, ID or unique ID prefix", typeof(NetworkDetail));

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
            .Is(
                "List recently removed networks, keyed by ID",
                typeof(IReadOnlyList<RemovedNetworkSummary>),
                OperationMetadata.Paged
            );

        app.MapPost("/v1/removed-networks/{name}/recover", async (string name, CancellationToken gone) =>
                await node.Ask(new RecoverNetworkCommand(name), Patience, gone) is Refused refused
                    ? Problems.From(refused)
                    : Results.NoContent()
            )
            .Is("Restore a removed network, including the addresses that its containers still use", null);
    }

    public static ExpectedNetwork? ExpectedOf(WantedNetwork? wanted) =>
        wanted is { Like: { } like } ? new(Command(like, null).Request, wanted.Make) : null;

    private static CreateNetworkCommand Command(CreateNetworkRequest request, string? key) =>
        new(
            new NetworkRequest
            {
                Name = request.Name ?? "",
                Subnets = Texts(request.Subnets, "subnets"),
                Gateways = Texts(request.Gateways, "gateways"),
                Ranges = Texts(request.IpRanges, "ipRanges"),
                AuxAddresses = [.. Pairs(request.AuxAddresses, "auxAddresses")],
                Internal = request.Internal,
                Ipv4 = request.Ipv4,
                Ipv6 = request.Ipv6,
                Options = Pairs(request.Options, "options").ToImmutableSortedDictionary(StringComparer.Ordinal),
                Labels = Pairs(request.Labels, "labels").ToImmutableSortedDictionary(StringComparer.Ordinal),
            }
        )
        {
            Key = key,
        };

    /// <summary>Rejects null elements, which JSON allows but the contract does not.</summary>
    public static ImmutableArray<string> Texts(IReadOnlyList<string?>? texts, string where) =>
        texts?.Any(t => t is null) == true
            ? throw new JsonException($"field '{where}' must not contain null.")
            : [.. texts?.OfType<string>() ?? []];

    private static IReadOnlyDictionary<string, string> Pairs(
        IReadOnlyDictionary<string, string>? pairs,
        string where
    ) =>
        pairs?.FirstOrDefault(p => p.Value is null) is { Key: { } key }
            ? throw new JsonException($"the value of '{key}' in field '{where}' must not be null.")
            : pairs ?? ImmutableDictionary<string, string>.Empty;

    private static NetworkDetail Detail(NetworkId id, ReadModels models)
    {
        var here = models.View.Current.Networks.GetValueOrDefault(id);
        var entry = models.Catalogue.Current.Networks.GetValueOrDefault(id);
        var spec = here?.Spec ?? entry!.Spec;
        var (state, reason) = Showing.StateOf(id, models);
        var (parent, kind, made) = Showing.Parent(id, spec, models);
        return new(
            id.Value,
            spec.Name,
            here?.Created ?? entry!.Created,
            Showing.Word(spec.Mode),
            Showing.Word(spec.Flag),
            spec.Internal,
            spec.Settings.Mtu,
            new(parent, kind, made),
            [.. spec.Subnets.Select(Subnet)],
            [.. Showing.Blocks(id, spec.Name, models).Select(ContractForm.Of)],
            [
                .. Showing
                    .Endpoints(models)
                    .Where(e => e.State.Network == id)
                    .Select(ContractForm.Of)
                    .OrderBy(e => e.Name, StringComparer.Ordinal),
            ],
            state,
            reason,
            spec.Options,
            spec.Labels
        );
    }

    private static SubnetDetail Subnet(SubnetSpec s) =>
        new(
            s.Prefix.ToString(),
            s.Gateway?.ToString(),
            s.Range?.ToString(),
            s.Reserved.ToDictionary(r => r.Key, r => r.Value.ToString()),
            s.IsDefault
        );
}
