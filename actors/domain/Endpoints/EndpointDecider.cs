using System.Diagnostics;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Domain.Slaac;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>The lifecycle state of an endpoint.</summary>
/// <param name="Sandbox">The current or most recent namespace.</param>
/// <param name="Reason">The reason the last join failed or the link was removed involuntarily. Otherwise empty.</param>
public sealed record EndpointState(
    EndpointId Endpoint,
    NetworkId Network,
    string Name,
    ImmutableArray<InterfaceAddress> Addresses,
    EndpointStage Stage,
    Sandbox? Sandbox,
    LinkName Interface,
    string Reason,
    DateTimeOffset Created
)
{
    public EndpointSpec Spec { get; init; } = EndpointSpec.Default;

    public EndpointNames Names { get; init; } = EndpointNames.None;

    /// <summary>
    /// The IP families in which other endpoints already provided the container's default route when this one connected.
    /// </summary>
    public Families OtherDefaults { get; init; }

    /// <summary>The time of the most recent join.</summary>
    public DateTimeOffset Joined { get; init; }

    /// <summary>The parent link inside the namespace, or null to use the network's parent on the host.</summary>
    public LinkName? Parent { get; init; }

    /// <inheritdoc cref="EndpointCreated.Lease"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LeaseOptions? Lease { get; init; }

    /// <summary>Returns the link's MTU, or null to inherit the parent's. Settings override the lease.</summary>
    public int? GetMtu(NetworkSpec network) => Spec.Mtu ?? network.Settings.Mtu ?? Lease?.Mtu;

    /// <summary>Returns the MAC address of the endpoint's link, or null if it shares its parent's.</summary>
    public string? GetMac(NetworkSpec network) =>
        network.HasNat && !Addresses.IsEmpty ? Nat.PrivateLink.GetMac(Spec, Addresses) : Spec.Mac;

    public bool Exists => Stage is not (EndpointStage.None or EndpointStage.Removed);

    public bool IsJoined => Stage == EndpointStage.Joined;

    /// <summary>Whether a container runtime moves, renames and configures the link.</summary>
    public bool IsHandedOver { get; init; }

    /// <summary>
    /// Whether a container runtime created the endpoint and will remove it. Only runtimes create an endpoint without
    /// connecting it in the same step.
    /// </summary>
    public bool IsOfRuntime => IsHandedOver || Stage == EndpointStage.Created;

    /// <inheritdoc cref="EndpointCreated.Ports"/>
    public string Ports { get; init; } = "";

    /// <summary>Whether this endpoint provides the default route. Applies only to runtime-managed links.</summary>
    public bool HasDefault { get; init; }

    /// <summary>The addresses that the link has configured itself, or null if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SlaacAddresses? Slaac { get; init; }

    /// <summary>The service addresses that the endpoint holds, or null if it has had none since it joined.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableList<HeldAddress>? Held { get; init; }

    /// <summary>The allocated addresses, followed by those from <see cref="Slaac"/>.</summary>
    [JsonIgnore]
    public IEnumerable<InterfaceAddress> AllAddresses => Addresses.Concat(Slaac?.All ?? []);

    /// <summary>Returns <see cref="Held"/>, unless the container belongs to another boot.</summary>
    public ImmutableList<HeldAddress> GetHeldAddresses(string bootId) => Sandbox?.BootId == bootId ? Held ?? [] : [];

    /// <summary>Returns whether the endpoint has an IPv4 address exactly if its lease is valid.</summary>
    public bool Reflects(Lease lease) => Addresses.Any(a => a.Address.IsV4) == (lease.Loss is null);

    /// <summary>Returns the state that the endpoint will have once it reflects its lease, if it has one.</summary>
    public EndpointState With(Lease? lease) =>
        lease is null || Reflects(lease) ? this : With(lease.ValidAddress, lease.Options);

    internal EndpointState With(InterfaceAddress? leased, LeaseOptions options)
    {
        var others = Addresses.RemoveAll(a => a.Address.IsV4);
        return this with { Addresses = leased is { } address ? others.Insert(0, address) : others, Lease = options };
    }
}

public enum EndpointStage : byte
{
    None,
    Created,
    Joined,
    Left,
    Failed,
    Removed,
}

public sealed class EndpointDecider : IDecider<EndpointCommand, EndpointEvent, EndpointState>
{
    private EndpointDecider() { }

    public static EndpointState Initial { get; } =
        new(default, default, "", [], EndpointStage.None, null, default, "", default);

