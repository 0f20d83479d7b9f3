using System.Diagnostics;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Handles commands with an <see cref="IdempotencyKey"/>. A retry, for example after a lost response, returns the
/// original result without executing the command again.
/// </summary>
internal sealed class IdempotentCommands(
    NodeContext node,
    CreateNetworkHandler creation,
    JoinEndpointHandler joins,
    LinkDetails details
)
{
    private static readonly TimeSpan AttachTimeout = TimeSpan.FromSeconds(10);

    private ImmutableHashSet<string> _running = [];

    public Task<Result<NetworkReply>> Handle(CreateNetworkCommand command) =>
        Run<NetworkReply>(command.Key!, Serialize(command.Request), async key =>
        {
            if (FindNetwork(key) is not { } network)
            {
                var reply = await creation.Handle(command with { Id = NetworkId.From(key.NewId()) });
                if (reply.Refused is not { Reasons: [{ Code: RefusalCodes.NetworkExists }] })
                    return reply;
                // The network may have been created with the same key and not be visible on this host yet.
                await WaitUntil(() =>
                    ReferenceResolver.ResolveOwnName(command.Request.Name, node.ReadModels).Refusal is null
                );
                if (FindNetwork(key) is not { } created)
                    return reply;
                network = created;
            }

            if (!key.IsSameRequest(network.Value))
                return KeyReused(command.Key!, $"network {network.Short}");
            if (await WaitUntil(() => node.View.Current.Networks.ContainsKey(network)))
                return new NetworkReply(network, command.Request.Name);
            return new Refused(
                node.ReadModels.AttachFailures.Current.GetValueOrDefault(network)
                    ?? new(
                        RefusalCodes.NotReady,
                        $"network {network.Short} exists, but is not attached to this host yet. Retry shortly."
                    )
            );
        });

    public Task<Result<EndpointReply>> Handle(JoinEndpointCommand command, ActivityContext trace) =>
        Run<EndpointReply>(command.Key!, Serialize(command), async key =>
        {
            var first = node.View.Current.Endpoints.FindCeiling(EndpointId.From(key.FirstId));
            if (first is not { Value: var endpoint } || !key.MatchesId(endpoint.Endpoint.Value))
                return await joins.Handle(command, EndpointId.From(key.NewId()), trace);
            if (!key.IsSameRequest(endpoint.Endpoint.Value))
                return KeyReused(command.Key!, $"endpoint {endpoint.Endpoint.Short}");
            if (endpoint.IsJoined)
                return await details.AddTo(new(endpoint));
            // The earlier attempt was interrupted, so complete it.
            var retry = command with { Name = endpoint.Name, MustBeNew = false };
            return await joins.Handle(retry, endpoint.Endpoint, trace);
        });

    private async Task<Result<T>> Run<T>(string key, string request, Func<IdempotencyKey, Task<Result<T>>> handle)
        where T : notnull
    {
        if (IdempotencyKey.Validate(key) is { } problem)
            return problem;
        var hashed = IdempotencyKey.Create(key, request);
        if (!ImmutableInterlocked.Update(ref _running, (running, k) => running.Add(k), hashed.Key))
        {
            return new Refusal(
                RefusalCodes.NotReady,
                $"a request with idempotency key '{key}' is already in progress. Retry shortly."
            );
        }

        try
        {
            return await handle(hashed);
        }
        finally
        {
            ImmutableInterlocked.Update(ref _running, (running, k) => running.Remove(k), hashed.Key);
        }
    }

    private NetworkId? FindNetwork(IdempotencyKey key)
    {
        var first = NetworkId.From(key.FirstId);
        NetworkId?[] candidates =
        [
            node.View.Current.Networks.FindCeiling(first)?.Key,
            node.ReadModels.Catalogue.Current.Networks.FindCeiling(first)?.Key,
        ];
        return candidates.FirstOrDefault(id => id is { } network && key.MatchesId(network.Value));
    }

    private Task<bool> WaitUntil(Func<bool> condition) => node.ReadModels.WaitUntil(condition, AttachTimeout);

    private static Refused KeyReused(string key, string resource) =>
        new(
            new Refusal(
                RefusalCodes.KeyReused,
                $"idempotency key '{key}' was already used for {resource} by a different request. Use a new key for "
                    + "each new request."
            )
        );

    /// <summary>
    /// Builds the text that is hashed to recognize a retried command. Never change the format of either Serialize
    /// overload: existing endpoint and network IDs contain the hash. The text begins with what the command's ToString()
    /// originally returned.
    /// </summary>
    private static string Serialize(JoinEndpointCommand c) =>
        string.Join(
            '\n',
            [
                $"JoinEndpointCommand {{ Network = {c.Network}, Netns = {c.Netns}, Name = {c.Name}, Ip = {c.Ip}, "
                    + $"Ip6 = {c.Ip6}, Interface = {c.Interface}, Wish = , MustBeNew = {c.MustBeNew}, Routes = "
                    + $", Key =  }}",
                c.Expected is { } expected ? Serialize(expected.Definition) : "",
                .. c.Routes ?? [],
                .. (c.Addresses ?? []).Select(a => $"address {a}"),
                .. c.Spec.Fingerprint(),
                .. c.Publish.Select(p => $"publish {p}"),
                .. c.Names.Fingerprint(),
            ]
        );

    private static string Serialize(NetworkRequest r) =>
        string.Join(
            '\n',
            [
                r.Name,
                .. r.Subnets.Prepend("subnets"),
                .. r.Gateways.Prepend("gateways"),
                .. r.Ranges.Prepend("ranges"),
                .. r
                    .AuxAddresses.OrderBy(a => a.Key, StringComparer.Ordinal)
                    .Select(a => $"reserved {a.Key}={a.Value}"),
                $"internal {r.Internal}",
                $"ipv4 {r.Ipv4}",
                .. r.Options.Select(o => $"option {o.Key}={o.Value}"),
                .. r.Labels.Select(l => $"label {l.Key}={l.Value}"),
            ]
        );
}
