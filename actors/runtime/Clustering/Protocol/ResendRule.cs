namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>States how a registry request is sent again when it may already have taken effect.</summary>
public sealed record ResendRule
{
    private ResendRule() { }

    /// <summary>The rule of a request that the registry can simply decide again.</summary>
    public static ResendRule Idempotent { get; } = new();

    /// <summary>Whether to retry while the registry recovers, and after any number of interruptions.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Whether the sender repeats the request on a timer, so an unknown outcome needs no retry.</summary>
    public bool IsPeriodic { get; init; }

    /// <summary>Copies the request with another stamp. Null if the request needs no ID.</summary>
    public Func<Stamp, IRegistryRequest>? WithStamp { get; private init; }

    /// <summary>Rebuilds the original reply, or returns null if the event did not complete the request.</summary>
    public Func<RecordedRequest, IClusterMessage?>? RepeatReply { get; private init; }

    /// <summary>Creates the rule of a request that takes effect once per <see cref="Stamp.RequestId"/>.</summary>
    public static ResendRule Once<TReply>(
        Func<Stamp, IRegistryRequest<TReply>> withStamp,
        Func<RecordedRequest, TReply?> repeatReply
    )
        where TReply : class, IClusterMessage => new() { WithStamp = withStamp, RepeatReply = repeatReply };
}

/// <summary>The registry's record of a request that has taken effect, from which its reply is rebuilt.</summary>
/// <param name="Event">The request's last event.</param>
/// <param name="Version">The current version of the catalogue.</param>
/// <param name="Tokens">The join tokens that are valid now.</param>
/// <param name="FindCreated">Returns a network's creation time, or null if it no longer exists.</param>
public sealed record RecordedRequest(
    RegistryEvent Event,
    long Version,
    ImmutableArray<JoinTokenCreated> Tokens,
    Func<NetworkId, DateTimeOffset?> FindCreated
)
{
    public NetworkGranted? Grant =>
        Event switch
        {
            NetworkNameReserved e => new(e.Network, e.Spec, FindCreated(e.Network) ?? e.Stamp.At, Version),
            NetworkRedefined e => new(e.Network, e.Spec, FindCreated(e.Network) ?? e.Stamp.At, Version),
            _ => null,
        };

    public HostGone? HostGone => Event is HostForgotten e ? new(e.Id) : null;

    /// <summary>Includes the token that the request created, even if it has been revoked since.</summary>
    public JoinTokenList TokenList => new(Event is JoinTokenCreated e ? [.. Tokens.Union([e])] : Tokens);
}
