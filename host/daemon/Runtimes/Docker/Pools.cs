using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// The ID of a Docker address pool. It encodes the whole pool, so it survives ipvland restarts. dockerd repeats the
/// same pool request when it starts.
/// </summary>
/// <param name="Range">The --ip-range, or null for the whole subnet.</param>
/// <param name="Network">The cluster network's name, or empty for the network that has this subnet.</param>
internal sealed record PoolId(Prefix Subnet, Prefix? Range, string Network)
{
    private const char Separator = '|';

    /// <summary>Takes the place of the range in the pool IDs that dockerd stores.</summary>
    private const string DefaultMark = "default";

    /// <summary>
    /// Whether ipvland chose the subnet and can read the network's name from dockerd. dockerd loses this mark when it
    /// restarts, because it then requests the subnet explicitly.
    /// </summary>
    public bool IsDefault { get; init; }

    public static bool TryParse(string? text, [NotNullWhen(true)] out PoolId? pool)
    {
        pool = null;
        if (
            text?.Split(Separator) is not [var subnet, var range, var network]
            || !Prefix.TryParse(subnet, out var prefix)
        )
        {
            return false;
        }

        pool = new(prefix, Prefix.TryParse(range, out var limit) ? limit : null, network)
        {
            IsDefault = range == DefaultMark,
        };
        return true;
    }

    public override string ToString() =>
        $"{Subnet}{Separator}{(IsDefault ? DefaultMark : Range?.ToString())}{Separator}{Network}";
}

/// <summary>
/// Address pools that Docker has requested for networks it is about to create. Kept because the later create call does
/// not reveal the --ip-range or whether the user specified the gateway.
/// </summary>
internal sealed class PendingPools
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Prefix, PendingPool> _pools = [];
    private readonly Dictionary<Prefix, Refused> _refusals = [];

    /// <summary>
    /// Accepts an invalid request for now, and refuses the creation of its network instead. A starting dockerd repeats
    /// the requests of its existing networks, and crashes if one fails.
    /// </summary>
    /// <param name="refused">Null for a valid request.</param>
    public void DeferRefusal(Prefix subnet, Refused? refused)
    {
        lock (_lock)
        {
            if (refused is null)
                _refusals.Remove(subnet);
            else
                _refusals[subnet] = refused;
        }
    }

    public Refused? FindRefusal(Prefix subnet)
    {
        lock (_lock)
            return _refusals.GetValueOrDefault(subnet);
    }

    public void Add(PoolId pool)
    {
        lock (_lock)
        {
            _pools[pool.Subnet] = new(pool.Range, pool.Network, IsGatewaySpecified: false)
            {
                IsDefault = pool.IsDefault,
            };
        }
    }

    public void MarkGatewaySpecified(Prefix subnet)
    {
        lock (_lock)
        {
            if (_pools.TryGetValue(subnet, out var pool))
                _pools[subnet] = pool with { IsGatewaySpecified = true };
        }
    }

    public PendingPool? Find(Prefix subnet)
    {
        lock (_lock)
            return _pools.GetValueOrDefault(subnet);
    }

    public void Remove(Prefix subnet)
    {
        lock (_lock)
            _pools.Remove(subnet);
    }

    public IReadOnlyList<Prefix> Subnets
    {
        get
        {
            lock (_lock)
                return [.. _pools.Keys];
        }
    }

    /// <summary>Discards all pools after a dockerd restart, since they will never be used.</summary>
    public void Clear()
    {
        lock (_lock)
            _pools.Clear();
    }
}

internal sealed record PendingPool(Prefix? Range, string Network, bool IsGatewaySpecified)
{
    /// <inheritdoc cref="PoolId.IsDefault"/>
    public bool IsDefault { get; init; }
}
