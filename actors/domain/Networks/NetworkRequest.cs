using System.Collections.Immutable;

namespace IpvlanActors.Domain.Networks;

/// <summary>An unvalidated network definition from any API.</summary>
public sealed record NetworkRequest
{
    public required string Name { get; init; }

    public ImmutableArray<string> Subnets { get; init; } = [];

    public ImmutableArray<string> Gateways { get; init; } = [];

    public ImmutableArray<string> Ranges { get; init; } = [];

    public ImmutableArray<KeyValuePair<string, string>> AuxAddresses { get; init; } = [];

    public bool Internal { get; init; }

    public bool Ipv4 { get; init; } = true;

    /// <summary>Whether to allocate an IPv6 subnet from a default pool if none is specified.</summary>
    public bool Ipv6 { get; init; }

    public ImmutableSortedDictionary<string, string> Options { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    public ImmutableSortedDictionary<string, string> Labels { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;
}
