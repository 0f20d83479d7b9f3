namespace IpvlanActors.Client.Events;

/// <summary>A decision for the whole cluster. An event that has no subtype yet is delivered as this type.</summary>
public record RegistryEvent : IpvlanEvent;

/// <summary>A network was created.</summary>
public sealed record NetworkCreated : RegistryEvent
{
    public string Name { get; init; } = "";

    public IReadOnlyList<string> Subnets { get; init; } = [];
}

/// <summary>A network's definition was changed.</summary>
public sealed record NetworkUpdated : RegistryEvent
{
    public string Name { get; init; } = "";

    public IReadOnlyList<string> Subnets { get; init; } = [];

    /// <summary>The number of updates that the network has had.</summary>
    public long Revision { get; init; }
}

/// <summary>A network was removed.</summary>
public sealed record NetworkRemoved : RegistryEvent;

/// <summary>A block of addresses was assigned to a host.</summary>
public sealed record BlockClaimed : RegistryEvent
{
    public string Block { get; init; } = "";

    /// <summary>The block's owner.</summary>
    public string HostId { get; init; } = "";

    /// <summary>The sequence number of the block's assignment.</summary>
    public long Epoch { get; init; }
}

/// <summary>A host returned a block.</summary>
public sealed record BlockReleased : RegistryEvent
{
    public string Block { get; init; } = "";

    /// <summary>The sequence number of the block's assignment.</summary>
    public long Epoch { get; init; }
}

/// <summary>A block was revoked from a host that was declared lost.</summary>
public sealed record BlockFenced : RegistryEvent
{
    public string Block { get; init; } = "";

    /// <summary>The block's previous owner.</summary>
    public string HostId { get; init; } = "";
}

/// <summary>A host registered for the first time, changed its name or restarted.</summary>
public sealed record HostRegistered : RegistryEvent
{
    public string Host { get; init; } = "";

    public string HostId { get; init; } = "";
}

/// <summary>A host left the cluster or was removed from it.</summary>
public sealed record HostForgotten : RegistryEvent
{
    public string HostId { get; init; } = "";
}
