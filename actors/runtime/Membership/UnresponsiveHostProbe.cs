using System.Collections.Immutable;
using Akka.Actor;

namespace IpvlanActors.Runtime.Membership;

/// <summary>
/// Tells the cluster supervisor that a peer accepts TCP connections but does not reply during cluster discovery. If
/// reconnecting has already been tried, the supervisor returns this message and discovery skips the peer.
/// </summary>
internal sealed record HostUnresponsive(Address Host) : INoSerializationVerificationNeeded;

internal sealed record HostProbed(Address Host, ProbeResult Result) : INoSerializationVerificationNeeded;

/// <summary>
/// Probes unresponsive peers over TCP during cluster discovery. A restarted peer can be up but silent, because Akka may
/// still be sending to its previous instance. Runs inside <see cref="MembershipActor"/>.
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

    /// <summary>
    /// Treats a host that accepts TCP connections but never replies as down. It is either hung, or runs a version too
    /// old to reply to cluster discovery.
    /// </summary>
    public void AssumeDown(string address)
    {
        _assumedDown.Add(address);
        AcceptingSince = AcceptingSince.SetItem(address, value: null);
    }

    /// <param name="now">
    /// Time since this host's cluster connection started. Nothing is probed in the first second, so peers can reply.
    /// </param>
    public void Probe(IEnumerable<string> unresponsive, TimeSpan now)
    {
        if (now - _lastProbeAt < ProbeInterval)
            return;
        _lastProbeAt = now;
        foreach (var host in unresponsive.Select(Address.Parse))
            SeedProbe.Connect(host).PipeTo(membership, success: result => new HostProbed(host, result));
    }
}
