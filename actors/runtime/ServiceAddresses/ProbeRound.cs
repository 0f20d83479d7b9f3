using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>One round of probes for a service address.</summary>
/// <param name="Target">The address or the holder's host, or null if there is nothing to probe.</param>
/// <param name="Witnesses">Other machines on the parent, whose replies show that this host is not cut off.</param>
internal sealed record ProbeRound(ProbeTarget? Target, ImmutableArray<Ip> Witnesses)
{
    private const int MaxWitnessesOfAKind = 3;

    public static ProbeRound None { get; } = new(null, []);

    /// <summary>A member's link on the witnesses' LAN, or null.</summary>
    public ServiceBinding? Sender { get; init; }

    /// <summary>The machines that must confirm the target, which is then not broadcast.</summary>
    public ImmutableArray<string> Candidates { get; init; } = [];

    /// <inheritdoc cref="ResponderCheck.Controls"/>
    public ImmutableArray<ProbeReply> Controls { get; init; } = [];

    /// <summary>Whether the directory lists a holder on another host.</summary>
    public bool ExpectsMember { get; init; }

    /// <summary>Machines to ping outside the parent, which are witnesses too.</summary>
    public ImmutableArray<Ip> DistantWitnesses { get; private init; } = [];

    /// <summary>The cluster address of the holder's host. If it replies, the distant witnesses do not count.</summary>
    private Ip? HolderHost { get; init; }

    /// <summary>Returns the next hop or tunnel endpoint of a holder's host, or null if this host knows none.</summary>
    public static ProbeTarget? FindHost(DirectoryEntry holder, IpFamily family, IRouteModels models)
    {
        var routes = models.Routes.Current;
        foreach (var own in holder.Addresses.Select(a => a.Address).Where(a => a.Family == family))
        {
            var verdict = (routes.Peers.GetValueOrDefault(holder.Host)?.AsEnumerable() ?? [])
                .FirstOrDefault(block => block.Key.Contains(own))
                .Value;
            if (Hop.FromRoute(verdict.Route ?? ServiceRoutes.FindRoute(own, routes.Retained)) is { } hop)
                return new(hop.Address, IsOnLink: !hop.IsTunnelled);
            if (verdict is { IsViaRouter: true, NextHop: { } address })
                return new(address, IsOnLink: false);
        }

        return null;
    }

    /// <summary>Returns the gateways, a few hosts, and in L2 mode a few members on other hosts.</summary>
    public static ImmutableArray<Ip> FindWitnesses(
        NetworkSpec spec,
        LinkName parent,
        IEnumerable<Ip> gateways,
        IEnumerable<DirectoryEntry> peers,
        IRouteModels models
    )
    {
        var kernel = models.Kernel.Current.Observed;
        var subnets = kernel.Addresses.Where(a => a.LinkIndex == kernel.Link(parent)?.Index).ToList();
        var hosts = models
            .OtherHosts.Current.Where(host => subnets.Exists(s => s.Address.Prefix.Contains(host.Key)))
            .OrderBy(host => (models.IsHostStale(host.Value), host.Key))
            .DistinctBy(host => host.Value)
            .Select(host => host.Key);
        var onLan = spec.Mode == IpvlanMode.L2;
        IEnumerable<Ip> all =
        [
            .. gateways,
            .. onLan ? spec.Subnets.Select(s => s.Gateway).OfType<Ip>() : [],
            .. hosts.Take(MaxWitnessesOfAKind),
            .. onLan ? peers.SelectMany(p => p.Addresses.Take(1), (_, a) => a.Address).Take(MaxWitnessesOfAKind) : [],
        ];
        return [.. all.Distinct()];
    }

    /// <summary>
    /// Adds distant witnesses if the parent has no address of its own. Such a VLAN has no gateway and may have no other
    /// host, but tunnels replace it when it fails, so a host is cut off only if it cannot reach the cluster.
    /// </summary>
    /// <param name="routers">The gateways on the link that has this host's cluster address.</param>
    public ProbeRound WithDistantWitnesses(
        LinkName parent,
        IEnumerable<Ip> routers,
        HostId? holder,
        IRouteModels models
    )
    {
        var kernel = models.Kernel.Current.Observed;
        if (kernel.Addresses.Any(a => a.LinkIndex == kernel.Link(parent)?.Index && !a.Address.Address.IsLinkLocal))
            return this;
        var hosts = models
            .Cluster.Current.Members.Where(m => m is { IsSelf: false, Host: not null, Ip: not null })
            .OrderByDescending(m => m.Reachable)
            .ToLookup(m => m.Host == holder, m => m.Ip!.Value);
        return this with
        {
            DistantWitnesses = [.. routers.Where(r => !r.IsLinkLocal), .. hosts[false].Take(MaxWitnessesOfAKind)],
            HolderHost = hosts[true].Cast<Ip?>().FirstOrDefault(),
        };
    }

    public void Send(IServiceProbe probe)
    {
        probe.Collect(); // Late replies belong to the previous round.
        if (Target is { } target && Candidates.IsEmpty)
            probe.Send(target);
        foreach (var mac in Candidates)
            probe.Confirm(Target!.Value.Address, mac, ExpectsMember);
        foreach (var control in Controls)
            probe.Confirm(control.Address, control.Mac, isMember: false);
        foreach (var witness in Witnesses.Except(Controls.Select(c => c.Address)))
            probe.Send(new(witness) { Sender = Sender });
        foreach (var witness in DistantWitnesses)
            probe.Send(new(witness, IsOnLink: false));
        if (HolderHost is { } host && host != Target?.Address)
            probe.Send(new(host, IsOnLink: false));
    }

    public ProbeOutcome End(ImmutableArray<ProbeReply> replies, string ownMac)
    {
        var hasDistantWitness =
            replies.Any(r => DistantWitnesses.Contains(r.Address)) && !replies.Any(r => r.Address == HolderHost);
        return new(
            replies.FirstOrDefault(r => r.Address == Target?.Address)?.Mac,
            hasDistantWitness || replies.Any(r => Witnesses.Contains(r.Address)),
            ownMac
        )
        {
            HasTarget = Target is not null,
        };
    }
}
