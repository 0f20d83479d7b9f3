namespace IpvlanActors.Client.Messages;

/// <summary>Protocol constants shared by clients and hosts, in addition to the protobuf schema.</summary>
internal static class ClientProtocol
{
    public const string ActorName = "client";

    /// <summary>The path of the API actor on every host that serves clients.</summary>
    public const string Path = "/user/" + ActorName;

    /// <summary>The start of the names of the API actor's children that ask a client for its release.</summary>
    public const string ProbePrefix = "probe-";

    /// <summary>The name of the hosts' actor system.</summary>
    public const string System = "ipvland";

    /// <summary>The prefix of the cluster role that only hosts have. The host ID follows it.</summary>
    public const string HostRole = "host-";

    /// <summary>The cluster role of an application that joins the cluster only to use the API.</summary>
    public const string ServiceRole = "service";

    /// <summary>
    /// The protocol level of this version. Increment it when adding a request field that older nodes must not ignore.
    /// They reject requests that need a higher level instead of applying them partially.
    /// </summary>
    public const int NodeLevel = 11;

    /// <summary>The protocol level that added multiple IPv4 or IPv6 addresses per endpoint.</summary>
    public const uint AddressesLevel = 2;

    /// <summary>The protocol level that added the per-endpoint default route option.</summary>
    public const uint DefaultRouteLevel = 3;

    /// <summary>The protocol level that added bandwidth limits.</summary>
    public const uint BandwidthLevel = 4;

    /// <summary>The protocol level that added time ranges for events.</summary>
    public const uint TimeRangeLevel = 5;

    /// <summary>The protocol level that added aliases.</summary>
    public const uint AliasesLevel = 6;

    /// <summary>The protocol level that added published ports.</summary>
    public const uint PublishLevel = 7;

    /// <summary>The protocol level that added following the registry's events on whichever host runs it.</summary>
    public const uint RegistryEventsLevel = 8;

    /// <summary>The protocol level that added the labels of endpoints.</summary>
    public const uint LabelsLevel = 9;

    /// <summary>The protocol level that added the item kinds below, and periods for whois.</summary>
    public const uint ClusterStateLevel = 10;

    /// <summary>The protocol level that added fixed MAC addresses.</summary>
    public const uint MacAddressLevel = 11;

    /// <summary>The item kind of an endpoint on any host. Like the next two, it is sent only on request.</summary>
    public const uint ClusterEndpointKind = 7;

    public const uint RuleKind = 8;

    /// <summary>The item kind that reports whether a host's endpoints are current.</summary>
    public const uint DirectoryHostKind = 9;

    /// <summary>The maximum message size. Larger frames would delay cluster heartbeats.</summary>
    public const int MaxBytes = 64 * 1000;

    public const string RequestInvalid = "request-invalid";
    public const string RequestUnknown = "request-unknown";
    public const string Unauthorized = "unauthorized";
}

/// <summary>
/// Represents a message that could not be deserialized, so that the sender gets an error instead of a timeout.
/// </summary>
/// <param name="Reason">The reason, as a complete sentence.</param>
internal sealed record UnreadableMessage(string Reason);
