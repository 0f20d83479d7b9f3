using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Health;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>A service address as this host's network defines it.</summary>
internal sealed record LocalService(NetworkId Network, Ip Address, LinkName Parent);

/// <summary>
/// Applies <see cref="HolderRule"/> to one service address that has members on this host. Runs inside
/// <see cref="ServiceAddressActor"/>, which times the rounds and journals the moves.
/// </summary>
internal sealed class ServiceSession(NodeContext node, LocalService local, IServiceProbe probe) : IDisposable
{
    /// <summary>The number of rounds after which an obstacle is reported. An ordinary move takes fewer.</summary>
    private const int ReportAfterRounds = 15;

    /// <summary>The time for which a container is no candidate after the kernel has refused its address.</summary>
    private static readonly TimeSpan RefusalPeriod = TimeSpan.FromSeconds(30);

    /// <summary>The time that a starting host waits for the other hosts' claims.</summary>
    private static readonly TimeSpan StartPeriod = TimeSpan.FromSeconds(10);

    private readonly ReadModels _models = node.ReadModels;
    private readonly Dictionary<EndpointId, MemberLink?> _links = [];
    private readonly Dictionary<EndpointId, (string Text, long At)> _refusals = [];
    private List<Member> _members = [];
    private List<ServiceMember> _peers = [];
    private HolderState _state = HolderState.Initial;
    private ServiceSituation _situation = new(node.Host, IsRouted: false, []);
    private ProbeRound _round = ProbeRound.None;
    private ResponderCheck _check = ResponderCheck.Initial;
    private NetworkSpec _spec = null!;
    private int _unservedRounds;
    private (string? Text, int Rounds) _latestObstacle;

    /// <summary>Why this host does not take an address that has no working holder, or null.</summary>
    public HealthCondition? Obstacle { get; private set; }

    /// <summary>Whether a move is being journaled and applied. No other is decided until then.</summary>
    public bool IsMoving { get; set; }

    /// <summary>Whether the probes in flight are obsolete.</summary>
    public bool NeedsRound { get; private set; } = true;

    public IEnumerable<EndpointId> Ready => _members.Where(m => m.Problem is null).Select(m => m.Endpoint.Endpoint);

    /// <summary>
    /// Whether a standby has the address, or the holder has lost it or its redirect, for example by flushing its link.
    /// </summary>
    public bool NeedsRepair => !IsMoving && !_spec.HasNat && _members.Exists(DiffersFromClaim);

    /// <summary>A redirect needs the holder's own address, and a kernel without the modules refuses it.</summary>
    private bool CanRedirect =>
        DesiredServices.FindOwnAddress(Holder!.Endpoint, local.Address.Family) is not null
        && _models.Kernel.Current is { Failure: null } kernel
        && !kernel.Failed.Any(f => f.Op is SetServiceRedirect op && op.Redirect.Address == local.Address);

    private Member? Holder => _members.Find(m => m.Claim > 0);

    /// <summary>Reads the situation. A container is inspected if it is new or a round has ended.</summary>
    public void Update(NetworkSpec spec, ServiceAddress service, List<EndpointState> endpoints, bool endsRound)
    {
        var readiness = new MemberReadiness(_models, _spec = spec, service, local.Parent);
        foreach (var id in _links.Keys.Where(id => endsRound || !endpoints.Exists(e => e.Endpoint == id)).ToList())
            _links.Remove(id);
        _members = endpoints.ConvertAll(e => Describe(e, readiness));
        _peers =
        [
            .. _models
                .Directory.Current.FindMembers(local.Address)
                .Where(m => m.Endpoint.Host != node.Host && (m.Role.IsHolder || m.Role.IsReady)),
        ];
        _situation = new(node.Host, ServiceAddressOption.IsRouted(spec), [.. _peers.Select(ToPeer)])
        {
            Claim = Holder?.Claim ?? 0,
            IsHolderReady = Holder is { Problem: null },
            HasStandby = _members.Exists(m => m is { Claim: 0, Problem: null }),
            IsLinkDown = _models.Kernel.Current.Observed.Link(local.Parent) is not { Up: true, Running: true },
            IsStarting =
                node.Clock.GetElapsedTime(node.StartedAt) < StartPeriod && !DirectoryListing.IsComplete(_models),
        };
    }

