namespace IpvlanActors.Client.Messages;

/// <summary>Protocol constants shared by clients and hosts, in addition to the protobuf schema.</summary>
internal static class ClientProtocol
{
    public const string ActorName = "client";

    /// <summary>The path of the API actor on every host that serves clients.</summary>
    public const string Path = "/user/" + ActorName;

    /// <summary>The name of the hosts' actor system.</summary>
    public const string System = "ipvland";

    /// <summary>The prefix of the cluster role that only hosts have. The host ID follows it.</summary>
    public const string HostRole = "host-";

    /// <summary>The cluster role of an application that joins the cluster only to use the API.</summary>
    public const string ServiceRole = "service";

    /// <summary>
    /// The protocol level of this version. Increment it when adding a request field that no node may ignore. A
    /// node rejects requests that need a higher level instead of applying them partially.
    /// </summary>
    public const int NodeLevel = 11;

    /// <summary>The level that every request needs, so that a node before 1.2 asks for an upgrade.</summary>
    public const uint MinNeeds = 11;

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
