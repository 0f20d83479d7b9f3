namespace IpvlanActors.Domain.Registry;

public enum ConflictKind : byte
{
    /// <summary>Several hosts claim the same block, or use the same address.</summary>
    Block = 1,

    /// <summary>Two networks have the same name, overlapping subnets, or different modes on one parent.</summary>
    Network = 2,

    /// <summary>A host has containers in a network that the cluster no longer has.</summary>
    Orphan = 3,

    /// <summary>Two clusters cannot be merged. Hosts detect this themselves; no registry knows of it.</summary>
    Cluster = 4,
}

/// <summary>A contradiction that recovery cannot resolve. Running containers keep their links.</summary>
/// <param name="Network">The affected network, or default if the conflict is not about a network.</param>
/// <param name="Prefixes">The prefixes in which no host allocates addresses while the conflict lasts.</param>
/// <param name="Hosts">The hosts whose state determines when the conflict is over.</param>
/// <param name="Text">A description that names both sides of the conflict.</param>
/// <param name="Advice">Names the command that resolves the conflict.</param>
public sealed record Conflict(
    ConflictKind Kind,
    NetworkId Network,
    ImmutableArray<Prefix> Prefixes,
    ImmutableArray<HostId> Hosts,
    string Text,
    string Advice
)
{
    /// <summary>Whether the conflict ends without an operator, so that requests wait for it. Never journaled.</summary>
    public bool IsTemporary { get; init; }

    public bool Covers(Prefix prefix) => Prefixes.Any(p => p.Contains(prefix));

    public Refusal ToRefusal()
    {
        var text = $"allocation is suspended: {Text} {Advice}";
        return IsTemporary ? new TemporaryRefusal(RefusalCodes.Fenced, text) : new Refusal(RefusalCodes.Fenced, text);
    }

    public bool Equals(Conflict? other) =>
        other is not null
        && (Kind, Network, Text, Advice) == (other.Kind, other.Network, other.Text, other.Advice)
        && Prefixes.SequenceEqual(other.Prefixes)
        && Hosts.SequenceEqual(other.Hosts);

    public override int GetHashCode() => HashCode.Combine(Kind, Network, Text);
}

/// <summary>An address block, or a single address, that a host reports as assigned to it.</summary>
public readonly record struct HostClaim(Prefix Block, HostId Host, long Epoch);

/// <summary>A dispute between hosts over one address block. Each keeps its assignment until it is resolved.</summary>
/// <param name="Claims">Sorted by prefix, then by host.</param>
public sealed record Contest(ValueList<HostClaim> Claims);
