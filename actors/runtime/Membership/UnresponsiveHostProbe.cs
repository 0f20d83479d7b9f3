using System.Collections.Immutable;
using Akka.Actor;

namespace IpvlanActors.Runtime.Membership;

/// <summary>
/// Tells the supervisor that a peer accepts TCP connections but does not respond to the search. The supervisor sends it
/// back if reconnecting has already failed to help, so that the search continues without that peer.
/// </summary>
internal sealed record HostUnresponsive(Address Host) : INoSerializationVerificationNeeded;

internal sealed record HostProbed(Address Host, ProbeResult Result) : INoSerializationVerificationNeeded;

/// <summary>
/// Probes unresponsive hosts over TCP during a search, because remoting may still be addressing a previous instance.
/// Runs inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class UnresponsiveHostProbe(IActorRef membership)
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _assumedDown = [];
    private TimeSpan _lastProbeAt;

    /// <summary>See <see cref="Domain.Clustering.SearchFacts.AcceptingSince"/>.</summary>
    public ImmutableDictionary<string, TimeSpan?> AcceptingSince { get; private set; } = [];

    /// <summary>See <see cref="Domain.Clustering.SearchFacts.RefusingPeers"/>.</summary>
    public ImmutableHashSet<string> Refusing { get; private set; } = [];

    public void OnProbeResult(HostProbed probed, TimeSpan now)
    {
        var address = probed.Host.ToString();
        Refusing = probed.Result == ProbeResult.Refused ? Refusing.Add(address) : Refusing.Remove(address);
        var isListening = probed.Result == ProbeResult.Accepted && !_assumedDown.Contains(address);
        AcceptingSince = AcceptingSince.SetItem(
            address,
            isListening ? AcceptingSince.GetValueOrDefault(address) ?? now : null
        );
    }

    /// <summary>Treats a host as down. It is frozen, or runs an older version that responds only to Akka.</summary>
    public void AssumeDown(string address)
    {
        _assumedDown.Add(address);
        AcceptingSince = AcceptingSince.SetItem(address, value: null);
    }

    /// <param name="now">Time since the connection opened. The first probe waits to allow for replies.</param>
    public void Probe(IEnumerable<string> unresponsive, TimeSpan now)
    {
        if (now - _lastProbeAt < ProbeInterval)
            return;
        _lastProbeAt = now;
        foreach (var host in unresponsive.Select(Address.Parse))
            SeedProbe.Connect(host).PipeTo(membership, success: result => new HostProbed(host, result));
    }
}
