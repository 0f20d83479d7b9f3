using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>/v1/endpoints</summary>
internal static class EndpointApi
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(55);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapPost("/v1/endpoints", async (HttpContext http, JoinEndpointRequest r) =>
                await Join(node, r, Keys.Of(http), http.RequestAborted)
            )
            .Is(
                new Operation(
                    "Create an endpoint, allocate its addresses and join it to a namespace",
                    typeof(EndpointDetail),
                    StatusCodes.Status200OK
                )
                {
                    Request = typeof(JoinEndpointRequest),
                    Parameters = OperationMetadata.Keyed,
                }
            );
        app.MapPost("/v1/endpoints/{name}/check", async (string name, CheckRequest r, CancellationToken gone) =>
                await Ask(
                    node,
                    new CheckEndpointCommand(name, r.Network ?? "") { Wish = NetworkApi.ExpectedOf(r.Wish) },
                    gone
                )
            )
            .Is(
                new Operation(
                    "Check that an endpoint is joined and fully configured in the kernel (read-only)",
                    typeof(EndpointDetail),
                    StatusCodes.Status200OK
                )
                {
                    Request = typeof(CheckRequest),
                }
            );
        app.MapPost("/v1/endpoints/{name}/leave", async (string name, CancellationToken gone) =>
                await Ask(node, new LeaveEndpointCommand(name), gone)
            )
            .Is("Detach an endpoint from its namespace and keep its addresses", typeof(EndpointDetail));
        app.MapDelete("/v1/endpoints/{name}", async (string name, string? network, CancellationToken gone) =>
                await Ask(node, new RemoveEndpointCommand(name) { Network = network }, gone)
            )
            .Is(
                "Remove an endpoint, release its addresses and return its last state",
                typeof(EndpointDetail),
                new OperationParameter("network", "query", "Only match an endpoint in this network.")
            );
        app.MapGet("/v1/endpoints", (HttpContext http, string? network) => List(http, network, node.Context.ReadModels))
            .Is(
                "List the endpoints on this host, keyed by ID",
                typeof(IReadOnlyList<EndpointSummary>),
                [.. OperationMetadata.Paged, new("network", "query", "Filter by network.")]
            );
        app.MapGet("/v1/endpoints/{name}", (string name) =>
            {
                var (endpoint, refusal) = References.Endpoint(name, node.Context.ReadModels);
                return endpoint is null
                    ? Problems.From(new Refused(refusal!))
                    : Result(endpoint, node.Context.ReadModels);
            })
            .Is("Get an endpoint by name, ID or unique ID prefix", typeof(EndpointDetail));
    }

    private static async Task<IResult> Join(Node node, JoinEndpointRequest r, string? key, CancellationToken aborted)
    {
        var command = new JoinEndpointCommand(
            r.Network ?? "",
            r.Netns ?? "",
            r.Name,
            r.Ip,
            r.Ip6,
            string.IsNullOrEmpty(r.IfName) ? "eth0" : r.IfName
        )
        {
            Wish = NetworkApi.ExpectedOf(r.Wish),
            MustBeNew = r.MustBeNew,
            Addresses = r.Addresses is null ? null : NetworkApi.Texts(r.Addresses, "addresses"),
            Routes = r.Routes is null ? null : NetworkApi.Texts(r.Routes, "routes"),
            BringsDefault = r.DefaultRoute,
            Bandwidth = r.Bandwidth is { } b
                ? Bandwidth.Of(b.IngressRate, b.IngressBurst, b.EgressRate, b.EgressBurst)
                : null,
            Key = key,
        };
        var answer = await node.Ask(command, Patience, aborted);
        if (answer is EndpointReply joined && r.MustBeNew && aborted.IsCancellationRequested)
            await Undo(node, joined);
        return Answer(answer, node);
    }

    /// <summary>Removes an endpoint whose caller has disconnected and would never remove it.</summary>
    private static async Task Undo(Node node, EndpointReply joined)
    {
        var command = new RemoveEndpointCommand(joined.Endpoint.Endpoint.Value);
        while (await node.Ask(command, Patience) is Refused { Reasons: [{ Code: RefusalCodes.Busy }] })
            await Task.Delay(Pause);
    }

    private static async Task<IResult> Ask(Node node, INodeCommand command, CancellationToken gone) =>
        Answer(await node.Ask(command, Patience, gone), node);

    private static IResult Answer(object answer, Node node) =>
        answer switch
        {
            EndpointReply reply => Result(reply.Endpoint, node.Context.ReadModels, reply),
            var other => Problems.From((Refused)other),
        };

    private static IResult List(HttpContext http, string? network, ReadModels models)
    {
        var endpoints = Showing.Endpoints(models);
        if (!string.IsNullOrEmpty(network))
        {
            var (id, refusal) = References.Network(network, models);
            if (refusal is not null)
                return Problems.From(new Refused(refusal));
            endpoints = endpoints.Where(e => e.State.Network == id);
        }

        return Paging.List(
            http,
            endpoints,
            e => e.Key,
            all => all.OrderBy(e => e.State.Created).ThenBy(e => e.State.Name, StringComparer.Ordinal),
            ContractForm.Of,
            ContractJson.Default.EndpointSummary
        );
    }

    private static IResult Result(EndpointState e, ReadModels models, EndpointReply? reply = null)
    {
        var spec = models.View.Current.Networks.GetValueOrDefault(e.Network)?.Spec;
        var routes = Showing.RoutesOf(e, models);
        var link = Showing.LinkOf(e, models);
        // The command's reply is more recent than the last kernel scan.
        var shown = reply is null ? Showing.Endpoint(e, models) : new(e, Showing.NetworkName(e.Network, models));
        return Results.Json(
            new EndpointDetail(
                e.Endpoint.Value,
                e.Name,
                shown.NetworkName,
                e.Network.Value,
                [.. e.Addresses.Select(a => a.ToString())],
                e.Interface.Value,
                e.Sandbox?.Path ?? "",
                [.. routes.Select(r => r.ToString())],
                shown.Word,
                shown.Reason,
                e.Created
            )
            {
                Mac = reply?.Mac ?? link?.Mac ?? "",
                Mtu = reply?.Mtu ?? link?.Mtu ?? 0,
                Gateways = spec is null
                    ? []
                    :
                    [
                        .. e.Addresses.Select(a =>
                            ContainerRoutes.GatewayOf(a.Address.Family, spec, [a])?.ToString() ?? ""
                        ),
                    ],
                Hops = [.. routes.Select(GivenRoute.Of).Select(HopOf)],
                Bandwidth = BandwidthOf(e),
                Note = PublishedPorts.Note(e) ?? "",
            },
            ContractJson.Default.EndpointDetail
        );
    }

    private static EndpointBandwidth? BandwidthOf(EndpointState endpoint) =>
        endpoint.Bandwidth is { } limits
            ? new()
            {
                IngressRate = limits.Ingress?.Rate ?? 0,
                IngressBurst = limits.Ingress?.Burst ?? 0,
                EgressRate = limits.Egress?.Rate ?? 0,
                EgressBurst = limits.Egress?.Burst ?? 0,
            }
            : null;

    private static EndpointRoute HopOf(GivenRoute route) =>
        new(route.Destination.ToString(), route.Via?.ToString() ?? "")
        {
            Metric = route.Metric,
            Mtu = route.Mtu,
            AdvMss = route.AdvMss,
            Table = route.Table,
        };
}
