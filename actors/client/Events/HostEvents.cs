namespace IpvlanActors.Client.Events;

/// <summary>A decision of one host. An event that has no subtype yet is delivered as this type.</summary>
public record HostEvent : IpvlanEvent
{
    /// <summary>The host's current name.</summary>
    public string Host { get; init; } = "";

    public string HostId { get; init; } = "";

    /// <summary>The related endpoint, or empty if there is none.</summary>
    public string EndpointId { get; init; } = "";
}

/// <summary>The host's daemon started.</summary>
public sealed record HostStarted : HostEvent
{
    /// <summary>The number of times the daemon has started.</summary>
    public long Incarnation { get; init; }
}

/// <summary>The host set up a network.</summary>
public sealed record NetworkAttached : HostEvent
{
    public string Name { get; init; } = "";
}

/// <summary>The host removed a network.</summary>
public sealed record NetworkDetached : HostEvent;

/// <summary>An address was allocated to an endpoint.</summary>
public sealed record AddressAllocated : HostEvent
{
    /// <summary>The address, without a prefix length.</summary>
    public string Address { get; init; } = "";

    public string EndpointName { get; init; } = "";
}

/// <summary>An endpoint's address was released.</summary>
public sealed record AddressReleased : HostEvent
{
    /// <summary>The address, without a prefix length.</summary>
    public string Address { get; init; } = "";
}

/// <summary>An endpoint's DHCP lease expired or was refused.</summary>
public sealed record LeaseLost : HostEvent
{
    /// <summary>The address, without a prefix length.</summary>
    public string Address { get; init; } = "";

    public string Reason { get; init; } = "";
}

/// <summary>A change of an endpoint, with the endpoint's properties after it.</summary>
public record EndpointEvent : HostEvent
{
    public string Name { get; init; } = "";

    /// <summary>The addresses with their prefix lengths, IPv4 first.</summary>
    public IReadOnlyList<string> Addresses { get; init; } = [];

    /// <summary><c>created</c>, <c>joined</c>, <c>left</c>, <c>failed</c> or <c>removed</c>.</summary>
    public string State { get; init; } = "";

    /// <summary>The names by which users know the container.</summary>
    public ContainerNames Names { get; init; } = new();
}

/// <summary>An endpoint was created with its addresses.</summary>
public sealed record EndpointCreated : EndpointEvent;

/// <summary>DHCP or SLAAC changed an endpoint's addresses.</summary>
public sealed record EndpointReaddressed : EndpointEvent;

/// <summary>An endpoint became the holder of a service address.</summary>
public sealed record ServiceAddressTaken : EndpointEvent
{
    /// <summary>The service address.</summary>
    public string Address { get; init; } = "";

    /// <summary>Why the address moved.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>An endpoint gave up a service address. <see cref="EndpointLeft"/> implies that too.</summary>
public sealed record ServiceAddressReleased : EndpointEvent
{
    /// <summary>The service address.</summary>
    public string Address { get; init; } = "";

    /// <summary>Why the address moved.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>A join was accepted. The link is created next, or <see cref="EndpointJoinFailed"/> follows.</summary>
public sealed record EndpointJoined : EndpointEvent
{
    /// <summary>The path of the container's network namespace.</summary>
    public string Netns { get; init; } = "";

    /// <summary>The interface name inside the container, or empty with Docker, which chooses it later.</summary>
    public string Interface { get; init; } = "";
}

/// <summary>A Docker container's names became known, which is only after its join, or changed.</summary>
public sealed record EndpointNamed : EndpointEvent
{
    /// <summary>The container's name.</summary>
    public string Container { get; init; } = "";

    public string ContainerId { get; init; } = "";
}

/// <summary>The kernel failed to set up an endpoint's link, and the join was rolled back.</summary>
public sealed record EndpointJoinFailed : EndpointEvent
{
    public string Reason { get; init; } = "";
}

/// <summary>An endpoint's link was removed.</summary>
public sealed record EndpointLeft : EndpointEvent
{
    /// <summary><c>asked</c>, <c>sandboxGone</c>, <c>fenced</c> or <c>forgotten</c> (by its runtime).</summary>
    public string Reason { get; init; } = "";
}

/// <summary>An endpoint was removed.</summary>
public sealed record EndpointRemoved : EndpointEvent;