    /// <summary>Applies the rule to the last update.</summary>
    /// <returns>The change to journal, or null if there is none.</returns>
    public (RecordClaim Request, HolderMove Move)? Step(bool endsRound)
    {
        var before = _state;
        (_state, var move) = HolderRule.Step(before, _situation, endsRound ? EndRound() : null);
        if (HolderRule.StartsRound(before, _state))
            _check = ResponderCheck.Initial;
        NeedsRound |= endsRound || HolderRule.StartsRound(before, _state);
        if (endsRound)
            UpdateObstacle();
        if (IsMoving || move == HolderMove.None)
            return null;
        if (move == HolderMove.Announce)
        {
            Announce(Holder!.Endpoint.Endpoint, mac: null);
            return null;
        }

        var endpoint = (Holder ?? _members.First(m => m.Problem is null)).Endpoint.Endpoint;
        var claim = move is HolderMove.TakeVacant or HolderMove.TakeOver ? _state.NextClaim : 0;
        return (new(local.Network, endpoint, local.Address, claim, Explain(move)), move);
    }

    /// <summary>Sends the probes of a new round, and returns its duration.</summary>
    public TimeSpan StartRound()
    {
        NeedsRound = false;
        var holder = _peers.Find(p => (p.Endpoint.Host, p.Role.Claim) == _state.Watched);
        // A standby spares the LAN its broadcasts while the holder's host replies.
        var known = _situation is { Claim: 0, IsRouted: true } && _state.Replies > 0 ? _state.Responder : null;
        var target =
            _situation is { Claim: 0, HasStandby: false } ? null
            : !_situation.IsRouted ? new ProbeTarget(local.Address)
            : holder is null || holder.Role.Claim < _situation.Claim ? null
            : ProbeRound.FindHost(holder.Endpoint, local.Address.Family, _models);
        var peers = _peers.Select(p => p.Endpoint);
        var needsWitness = _state.NeedsWitness || _check.NeedsControls;
        _round = new(
            target is { } found ? found with { Mac = known } : null,
            needsWitness ? ProbeRound.FindWitnesses(_spec, local.Parent, FindGateways(), peers, _models) : []
        )
        {
            Sender = needsWitness ? FindLanLink() : null,
            Candidates = target is null ? [] : _check.Candidates,
            Controls = _check.Controls,
            ExpectsMember = holder is not null,
        };
        if (_state.NeedsWitness && _situation.IsRouted && node.Fabric.GetVtep(_spec) is { Address: var own })
            _round = _round.WithDistantWitnesses(local.Parent, FindRouters(own), _state.Watched?.Host, _models);
        _round.Send(probe);
        return HolderRule.GetRoundDuration(_state);
    }

    /// <summary>Directs clients to the new holder, once the kernel has applied a move.</summary>
    /// <param name="rival">The MAC address to which the address was given up, or null.</param>
    public void OnMoved(RecordClaim request, string? rival, KernelReport report)
    {
        _links.Remove(request.Endpoint);
        var refusal = report.Failed.FirstOrDefault(f =>
            f.Op is SetServiceBinding { IsPresent: true } op && op.Binding.Address == local.Address
        );
        if (request.Claim > 0 && refusal.Fault is { } fault)
            _refusals[request.Endpoint] = (fault.Text, node.Clock.GetTimestamp());
        else if (request.Claim > 0 || rival is not null)
            Announce(request.Endpoint, rival);
    }

    /// <summary>Returns the MAC address of the machine that responds at the address, or null.</summary>
    public string? FindRival() => _situation.IsRouted || _state.Replies == 0 ? null : _state.Responder;

