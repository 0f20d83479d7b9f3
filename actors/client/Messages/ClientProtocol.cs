namespace IpvlanActors.Client.Messages;

/// <summary>Protocol constants shared by clients and hosts, in addition to the schema.</summary>
internal static class ClientProtocol
{
    public const string ActorName = "client";

    /// <summary>The path of the API actor on every host that serves clients.</summary>
    public const string Path = "/user/" + ActorName;

    /// <summary>The name of the hosts' actor system.</summary>
    public const string System = "ipvland";

    /// <summary>The prefix of the cluster role that only hosts have. The host ID follows it.</summary>
    public const string HostRole = "host-";

    /// <summary>The cluster role that distinguishes member services from hosts.</summary>
    public const string ServiceRole = "service";

    /// <summary>
    /// The protocol level of this version. Increment it when adding a request field that older nodes must not ignore.
    /// They reject requests that need a higher level instead of applying them partially.
    /// </summary>
    public const int NodeLevel = 4;

    /// <summary>The level that added multiple addresses per family.</summary>
    public const uint AddressesLevel = 2;

    /// <summary>The level that added the per-endpoint default route option.</summary>
    public const uint DefaultRouteLevel = 3;

    /// <summary>The level that added bandwidth limits.</summary>
    public const uint BandwidthLevel = 4;

    /// <summary>The maximum message size. Larger frames would delay cluster heartbeats.</summary>
    public const int MaxBytes = 64 * 1000;

    public const string RequestInvalid = "request-invalid";
    public const string RequestUnknown = "request-unknown";
}

/// <summary>
/// Represents a message that could not be deserialized, so that the sender gets an error instead of a timeout.
/// </summary>
/// <param name="Reason">The reason, as a complete sentence.</param>
internal sealed record UnreadableMessage(string Reason);
