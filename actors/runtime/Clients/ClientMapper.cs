using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime.Watching;
using Riok.Mapperly.Abstractions;
using Wire = IpvlanActors.Client.Wire;

namespace IpvlanActors.Runtime.Clients;

/// <summary>
/// Converts rows and results to messages of the client protocol. Mapperly generates the partial methods by matching
/// names, so a new field needs no change here. A null value leaves its field unset.
/// </summary>
[Mapper(
    RequiredMappingStrategy = RequiredMappingStrategy.Target,
    AllowNullPropertyAssignment = false,
    AutoUserMappings = false
)]
internal static partial class ClientMapper
{
    [MapProperty("Host", "Name")]
    [MapProperty("HostId", "Id")]
    public static partial Wire.Node ToProto(NodeState node);

    [MapProperty("Host", "Name")]
    [MapProperty("HostId", "Id")]
    [MapProperty("Address", "Address", Use = nameof(ToHostPort))]
    [MapProperty("CopyOf", "CopyOf", Use = nameof(ToHostPort))]
    public static partial Wire.Host ToProto(MemberDetail host);

    /// <summary>Reduces an Akka address to host:port, the form that clients connect to.</summary>
    public static string ToHostPort(string address) => address[(address.IndexOf('@', StringComparison.Ordinal) + 1)..];

    [MapPropertyFromSource("DisplayName", Use = nameof(GetDisplayName))]
    public static partial Wire.Network ToProto(NetworkSummary network);

    private static string GetDisplayName(NetworkSummary n) => n.DisplayName == n.Name ? "" : n.DisplayName;

    public static partial Wire.NetworkHost ToProto(NetworkHostDetail host);

    public static partial Wire.PendingHost ToProto(PendingHost host);

    public static partial Wire.NetworkChange ToProto(SpecChange change);

    [UserMapping]
    private static string GetName(ChangeEffect effect) => SpecChange.GetName(effect);

    [MapProperty("Block", "Prefix")]
    public static partial Wire.Block ToProto(BlockDetail block);

    public static partial Wire.Route ToProto(RouteDetail route);

    /// <summary>Converts an endpoint's row, and adds the details that only the client receives in lists.</summary>
    public static Wire.Endpoint ToProto(EndpointSummary row, EndpointState endpoint, IClusterModels models)
    {
        var lease = EndpointListBuilder.GetLease(endpoint, models);
        var proto = ToProto(row, endpoint.Created, StateItems.GetRoutes(endpoint, models), lease);
        proto.Interface = endpoint.Interface.Value ?? "";
        if (models.View.Current.Host.Id is { } host)
            (proto.Host, proto.HostId) = (KnownMembers.GetName(host, models), host.ToString());
        return proto;
    }

    [MapProperty("Sandbox", "Netns")]
    [MapperIgnoreTarget("Interface")]
    internal static partial Wire.Endpoint ToProto(
        EndpointSummary row,
        DateTimeOffset createdMs,
        IEnumerable<Route> routes,
        EndpointLease? lease
    );

    public static partial Wire.DirectoryEndpoint ToDirectoryEndpoint(EndpointSummary row);

    [UserMapping(Default = true)]
    private static Wire.ContainerNames? ToProtoUnlessEmpty(ContainerNames names) =>
        ToProto(names) is var proto && proto.CalculateSize() > 0 ? proto : null;

    [UserMapping(Default = false)]
    private static partial Wire.ContainerNames ToProto(ContainerNames names);

    [MapProperty("Renews", "RenewsMs")]
    [MapProperty("Expires", "ExpiresMs")]
    private static partial Wire.Lease ToProto(EndpointLease lease);

    [MapProperty("At", "AtMs")]
    [MapProperty("Network", "NetworkId")]
    [MapProperty("Endpoint", "EndpointId")]
    [MapProperty("Caller", "AskedBy")]
    public static partial Wire.Event ToProto(JournalChange change);

    [UserMapping]
    private static Wire.EventSubject ToSubject(EndpointState endpoint) =>
        new()
        {
            Name = endpoint.Name,
            Addresses = { endpoint.AllAddresses.Select(a => a.ToString()) },
            State = StateItems.FormatEnum(endpoint.Stage),
            Names = ToProtoUnlessEmpty(RowMapper.ToRow(endpoint.Names)),
        };

    public static Wire.PolicyRule ToProto(RuleDetail rule) =>
        new()
        {
            From = rule.From,
            To = rule.To,
            Ports = { rule.Port.Length > 0 ? new[] { rule.Port } : [] },
            As = rule.As,
        };

    public static partial Wire.DirectoryHost ToProto(DirectoryHost host);

    public static partial Wire.WhoisReport ToProto(WhoisReport report);

    public static partial Wire.WhoisGap ToProto(WhoisReportGap gap);

    [MapProperty("From", "FromMs")]
    [MapProperty("Until", "UntilMs")]
    private static partial Wire.WhoisEntry ToProto(WhoisReportEntry entry);

    [MapProperty("Last", "LastMs")]
    public static partial Wire.Denial ToProto(DenialDetail denial);

    public static partial Wire.Flow ToProto(FlowDetail flow);

    public static partial Wire.EndpointTraffic ToProto(EndpointTraffic traffic);

    [MapProperty("Source", "From")]
    [MapProperty("Target", "To")]
    public static partial Wire.TraceResult ToProto(TraceReport report);

    [MapProperty("StatusName", "Status")]
    private static partial Wire.TraceStep ToProto(TraceStep step);

    [UserMapping]
    private static long ToMilliseconds(DateTimeOffset time) => time.ToUnixTimeMilliseconds();
}