    public void Dispose() => probe.Dispose();

    private static string GetName(EndpointState endpoint) => endpoint.Names.GetDisplayName(endpoint.Name);

    private bool DiffersFromClaim(Member member) =>
        member.Link is { IsUsable: true } link
        && (
            link.Addresses.Contains(local.Address) != (member.Claim > 0)
            || (member.Claim > 0 && !link.Redirected.Contains(local.Address) && CanRedirect)
        );

    /// <summary>Returns the outcome, or null if the replies need a confirmation first.</summary>
    private ProbeOutcome? EndRound()
    {
        // A switch can reflect the probe to a macvlan container on this host.
        var replies = probe.Collect().RemoveAll(r => _members.Exists(m => m.Endpoint.Spec.Mac == r.Mac));
        var own = _members.Find(m => m.Claim > 0)?.Endpoint.Spec.Mac;
        var outcome = _round.End(replies, own ?? _models.Kernel.Current.Observed.Link(local.Parent)?.Mac ?? "");
        if (_situation.IsRouted || _round.Target is null)
        {
            _check = ResponderCheck.Initial;
            return outcome;
        }

        var isVouchedFor = _situation.Claim == 0 && HolderRule.HasReadyHolder(_state, _situation);
        (_check, var isDecided, var responder) = _check.End(
            [.. replies.Where(r => r.Address == local.Address)],
            [.. replies.Where(IsControl)],
            isVouchedFor
        );
        return isDecided ? outcome with { Responder = responder } : null;

        // Switches inspect ARP, but have no reason to drop a unicast solicitation.
        bool IsControl(ProbeReply reply) =>
            local.Address.IsV4
            && reply.Address.IsV4
            && (_round.Witnesses.Contains(reply.Address) || _round.Controls.Any(c => c.Address == reply.Address));
    }

    /// <summary>A starting container passes several obstacles, so only a lasting one replaces another.</summary>
    private void UpdateObstacle()
    {
        var found = IsServed() ? null : FindObstacle();
        _unservedRounds = found is null ? 0 : Math.Min(_unservedRounds + 1, ReportAfterRounds);
        var rounds = found?.Text == _latestObstacle.Text ? Math.Min(_latestObstacle.Rounds + 1, ReportAfterRounds) : 1;
        _latestObstacle = (found?.Text, rounds);
        if (found is null || (Obstacle is null ? _unservedRounds : rounds) == ReportAfterRounds)
            Obstacle = found;
    }

    private HealthCondition FindObstacle()
    {
        var (text, advice) =
            _members.All(m => m.Problem is not null) && (Holder ?? _members[0]) is var member
                ? ($"{GetName(member.Endpoint)} is not ready: {member.Problem}", "")
            : Holder is { Problem: null, Misbinding: { } misbinding } holder
                ? ($"{GetName(holder.Endpoint)} holds it, but {misbinding}", "Make it listen on all addresses.")
            : FindRival() is { } mac
                ? ($"the device with MAC address {mac} responds at it", "Choose another address, or move that device.")
            : HolderRule.TrustsHolder(_state, _situation) || (_round.Target is null && _state.Watched is not null)
                ? ("its holder is ready, but does not reply to this host", $"Check the path through {local.Parent}.")
            : ($"no gateway or other host replies on {local.Parent}, so this host may be cut off", "");
        return HealthCondition.Warning(
            HealthCodes.ServiceAddressBlocked,
            $"this host cannot serve the service address {local.Address} of network {_spec.Name}: {text}",
            advice
        );
    }

    private ServicePeer ToPeer(ServiceMember member) =>
        new(
            member.Endpoint.Host,
            member.Role.Claim,
            member.Role.IsReady,
            DirectoryListing.IsCurrent(member.Endpoint.Host, _models)
        );

