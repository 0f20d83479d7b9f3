using System.Runtime.CompilerServices;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Policy;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Commands;

/// <summary>
/// Creates an endpoint, allocates its addresses and joins it. Replies once the container has its link. Idempotent for
/// the same name and namespace.
/// </summary>
/// <param name="Netns">A path, a name under /run/netns, or <c>pid:N</c>, resolved on the receiving node.</param>
/// <param name="Name">The endpoint name, or null for the first 12 digits of the new ID.</param>
public sealed record JoinEndpointCommand(
    string Network,
    string Netns,
    string? Name,
    string? Ip,
    string? Ip6,
    string Interface
) : AttachCommand<EndpointReply>(CommandQueue.Endpoints)
{
    /// <summary>
    /// The expected network configuration, and whether to create a missing network. If null, the network must exist and
    /// any configuration is accepted.
    /// </summary>
    public ExpectedNetwork? Expected { get; init; }

    /// <summary>Whether the command fails if an endpoint with this name already exists.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>
    /// All requested addresses, replacing <see cref="Ip"/> and <see cref="Ip6"/>. Each entry is an address, a subnet to
    /// allocate from, or 0.0.0.0/0 or ::/0 for any address of that family.
    /// </summary>
    public ImmutableArray<string>? Addresses { get; init; }

    /// <summary>
    /// Routes in iproute2 syntax (<c>10.0.0.0/8 via 10.1.0.1</c>) that replace the network's routes, or null to keep
    /// them.
    /// </summary>
    public ImmutableArray<string>? Routes { get; init; }

    /// <summary>The ports to publish, as <c>[ADDRESS:]HOST_PORT:PORT[/tcp|/udp]</c>.</summary>
    public ImmutableArray<string> Publish { get; init; } = [];

    /// <summary>The endpoint's options. The parsed <see cref="Routes"/> are added to them.</summary>
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    /// <summary>The aliases and other names of the container.</summary>
    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>The idempotency key, valid while the endpoint exists. See <see cref="CreateNetworkCommand"/>.</summary>
    public string? Key { get; init; }

    public override string? GetRequiredNetwork() => Expected is null ? Network : null;

    /// <summary>A join with a definition can create or update the network.</summary>
    protected override CallerRole GetRequiredRole() =>
        Expected is not null ? CallerRole.Client
        : !Publish.IsEmpty || Routes is { IsEmpty: false } || Spec.BringsDefault == true || Spec.Mac is not null
            ? CallerRole.Attach
        : Role;

    /// <summary>A missing network is created under the literal name, even if that also refers to another one.</summary>
    protected override Result<string>? GetTargetNetwork(IClusterModels models) =>
        Expected is { CreateIfMissing: true } ? Network : ResolveNetwork(Network, models);

    public override Refusal? CheckLimits() =>
        InputLimits.CheckLength(
            ("network", Network),
            ("netns", Netns),
            ("name", Name),
            ("ip", Ip),
            ("ip6", Ip6),
            ("ifname", Interface),
            ("mac", Spec.Mac),
            ("idempotency key", Key)
        )
        ?? InputLimits.CheckAddresses(Addresses ?? [])
        ?? PortRules.CheckLimits(Publish)
        ?? InputLimits.CheckRoutes(Routes ?? [])
        ?? Expected?.CheckLimits();

    public override Task<Result<EndpointReply>> Handle(CommandContext context) =>
        Key is null
            ? context.Joins.Handle(this, EndpointId.From(Guid.NewGuid()), context)
            : context.Joins.HandleOnce(this, context);

    [ModuleInitializer]
    internal static void ServeClients() =>
        ClientCommands.Add(
            Wire.Request.AskOneofCase.JoinEndpoint,
            request => FromProto(request.JoinEndpoint),
            (reply, _, models) => ClientReplies.ToProto(reply, models)
        );

    private static JoinEndpointCommand FromProto(Wire.JoinEndpoint e) =>
        new(
            e.Network,
            e.Netns,
            ClientCommands.NullIfEmpty(e.Name),
            ClientCommands.NullIfEmpty(e.Ip),
            ClientCommands.NullIfEmpty(e.Ip6),
            e.Interface.Length > 0 ? e.Interface : "eth0"
        )
        {
            Addresses = [.. e.Addresses],
            Publish = [.. e.Publish],
            Names = new() { Aliases = [.. e.Aliases], Labels = [.. e.Labels] },
            Spec = new()
            {
                Mac = ClientCommands.NullIfEmpty(e.MacAddress),
                BringsDefault = e.HasDefaultRoute ? e.DefaultRoute : null,
                Bandwidth = Bandwidth.Create(e.IngressRate, e.IngressBurst, e.EgressRate, e.EgressBurst),
            },
            Key = ClientCommands.NullIfEmpty(e.Key),
        };
}

/// <summary>The current state of an endpoint, or its last state if it was removed.</summary>
public sealed record EndpointReply(EndpointState Endpoint)
{
    /// <summary>The link's MAC address, or empty if not known yet.</summary>
    public string Mac { get; init; } = "";

