using System.Collections.Immutable;
using Akka.Actor;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Tells the supervisor that a peer accepts TCP connections but does not respond to the search. The supervisor sends it
/// back if reconnecting has already failed to help, so that the search continues without that peer.
/// </summary>
internal sealed record SilentHost(Address Host) : INoSerializationVerificationNeeded;

internal sealed record HostProbed(Address Host, ProbeResult Result) : INoSerializationVerificationNeeded;

/// <summary>
/// Probes unresponsive hosts over TCP during a search, because remoting may still be addressing a previous instance.
/// Runs inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class SilentHosts(IActorRef membership)
{
    private static readonly TimeSpan Every = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _givenUp = [];
    private TimeSpan _probed;

    /// <summary>See <see cref="Domain.Clustering.SearchFacts.TakesConnections"/>.</summary>
    public ImmutableDictionary<string, TimeSpan?> TakesConnections { get; private set; } = [];

    /// <summary>See <see cref="Domain.Clustering.SearchFacts.Refusing"/>.</summary>
    public ImmutableHashSet<string> Refusing { get; private set; } = [];

    public void Hear(HostProbed probed, TimeSpan now)
    {
        var address = probed.Host.ToString();
        Refusing = probed.Result == ProbeResult.Refused ? Refusing.Add(address) : Refusing.Remove(address);
        var isThere = probed.Result == ProbeResult.Accepted && !_givenUp.Contains(address);
        TakesConnections = TakesConnections.SetItem(
            address,
            isThere ? TakesConnections.GetValueOrDefault(address) ?? now : null
        );
    }

    /// <summary>Treats a host as down. It is frozen, or runs an older version that responds only to Akka.</summary>
    public void GiveUp(string address)
    {
        _givenUp.Add(address);
        TakesConnections = TakesConnections.SetItem(address, value: null);
    }

    /// <param name="now">Time since the connection opened. The first probe waits to allow for replies.</param>
    public void Probe(IEnumerable<string> silent, TimeSpan now)
    {
        if (now - _probed < Every)
            return;
        _probed = now;
        foreach (var host in silent.Select(Address.Parse))
            SeedProbe.Connect(host).PipeTo(membership, success: result => new HostProbed(host, result));
    }
}