    /// <summary>Returns whether the address has a ready holder, and that holder replies if it was probed.</summary>
    private bool IsServed() =>
        Holder is { Problem: null, Misbinding: null }
        || (
            _state.Misses == 0
            && _peers.Exists(p => p.Role.IsReady && (p.Endpoint.Host, p.Role.Claim) == _state.Watched)
        );

    private Member Describe(EndpointState endpoint, MemberReadiness readiness)
    {
        var id = endpoint.Endpoint;
        if (!_links.TryGetValue(id, out var link))
        {
            var alias = Ownership.SlaveAlias(endpoint.Network, id);
            link = _links[id] = probe.Inspect(endpoint.Sandbox!, alias, readiness.GetPort(endpoint));
        }

        if (_refusals.TryGetValue(id, out var refusal) && node.Clock.GetElapsedTime(refusal.At) > RefusalPeriod)
            _refusals.Remove(id);
        var claim = endpoint.Held?.Find(h => h.Address == local.Address).Claim ?? 0;
        var problem = _refusals.ContainsKey(id) ? refusal.Text : readiness.FindProblem(endpoint, link, claim > 0);
        var misbinding = claim > 0 && link is not null ? readiness.FindMisboundServer(endpoint, link) : null;
        return new(endpoint, link, claim, problem, misbinding);
    }

    /// <summary>On a VLAN with DHCP or SLAAC, only the containers have a route to the router.</summary>
    private IEnumerable<Ip> FindGateways() =>
        probe
            .FindGateways(new(local.Address, null, local.Parent.Value))
            .Concat(FindLanLink() is { } link ? probe.FindGateways(link) : []);

    /// <summary>Returns the working link of a member in L2 mode, or null.</summary>
    private ServiceBinding? FindLanLink() =>
        _spec.Mode == IpvlanMode.L2 && _members.Find(m => m.Link is { IsUsable: true }) is { } member
            ? GetBinding(member)
            : null;

    /// <summary>Returns the gateways on the link that has this address of the host.</summary>
    private IEnumerable<Ip> FindRouters(Ip own)
    {
        var kernel = _models.Kernel.Current.Observed;
        return kernel
            .Addresses.Where(a => a.Address.Address == own)
            .Select(a => kernel.Link(a.LinkIndex))
            .OfType<ObservedLink>()
            .SelectMany(link => probe.FindGateways(new(local.Address, null, link.Name.Value)));
    }

    private ServiceBinding GetBinding(Member member) =>
        new(local.Address, member.Link!.Sandbox, Ownership.SlaveAlias(local.Network, member.Endpoint.Endpoint));

    private void Announce(EndpointId endpoint, string? mac)
    {
        if (_situation.IsRouted)
            return;
        if (_spec.HasNat)
            probe.Announce(new(local.Address, null, local.Parent.Value), mac);
        else if (_members.Find(m => m.Endpoint.Endpoint == endpoint) is { Link: not null } member)
            probe.Announce(GetBinding(member), mac);
    }

    private string Explain(HolderMove move)
    {
        var other =
            _peers.Find(p => (p.Endpoint.Host, p.Role.Claim) == _state.Watched) is { } peer
                ? DirectoryListing.Describe(peer.Endpoint, _models)
            : _state.Responder is { Length: > 0 } mac ? $"the machine with MAC address {mac}"
            : "its holder";
        return move switch
        {
            HolderMove.TakeVacant => "it had no holder",
            HolderMove.TakeOver => $"{other} no longer replies",
            HolderMove.HandOver => $"the container is not ready: {Holder!.Problem}",
            HolderMove.YieldToClaim => $"{other} has taken it over",
            _ => $"the machine with MAC address {_state.Responder} had it too",
        };
    }

    /// <param name="Problem">Why the endpoint is not ready, or null.</param>
    /// <param name="Misbinding">Why a holder's server misses the address's packets, or null.</param>
    private sealed record Member(
        EndpointState Endpoint,
        MemberLink? Link,
        long Claim,
        string? Problem,
        string? Misbinding
    );
}