    /// <summary>The link's MTU, or 0 if not known yet.</summary>
    public int Mtu { get; init; }
}

/// <summary>
/// Joins a container to a network: finds or creates the network, finds the container's network namespace, and has the
/// network create the endpoint, its addresses and its link.
/// </summary>
internal sealed class JoinEndpointHandler(CommandContext context)
{
    /// <summary>Joins the container unless an earlier request with the same key did.</summary>
    public Task<Result<EndpointReply>> HandleOnce(JoinEndpointCommand command, CommandContext call) =>
        context.Keys.Run<EndpointReply>(command.Key!, IdempotencyKey.Serialize(command), async key =>
        {
            var first = context.Models.View.Current.Endpoints.FindCeiling(EndpointId.From(key.FirstId));
            if (first is not { Value: var endpoint } || !key.MatchesId(endpoint.Endpoint.Value))
                return await Handle(command, EndpointId.From(key.NewId()), call);
            if (!key.IsSameRequest(endpoint.Endpoint.Value))
                return IdempotencyKey.RefuseReuse(command.Key!, $"endpoint {endpoint.Endpoint.Short}");
            if (endpoint.IsJoined)
                return await context.AddLinkDetails(new(endpoint));
            // The earlier attempt was interrupted, so complete it.
            var retry = command with { Name = endpoint.Name, MustBeNew = false };
            return await Handle(retry, endpoint.Endpoint, call);
        });

    /// <param name="id">The ID for a new endpoint. An existing endpoint with the same name keeps its ID.</param>
    /// <param name="call">The command's own context, which has its trace and cancellation.</param>
    public async Task<Result<EndpointReply>> Handle(JoinEndpointCommand command, EndpointId id, CommandContext call)
    {
        if (context.Models.Hold is { } hold) // Before a network can be created in the wrong cluster.
            return hold;
        if (Principal.Current.Role == CallerRole.Connect)
            command = command with { Spec = command.Spec with { BringsDefault = false } };
        ImmutableArray<Prefix> linkPrefixes = [];
        using var turn = CniDefinition.IsDescribedBy(command.Expected) ? context.Cni.BeginTurn() : null;
        if (turn is not null)
        {
            var translated = await context.Cni.Translate(command, turn);
            if (translated.Refused is { } unsuitable)
                return unsuitable;
            (command, linkPrefixes) = translated.Value;
        }

        var identified = await PodIdentity.AddUid(command.Names, command.Network, context.Models.Policy);
        if (identified.Refused is { } unidentified)
            return unidentified;
        command = command with { Names = identified.Value };

        if (
            command.Expected is { } expectedNetwork
            && await context.ExpectedNetworks.Ensure(command.Network, expectedNetwork) is { } refused
        )
        {
            return refused;
        }
        var (network, notFound) = ReferenceResolver.ResolveNetwork(command.Network, context.Models);
        if (notFound is not null)
            return notFound;
        var request = EndpointRequestReader.Read(command, network, id);
        if (request.Refused is { } invalid)
            return invalid;
        var (join, spec) = (request.Value, context.Models.GetSpec(network));
        if (BandwidthReader.Check(join.Spec.Bandwidth, spec) is { } unsupported)
            return unsupported;
        if (PortRules.CheckNetwork(join.Spec.Published, spec, join.Names.Runtime) is { } unpublishable)
            return unpublishable;
        if (ComposeHosts.Check(spec, context.Node.HostName, join.Names.Container) is { } misplaced)
            return misplaced;
        var (sandbox, refusal) = await SandboxLookup.Find(command.Netns, context.Kernel);
        if (sandbox is null)
            return refusal!;

        var result = await Send(join with { Sandbox = sandbox, LinkPrefixes = linkPrefixes, Trace = call.Trace }, call);
        if (result.Refused is { } failed)
            return failed;
        if (context.Models.GetSpec(network) is { HasDns: true })
            await context.Models.Dns.WaitFor(result.Value);
        return await context.AddLinkDetails(new(result.Value));
    }

    private Task<Result<EndpointState>> Send(Join join, CommandContext call)
    {
        var claim = new JoinClaim(join.Network, join.Name, join.Sandbox)
        {
            Ports = join.Spec.Published,
            // Any caller can name a runtime, so only an administrator counts as one.
            IgnoresSockets = join.Names.Runtime.Length > 0 && Principal.Current.Require(CallerRole.Admin) is null,
        };
        var identity = ContainerIdentity.Of(join.Endpoint, join.Name, join.Names, join.Interface);
        var mac = new MacRequest(join.Network, join.Endpoint, join.Spec.Mac, identity) { MustBeNew = join.MustBeNew };
        return context.Admission.Run(claim, mac, admitted =>
            context.AddedAddresses.Join(
                join with
                {
                    Spec = join.Spec with { Mac = admitted.Mac },
                },
                call.AskNetwork,
                () => IdempotencyKey.Of(join.Endpoint.Value).NewId()
            )
        );
    }
}
