using System.Net.Sockets;
using IpvlanActors.Client.Remoting;

namespace IpvlanActors.Runtime.Clustering.Membership;

internal sealed record PortProbed(string Address, SocketError Result);

/// <summary>
/// Probes the cluster port of peers that do not reply, to distinguish a host that is down from one that is slow. Runs
/// inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class PortProbe(IActorRef membership, PeerTable peers)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, (int Count, TimeSpan DueAt)> _schedule = [];

    /// <inheritdoc cref="Domain.Clustering.SearchInput.AcceptingSince"/>
    public ImmutableDictionary<string, TimeSpan?> AcceptingSince { get; private set; } = [];

    /// <inheritdoc cref="Domain.Clustering.SearchInput.RefusingPeers"/>
    public ImmutableHashSet<string> Refusing { get; private set; } = [];

    /// <summary>
    /// Probes the peers that are due. The first probe is delayed, so that a peer can reply before it.
    /// </summary>
    public void Probe(IEnumerable<string> silent, TimeSpan now)
    {
        foreach (var address in silent)
        {
            if (_schedule.TryAdd(address, (0, now + MinInterval)) || now < _schedule[address].DueAt)
                continue;
            var count = _schedule[address].Count;
            _schedule[address] = (count + 1, now + Backoff.GetDelay(count, MinInterval, MaxInterval));
            Connect(Address.Parse(address)).PipeTo(membership, success: result => new PortProbed(address, result));
        }
    }

    public void OnResult(PortProbed probed, TimeSpan now)
    {
        var (address, result) = probed;
        Refusing = result == SocketError.ConnectionRefused ? Refusing.Add(address) : Refusing.Remove(address);
        AcceptingSince = AcceptingSince.SetItem(
            address,
            result == SocketError.Success ? AcceptingSince.GetValueOrDefault(address) ?? now : null
        );
    }

    /// <summary>Discards the results for a peer that has replied.</summary>
    public void Reset(string address)
    {
        _schedule.Remove(address);
        (AcceptingSince, Refusing) = (AcceptingSince.Remove(address), Refusing.Remove(address));
    }

    private async Task<SocketError> Connect(Address peer)
    {
        // Another connection would add to the load of a peer that is known to be only slow.
        if (peers.IsAcknowledging(peer))
            return SocketError.Success;
        try
        {
            await using var stream = await Tcp.Connect(peer, ConnectTimeout, CancellationToken.None);
            return SocketError.Success;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return (e as SocketException)?.SocketErrorCode ?? SocketError.TimedOut;
        }
    }
}