    public static Decision<EndpointEvent> Decide(EndpointCommand command, EndpointState state) =>
        (command, state.Stage) switch
        {
            (JoinEndpoint c, not EndpointStage.Removed) when FindRouteWithoutSource(c) is { } route => Refuse(
                RefusalCodes.RouteInvalid,
                $"invalid route {route}: endpoint {c.Name} has no {route.Destination.Family.Name()} source address. "
                    + "Omit the route, or use a network with a subnet of that family."
            ),
            (JoinEndpoint c, EndpointStage.None) => Accept(
                new EndpointCreated(c.Stamp, c.Endpoint, c.Network, c.Name, c.Addresses) { Lease = c.Lease },
                CreateJoinedEvent(c)
            ),
            (JoinEndpoint c, EndpointStage.Joined)
                when state.Sandbox == c.Sandbox && state.Interface == c.Interface && state.Spec == c.Spec => state.Names
            == c.Names
                ? Accept()
                : Refuse(
                    RefusalCodes.EndpointExists,
                    $"endpoint {state.Name} (id {state.Endpoint.Short}) is already joined with different names "
                        + $"(current: {state.Names}; requested: {c.Names}). Run 'ipvlanctl endpoint leave' first, "
                        + "then join with all options."
                ),
            (JoinEndpoint c, EndpointStage.Joined) when state.Sandbox == c.Sandbox && state.Interface == c.Interface =>
                Refuse(
                    RefusalCodes.EndpointExists,
                    $"endpoint {state.Name} (id {state.Endpoint.Short}) is already joined with different "
                        + $"options (current: {state.Spec}; requested: {c.Spec}). Run 'ipvlanctl endpoint leave' "
                        + "first, then join with all options."
                ),
            (JoinEndpoint, EndpointStage.Joined) => Refuse(
                RefusalCodes.EndpointExists,
                $"endpoint {state.Name} (id {state.Endpoint.Short}) is already joined to {state.Sandbox!.Path} as "
                    + $"{state.Interface}. Remove the endpoint first, or use a different name."
            ),
            (JoinEndpoint, EndpointStage.Removed) => Refuse(
                RefusalCodes.EndpointUnknown,
                "the endpoint has been removed."
            ),
            (JoinEndpoint c, _) => Accept(CreateJoinedEvent(c)),

            (CreateEndpoint c, EndpointStage.None) => Accept(
                new EndpointCreated(c.Stamp, c.Endpoint, c.Network, c.Name, c.Addresses)
                {
                    BringsDefault = c.Spec.BringsDefault,
                    Ports = c.Ports,
                    Published = c.Spec.Published,
                    Lease = c.Lease,
                    Mac = c.Spec.Mac,
                }
            ),
            (CreateEndpoint, EndpointStage.Removed)
            or (HandOverEndpoint, EndpointStage.None or EndpointStage.Removed) => Refuse(
                RefusalCodes.EndpointUnknown,
                "endpoint not found. It was removed or never created."
            ),
            (CreateEndpoint, _) => Accept(),
            (HandOverEndpoint, EndpointStage.Joined) when !state.IsHandedOver => Refuse(
                RefusalCodes.EndpointExists,
                $"endpoint {state.Name} (id {state.Endpoint.Short}) is already joined to {state.Sandbox!.Path} as "
                    + $"{state.Interface}. Remove the endpoint first."
            ),
            (HandOverEndpoint { Published: { } ports } c, EndpointStage.Joined)
                when (state.Spec.Published ?? PortList.None) != ports => Accept(
                new EndpointHandedOver(c.Stamp, state.Sandbox!, state.Interface, state.HasDefault) { Published = ports }
            ),
            (HandOverEndpoint { Published: not null }, _) => Accept(),
            (HandOverEndpoint c, EndpointStage.Joined) when state.Sandbox == c.Sandbox => Accept(),
            (HandOverEndpoint c, _) => Accept(
                new EndpointHandedOver(c.Stamp, c.Sandbox, c.Link, c.HasDefault) { Mac = c.Mac }
            ),
            (NameEndpoint { Names.IsEmpty: false } c, EndpointStage.Joined)
                when state.IsHandedOver && state.Names != c.Names => Accept(
                new EndpointHandedOver(c.Stamp, state.Sandbox!, state.Interface, state.HasDefault) { Names = c.Names }
            ),
            (NameEndpoint { Names.IsEmpty: false } c, EndpointStage.Joined) when state.Names != c.Names => Accept(
                new EndpointJoined(c.Stamp, state.Sandbox!, state.Interface)
                {
                    Parent = state.Parent,
                    Spec = state.Spec,
                    OtherDefaults = state.OtherDefaults,
                    Names = c.Names,
                    IsRenaming = true,
                }
            ),
            (AutoconfigureEndpoint c, EndpointStage.Joined)
                when state.Sandbox == c.Sandbox && state.Slaac != c.Addresses => Accept(
                new EndpointAutoconfigured(c.Stamp, c.Addresses)
            ),

            (ReaddressEndpoint c, _) => state.Exists && !state.Reflects(c.Lease)
                ? Accept(new EndpointReaddressed(c.Stamp, c.Lease.ValidAddress, c.Lease.Options))
                : Accept(),

            (ClaimServiceAddress c, EndpointStage.Joined)
                when c.Claim != (state.Held?.Find(h => h.Address == c.Address).Claim ?? 0) => Accept(
                c.Claim > 0
                    ? new ServiceAddressTaken(c.Stamp, c.Address, c.Claim, c.Reason)
                    : new ServiceAddressReleased(c.Stamp, c.Address, c.Reason)
            ),
            (ClaimServiceAddress, _) => Accept(),
            (FailJoin c, EndpointStage.Joined) => Accept(new EndpointJoinFailed(c.Stamp, c.Reason)),
            (LeaveEndpoint c, EndpointStage.Joined) => Accept(new EndpointLeft(c.Stamp, c.Reason)),
            (RemoveEndpoint c, EndpointStage.Joined) => Accept(
                new EndpointLeft(c.Stamp, c.Reason),
                new EndpointRemoved(c.Stamp)
            ),
            (RemoveEndpoint c, EndpointStage.Created or EndpointStage.Left or EndpointStage.Failed) => Accept(
                new EndpointRemoved(c.Stamp)
            ),
            (NameEndpoint or AutoconfigureEndpoint or FailJoin or LeaveEndpoint or RemoveEndpoint, _) => Accept(),

            _ => throw new UnreachableException($"Unhandled command {command.GetType().Name}."),
        };

