using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Serves /v1/endpoints, which manages container network interfaces.</summary>
internal static class EndpointApi
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        app.MapPost("/v1/endpoints", (HttpContext http, JoinEndpointRequest r) =>
                Join(node, r, http.GetIdempotencyKey(), http.RequestAborted).ToJson(ToDetail)
            )
            .WithCommand<JoinEndpointCommand>(
                "Create an endpoint, allocate its addresses and join it to a namespace",
                typeof(EndpointDetail),
                OperationMetadata.IdempotencyKey
            );
        app.MapPost("/v1/endpoints/{name}/check", (string name, CheckRequest r, CancellationToken aborted) =>
                node.Send(ToCheck(name, r), aborted).ToJson(ToDetail)
            )
            .WithCommand<CheckEndpointCommand>(
                "Check that an endpoint is joined and fully configured in the kernel (read-only)",
                typeof(EndpointDetail)
            );
        app.MapPost("/v1/endpoints/{name}/leave", (string name, CancellationToken aborted) =>
                node.Send(new LeaveEndpointCommand(name), aborted).ToJson(ToDetail)
            )
            .WithCommand<LeaveEndpointCommand>(
                "Detach an endpoint from its namespace and keep its addresses",
                typeof(EndpointDetail)
            );
        app.MapPost("/v1/endpoints/{name}/repair", (string name, CancellationToken aborted) =>
                node.Send(new RepairEndpointCommand(name), aborted).ToJson(ToDetail)
            )
            .WithCommand<RepairEndpointCommand>(
                "Undo changes to an endpoint's interface, or re-create it",
                typeof(EndpointDetail)
            );
        app.MapDelete("/v1/endpoints/{name}", (string name, string? network, CancellationToken aborted) =>
                node.Send(new RemoveEndpointCommand(name) { Network = network }, aborted).ToJson(ToDetail)
            )
            .WithCommand<RemoveEndpointCommand>(
                "Remove an endpoint, release its addresses and return its last state",
                typeof(EndpointDetail),
                new OperationParameter("network", "query", "Only match an endpoint in this network.")
            );
        app.MapGet("/v1/endpoints", (HttpContext http, string? network) => List(http, network, node.Context.ReadModels))
            .WithList<EndpointSummary>(
                "List the endpoints on this host, keyed by ID",
                new OperationParameter("network", "query", "Filter by network.")
            );
        app.MapGet("/v1/endpoints/{name}", (string name) =>
            {
                var (endpoint, refusal) = ReferenceResolver.ResolveEndpoint(name, node.Context.ReadModels);
                return endpoint is null
                    ? Problems.From(new Refused(refusal!))
                    : Results.Json(GetDetail(endpoint, node.Context.ReadModels), ContractJson.Default.EndpointDetail);
            })
            .WithOperation("Get an endpoint by name, container name, ID or unique ID prefix", typeof(EndpointDetail));

        EndpointDetail ToDetail(EndpointReply reply) => GetDetail(reply.Endpoint, node.Context.ReadModels, reply);
    }

    private static CheckEndpointCommand ToCheck(string name, CheckRequest r) =>
        new(name, r.Network ?? "") { Expected = NetworkApi.ToExpectedNetwork(r.Wish) };

    private static async Task<Result<EndpointReply>> Join(
        Node node,
        JoinEndpointRequest r,
        string? key,
        CancellationToken aborted
    )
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
            Expected = NetworkApi.ToExpectedNetwork(r.Wish),
            MustBeNew = r.MustBeNew,
            Addresses = r.Addresses is null ? null : NetworkApi.ValidateList(r.Addresses, "addresses"),
            Routes = r.Routes is null ? null : NetworkApi.ValidateList(r.Routes, "routes"),
            Publish = r.Publish is null ? [] : NetworkApi.ValidateList(r.Publish, "publish"),
            Spec = new()
            {
                BringsDefault = r.DefaultRoute,
                Mac = string.IsNullOrEmpty(r.MacAddress) ? null : r.MacAddress,
                Bandwidth = r.Bandwidth is { } b
                    ? Bandwidth.Create(b.IngressRate, b.IngressBurst, b.EgressRate, b.EgressBurst)
                    : null,
            },
            Names = NamesMapper.Read(r.Names),
            Key = key,
        };
        var reply = await node.Send(command, aborted);
        if (reply.Refused is null && r.MustBeNew && aborted.IsCancellationRequested)
            await RollBackJoin(node, reply.Value);
        return reply;
    }

    /// <summary>Removes an endpoint whose caller has disconnected and would never remove it.</summary>
    private static async Task RollBackJoin(Node node, EndpointReply joined)
    {
        var command = new RemoveEndpointCommand(joined.Endpoint.Endpoint.Value);
        while (await node.Send(command) is { Refusal.Code: RefusalCodes.Busy })
            await Task.Delay(RetryInterval);
    }

    private static IResult List(HttpContext http, string? network, ReadModels models)
    {
        var (id, refusal) = ReferenceResolver.ResolveFilter(network, models);
        if (refusal is not null)
            return Problems.From(new Refused(refusal));
        return Paging.List(
            http,
            models.View.Current.Endpoints.Values.Where(e => id is null || e.Network == id),
            e => e.Endpoint.Value,
            all => all.OrderBy(e => e.Created).ThenBy(e => e.Name, StringComparer.Ordinal),
            new EndpointListBuilder(models).GetSummary,
            ContractJson.Default.EndpointSummary
        );
    }

    private static EndpointDetail GetDetail(EndpointState e, ReadModels models, EndpointReply? reply = null)
    {
        var spec = models.View.Current.Networks.GetValueOrDefault(e.Network)?.Spec;
        var routes = StateItems.GetRoutes(e, models);
        var discards = e.IsJoined ? DiscardRoutes.Select(e.Spec.Routes) : [];
        // A runtime stores the reply to a command and checks it later, so it must not list addresses that expire.
        var addresses = reply is null ? e.AllAddresses : e.Addresses;
        var gateways = spec is null
            ? []
            : addresses
                .Select(a =>
                    (a.Address.IsV4 ? e.Lease?.Gateway : null)
                    ?? ContainerRoutes.GetGateway(a.Address.Family, spec, [a])
                )
                .ToList();
        var link = StateItems.GetLink(e, models);
        var view = reply is null
            ? new EndpointListBuilder(models).GetSummary(e)
            : EndpointListBuilder.GetJournaledSummary(e, models);
        return new(
            e.Endpoint.Value,
            e.Name,
            view.Network,
            e.Network.Value,
            [.. addresses.Select(a => a.ToString())],
            e.Interface.Value,
            e.Sandbox?.Path ?? "",
            [.. routes.Concat(discards).Select(r => r.ToString())],
            view.State,
            view.Reason,
            e.Created
        )
        {
            Mac = (spec is null ? e.Spec.Mac : e.GetMac(spec)) ?? reply?.Mac ?? link?.Mac ?? "",
            Mtu = reply?.Mtu ?? link?.Mtu ?? 0,
            Gateways = gateways.Exists(g => g is not null) ? [.. gateways.Select(g => g?.ToString() ?? "")] : [],
            Hops = [.. routes.Select(GivenRoute.FromRoute).Select(MapRoute)],
            Bandwidth = MapBandwidth(e),
            Lease = EndpointListBuilder.GetLease(e, models),
            Ports = e.Spec.Published?.All.Select(p => p.ToString()).ToList(),
            ServiceAddresses = view.ServiceAddresses,
            Differences = view.Differences,
            Note = PublishedPorts.GetNotice(e) ?? "",
            DisplayName = view.DisplayName,
            NetworkDisplayName = view.NetworkDisplayName,
            Names = view.Names,
        };
    }

    private static EndpointBandwidth? MapBandwidth(EndpointState endpoint) =>
        endpoint.Spec.Bandwidth is { } limits
            ? new()
            {
                IngressRate = limits.Ingress?.Rate ?? 0,
                IngressBurst = limits.Ingress?.Burst ?? 0,
                EgressRate = limits.Egress?.Rate ?? 0,
                EgressBurst = limits.Egress?.Burst ?? 0,
            }
            : null;

    private static EndpointRoute MapRoute(GivenRoute route) =>
        new(route.Destination.ToString(), route.Via?.ToString() ?? "")
        {
            Metric = route.Metric,
            Mtu = route.Mtu,
            AdvMss = route.AdvMss,
            Table = route.Table,
        };
}
