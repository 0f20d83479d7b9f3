namespace IpvlanActors.Domain.History;

/// <summary>Selects a page of events from one journal.</summary>
public sealed record EventSearch(TimeRange Range)
{
    public const int MaxLimit = 500;

    /// <summary>The most endpoint IDs that the database compares with each row.</summary>
    public const int MaxScannedEndpoints = 8;

    /// <summary>Whether to search the registry's streams instead of the host's own.</summary>
    public bool IsRegistry { get; init; }

    /// <summary>The IDs of the network to select, or empty for all.</summary>
    public ValueList<NetworkId> Networks { get; init; }

    /// <summary>A current or former endpoint, as in <see cref="Endpoints.EndpointSearch"/>, or empty for all.</summary>
    public string Endpoint { get; init; } = "";

    /// <summary>The journal position to continue after.</summary>
    public long After { get; init; }

    public int Limit { get; init; } = MaxLimit;
}