    public static EndpointState Evolve(EndpointState state, EndpointEvent @event) =>
        @event switch
        {
            EndpointCreated e => state with
            {
                Endpoint = e.Endpoint,
                Network = e.Network,
                Name = e.Name,
                Addresses = e.Addresses,
                Stage = EndpointStage.Created,
                Created = e.Stamp.At,
                Spec = new()
                {
                    BringsDefault = e.BringsDefault,
                    Published = e.Published,
                    Mac = e.Mac,
                },
                Ports = e.Ports,
                Lease = e.Lease,
            },
            EndpointJoined { IsRenaming: true } e => state with { Names = e.Names },
            EndpointJoined e => state with
            {
                Stage = EndpointStage.Joined,
                Sandbox = e.Sandbox,
                Interface = e.Interface,
                Spec = e.Spec,
                Names = e.Names,
                Parent = e.Parent,
                OtherDefaults = e.OtherDefaults,
                Joined = e.Stamp.At,
                Reason = "",
                IsHandedOver = false,
                HasDefault = false,
            },
            EndpointHandedOver e => state with
            {
                Stage = EndpointStage.Joined,
                Sandbox = e.Sandbox,
                Interface = e.Link,
                Parent = null,
                Spec = state.Spec with
                {
                    Bandwidth = null,
                    Mac = e.Mac ?? state.Spec.Mac,
                    Published = e.Published == PortList.None ? null : e.Published ?? state.Spec.Published,
                },
                // Only Docker has links handed over.
                Names = e.Names.IsEmpty ? state.Names with { Runtime = EndpointNames.Docker } : e.Names,
                Reason = "",
                IsHandedOver = true,
                HasDefault = e.HasDefault,
                Slaac = state.Sandbox == e.Sandbox ? state.Slaac : null,
                Held = state.Sandbox == e.Sandbox ? state.Held : null,
            },
            EndpointAutoconfigured e => state with { Slaac = e.Addresses },
            EndpointReaddressed e => state.With(e.Address, e.Lease),
            ServiceAddressTaken e => state with { Held = Without(e.Address, state).Add(new(e.Address, e.Claim)) },
            ServiceAddressReleased e => state with { Held = Without(e.Address, state) },
            EndpointJoinFailed e => state with
            {
                Stage = EndpointStage.Failed,
                Reason = e.Reason,
                Slaac = null,
                Held = null,
            },
            EndpointLeft e => state with
            {
                Stage = EndpointStage.Left,
                Slaac = null,
                Held = null,
                Reason =
                    e.Reason != LeaveReason.Fenced ? ""
                    : state.Lease is not null
                        ? "its DHCP lease or another address was lost. Remove the endpoint and join again"
                    : "fenced: this host no longer owns the address. Remove the endpoint and join again",
            },
            EndpointRemoved => state with { Stage = EndpointStage.Removed },
            _ => state,
        };

    private static ImmutableList<HeldAddress> Without(Ip address, EndpointState state) =>
        (state.Held ?? []).RemoveAll(h => h.Address == address);

    private static EndpointJoined CreateJoinedEvent(JoinEndpoint c) =>
        new(c.Stamp, c.Sandbox, c.Interface)
        {
            Spec = c.Spec,
            Names = c.Names,
            Parent = c.Parent,
            OtherDefaults = c.OtherDefaults,
        };

    private static GivenRoute? FindRouteWithoutSource(JoinEndpoint c)
    {
        foreach (var route in c.Spec.Routes?.All ?? [])
        {
            var family = route.Destination.Family;
            var isLeased = family == IpFamily.V4 && c.Lease is not null;
            if (route.Kind == RouteKind.Unicast && !isLeased && !c.Addresses.Any(a => a.Address.Family == family))
                return route;
        }

        return null;
    }

    private static Decision<EndpointEvent> Accept(params ReadOnlySpan<EndpointEvent> events) => Outcome.Accept(events);

    private static Decision<EndpointEvent> Refuse(string code, string text) =>
        Outcome.Refuse<EndpointEvent>(code, text);
}
