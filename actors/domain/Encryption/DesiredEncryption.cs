using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Domain.Encryption;

/// <summary>Derives the subnets, peers and key of the WireGuard link. See actors/design/encryption.md.</summary>
/// <param name="CanRotate">Whether every peer would learn a new key at once.</param>
public sealed record DesiredEncryption(ushort Port, EncryptedHosts Hosts, DateTimeOffset Now, bool CanRotate)
{
    public static readonly TimeSpan KeyLifetime = TimeSpan.FromDays(7);

    /// <summary>The host that holds each service address, or null to leave the address with its present peer.</summary>
    public ImmutableDictionary<Prefix, HostId?> ServiceHosts { get; init; } = [];

    /// <param name="hasOrphans">Whether there are containers that the journal lacks. Their subnets are kept.</param>
    /// <returns>Null if no network is encrypted.</returns>
    public HostEncryption? Create(HostView view, HostEncryption? installed, bool hasOrphans)
    {
        var kept = (hasOrphans ? installed?.Subnets ?? [] : []).Where(s =>
            !view.Networks.Values.Any(n => n.Spec?.Subnets.Any(own => own.Prefix.Overlaps(s.Prefix)) == true)
        );
        ImmutableHashSet<EncryptedSubnet> subnets = [.. view.Networks.Values.SelectMany(GetSubnets), .. kept];
        if (subnets.IsEmpty)
            return null;
        var keepsKey =
            installed is { PublicKey.Length: > 0 }
            && (!CanRotate || (!installed.IsClockSetBack && (Now - installed.KeyCreated).Duration() < KeyLifetime));
        return new(Port, subnets, [.. GetPeers(installed?.Peers ?? [])])
        {
            KeyCreated = keepsKey ? installed!.KeyCreated : DateTimeOffset.FromUnixTimeSeconds(Now.ToUnixTimeSeconds()),
        };
    }

    /// <summary>Returns whether a container on the network could neither send nor receive plaintext.</summary>
    public static bool Protects(HostEncryption? installed, HostNetworkState network) =>
        GetSubnets(network)
            .All(s => installed is { NeedsRepair: false } && installed.Subnets.Overlaps([s, s with { Parent = null }]));

    /// <summary>Returns the MTU for the routes of an endpoint's link, or 0 if they need none.</summary>
    public static int GetRouteMtu(HostNetworkState? network, ObservedKernel kernel) =>
        network is { Spec.IsEncrypted: true, Parent: { } parent }
        && (kernel.Link(parent.Name) ?? (parent.Base is { } lower ? kernel.Link(lower) : null)) is { } link
            ? EncryptionOption.GetMtu(link.Mtu)
            : 0;

    private static IEnumerable<EncryptedSubnet> GetSubnets(HostNetworkState network) =>
        network is { Spec: { IsEncrypted: true } spec, Parent: { } parent }
            ? spec.Subnets.Select(s => new EncryptedSubnet(s.Prefix, parent.Name, spec.HasNat))
            : [];

    /// <summary>Keeps the key of a host that has not advertised yet, because its containers may be running.</summary>
    private IEnumerable<EncryptedPeer> GetPeers(ImmutableArray<EncryptedPeer> installed)
    {
        var owners = installed.SelectMany(p => p.Prefixes, (peer, b) => (b, peer)).ToDictionary(p => p.b, p => p.peer);
        var peers = new List<EncryptedPeer>();
        var unlisted = installed.ToHashSet();
        foreach (var host in Hosts.All)
        {
            var mark = EncryptedPeer.GetMark(host.Host);
            var current = owners.GetValueOrDefault(mark);
            if (current is not null)
                unlisted.Remove(current);
            if ((host.IsKnown ? host.Key : current?.Key) is not { } key)
                continue;

            // WireGuard follows the source address of a working peer, which may have several.
            if (current?.Key.PublicKey == key.PublicKey && current.HasSession(Now))
                key = current.Key;
            var blocks = Hosts.IsCurrent ? host.Blocks : host.Blocks.Except(owners.Keys).Union(current?.Prefixes ?? []);
            peers.Add(new(key, blocks.Add(mark)));
        }

        return peers.Concat(Hosts.IsCurrent ? [] : unlisted).DistinctBy(p => p.Key.PublicKey).Select(WithServices);

        EncryptedPeer WithServices(EncryptedPeer peer)
        {
            var held = ServiceHosts.Where(service =>
                service.Value is { } host
                    ? peer.Prefixes.Contains(EncryptedPeer.GetMark(host))
                    : owners.GetValueOrDefault(service.Key)?.Key.PublicKey == peer.Key.PublicKey
            );
            return peer with { Prefixes = peer.Prefixes.Except(ServiceHosts.Keys).Union(held.Select(s => s.Key)) };
        }
    }
}

/// <param name="State">The result of <see cref="DesiredEncryption.Create"/>.</param>
public sealed record DesiredWireGuard(HostEncryption? State) : IDesiredFeature
{
    public FeatureOps Diff(ObservedKernel observed, IReadOnlySet<LinkName> available)
    {
        if (State is null)
        {
            var hasLeftovers = observed.Encryption is not null || observed.Tables.Contains(HostEncryption.Table);
            return new() { AfterSlaves = hasLeftovers ? [new SetEncryption(null)] : [] };
        }

        var subnets = State
            .Subnets.Select(s => s.Parent is { } parent && available.Contains(parent) ? s : s with { Parent = null })
            .Where(s => s.Parent is not null || s.HasNat);
        var wanted = State with { Subnets = [.. subnets] };
        return new() { BeforeRoutes = wanted.Equals(observed.Encryption) ? [] : [new SetEncryption(wanted)] };
    }
}
