using IpvlanActors.Journal.Mapping;
using static IpvlanActors.Journal.Mapping.EndpointsMapping;
using static IpvlanActors.Journal.Mapping.EventsMapping;
using static IpvlanActors.Journal.Mapping.ValuesMapping;

namespace IpvlanActors.Journal.Events;

/// <summary>Declares the events of an endpoint's stream.</summary>
internal sealed class EndpointEvents : StreamEvents<EndpointEvents, EndpointEvent, EndpointState>
{
    protected override IEnumerable<EventDeclaration> Declare() =>
        [
            new Declaration<EndpointCreated, Schema.EndpointCreated>("EndpointCreated", ToProto)
            {
                Read = EndpointsMapping.ToDomain,
                Text = e =>
                    $"{e.Name} in network {e.Network.Short} with {string.Join(", ", e.Addresses)}"
                    + (e.Mac is null ? "" : $", MAC address {e.Mac}")
                    + (e.Ports.Length == 0 ? "" : $", port mapping -p {e.Ports} ignored")
                    + (e.Published is null ? "" : $", publishing {e.Published}"),
                Check = (e, s, stream) =>
                    s.Stage != EndpointStage.None ? ["the endpoint was already created"]
                    : PersistenceIds.Endpoint(e.Endpoint) == stream ? []
                    : [$"the event belongs to another endpoint, {e.Endpoint}"],
            },
            new Declaration<EndpointJoined, Schema.EndpointJoined>("EndpointJoined", ToProto)
            {
                Read = EndpointsMapping.ToDomain,
                Text = e => e.IsRenaming ? $"names reported: {e.Names}" : DescribeJoin(e),
                Check = (e, s, stream) => e.IsRenaming ? RequireJoined(e, s, stream) : RequireLeft(e, s, stream),
            },
            new Declaration<EndpointHandedOver, Schema.EndpointHandedOver>("EndpointHandedOver", ToProto)
            {
                Read = EndpointsMapping.ToDomain,
                Text = DescribeHandover,
                Check = (e, s, stream) => s.IsHandedOver ? [] : RequireLeft(e, s, stream),
            },
            new Declaration<EndpointJoinFailed, Schema.EndpointJoinFailed>("EndpointJoinFailed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Reason),
                Text = e => e.Reason,
                Check = RequireJoined,
            },
            new Declaration<EndpointAutoconfigured, Schema.EndpointAutoconfigured>("EndpointAutoconfigured", ToProto)
            {
                Read = p =>
                    new(
                        p.Stamp.ToDomain(),
                        p.Primary.Count + p.Secondary.Count == 0
                            ? null
                            : new([.. p.Primary.Select(a => a.ToDomain())], [.. p.Secondary.Select(a => a.ToDomain())])
                    ),
                Text = e => $"SLAAC addresses: {e.Addresses?.ToString() ?? "none"}",
                Check = RequireJoined,
            },
            new Declaration<EndpointReaddressed, Schema.EndpointReaddressed>("EndpointReaddressed", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address?.ToDomain(), Require(p.Lease, "lease").ToDomain()),
                Text = e => $"leased address: {e.Address?.ToString() ?? "none"}",
                Check = AlwaysValid,
            },
            new Declaration<ServiceAddressTaken, Schema.ServiceAddressTaken>("ServiceAddressTaken", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Claim, p.Reason),
                Text = e => $"service address {e.Address} with claim {e.Claim}: {e.Reason}",
                Check = RequireJoined,
            },
            new Declaration<ServiceAddressReleased, Schema.ServiceAddressReleased>("ServiceAddressReleased", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), p.Address.ToIp(), p.Reason),
                Text = e => $"service address {e.Address}: {e.Reason}",
                Check = RequireJoined,
            },
            new Declaration<EndpointLeft, Schema.EndpointLeft>("EndpointLeft", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain(), ToEnum<LeaveReason>((int)p.Reason)),
                Text = e =>
                    e.Reason switch
                    {
                        LeaveReason.SandboxGone => "its network namespace no longer exists",
                        LeaveReason.Forgotten => "it no longer exists in the container runtime",
                        LeaveReason.Fenced => "its address was reclaimed from this host",
                        _ => "on request",
                    },
                Check = RequireJoined,
            },
            new Declaration<EndpointRemoved, Schema.EndpointRemoved>("EndpointRemoved", ToProto)
            {
                Read = p => new(p.Stamp.ToDomain()),
                Text = _ => "name and addresses released for reuse",
                Check = RequireLeft,
            },
        ];

    protected override string? CheckExists(EndpointEvent @event, EndpointState state) =>
        @event is EndpointCreated ? null
        : state.Stage == EndpointStage.None ? "the endpoint was not created yet"
        : state.Stage == EndpointStage.Removed ? "the endpoint was already removed"
        : null;

    private static string DescribeJoin(EndpointJoined e) =>
        $"interface {e.Interface}{(e.Parent is { } parent ? $" on {parent}" : "")} in "
        + $"{e.Sandbox.Path} (inode {e.Sandbox.Inode}, kernel boot "
        + $"{e.Sandbox.BootId})"
        + string.Concat(e.Spec.Describe().Select(option => $", {option}"))
        + (
            e is { Spec.BringsDefault: null, OtherDefaults: not Families.None }
                ? ", keeping the existing default route"
                : ""
        )
        + (e.Names.IsEmpty ? "" : $", {e.Names}");

    private static string DescribeHandover(EndpointHandedOver e) =>
        e switch
        {
            { Names.IsEmpty: false } => $"names reported: {e.Names}",
            { Published.All.IsEmpty: true } => "ports closed",
            { Published: { } ports } => $"publishing {ports}",
            _ => $"link {e.Link} handed to the container runtime for "
                + $"{e.Sandbox.Path}{(e.HasDefault ? ", with the default route" : "")} (kernel boot "
                + $"{e.Sandbox.BootId}){(e.Mac is null ? "" : $", MAC address {e.Mac}")}",
        };

    private static IEnumerable<string> RequireJoined(EndpointEvent e, EndpointState state, string stream) =>
        state.Stage == EndpointStage.Joined ? [] : ["the endpoint was not joined"];

    private static IEnumerable<string> RequireLeft(EndpointEvent e, EndpointState state, string stream) =>
        state.Stage == EndpointStage.Joined ? ["the endpoint was still joined"] : [];
}
