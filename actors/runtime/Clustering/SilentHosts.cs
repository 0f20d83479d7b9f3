using System.Collections.Immutable;
using Akka.Actor;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// To the supervisor: this host looks for its cluster, and nothing comes back from that one, though it takes
/// connections. Back from the supervisor: a new connection has not helped before, so go on without it.
/// </summary>
internal sealed record SilentHost(Address Host) : INoSerializationVerificationNeeded;

internal sealed record HostProbed(Address Host, ProbeResult Result) : INoSerializationVerificationNeeded;

/// <summary>
/// Asks hosts that do not answer in another way than by remoting, which may still speak to a former instance on one
/// side: whether they take a connection. Lives inside <see cref="MembershipActor"/> while it looks for its cluster.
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

    /// <summary>It counts as down: it stands still, or is of an older version, which Akka alone asks.</summary>
    public void GiveUp(string address)
    {
        _givenUp.Add(address);
        TakesConnections = TakesConnections.SetItem(address, value: null);
    }

    /// <param name="now">Since this host's connection was opened. At first nobody can have answered.</param>
    public void Probe(IEnumerable<string> silent, TimeSpan now)
    {
        if (now - _probed < Every)
            return;
        _probed = now;
        foreach (var host in silent.Select(Address.Parse))
            SeedProbe.Connect(host).PipeTo(membership, success: result => new HostProbed(host, result));
    }
}
