using IpvlanActors.Client.Remoting;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <param name="Via">The member that has confirmed its own path to the peer, or null.</param>
internal sealed record PathProbed(Address Peer, Address? Via, bool IsOpen);

/// <summary>
/// Routes the connection to a peer through another member while the direct path is broken. Collects the evidence for
/// each peer's <see cref="PeerPath"/>, and applies its decisions. Runs inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class DetourPlanner(IActorContext context, ILoggingAdapter log)
{
    private readonly PeerTable _peers = PeerTable.Of(context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(context.System);
    private readonly Dictionary<Address, PeerPath> _paths = [];

    public void OnTick(TimeSpan now)
    {
        foreach (var (address, peer) in _peers.Dialed)
        {
            var isStalled = peer is { IsStalled: true, Rejection: null }; // A detour ends in the same handshake.
            if (!isStalled && !_paths.ContainsKey(address))
                continue;
            Update(address, (_paths.GetValueOrDefault(address) ?? PeerPath.Direct).Observe(isStalled, now));
            if (_paths[address].IsProbeDue(now))
                Probe(address, via: null);
            else if (_paths[address].IsSettled)
                _paths.Remove(address);
        }

        if (_paths.Values.Any(path => path.IsQuestionDue(now)))
            AskMembers(now);
    }

    /// <summary>Lists the peers that have acknowledged data from this host while the sender's data was lost.</summary>
    public DetourAnswer? Answer(DetourQuestion question) =>
        question.Peers.RemoveAll(p => _peers.Find(p)?.HasAcknowledged(question.Silence) != true)
            is { IsEmpty: false } reached
            ? new(reached)
            : null;

    public void OnAnswer(DetourAnswer answer, Address member, TimeSpan now)
    {
        foreach (var address in answer.Peers.Where(_paths.ContainsKey))
        {
            Update(address, _paths[address].OnConfirmed(member.ToString(), now));
            if (_paths[address].NeedsDetour(now))
                Probe(address, member);
        }
    }

    public void OnProbed(PathProbed probed, TimeSpan now)
    {
        if (!_paths.TryGetValue(probed.Peer, out var path))
            return;
        var (next, reconnects) = path.OnProbed(probed.IsOpen, probed.Via?.ToString(), now);
        Update(probed.Peer, next, reconnects);
    }

    private void AskMembers(TimeSpan now)
    {
        var due = _paths.Where(p => p.Value.IsQuestionDue(now)).ToDictionary();
        foreach (var (address, path) in due)
            _paths[address] = path.OnAsked(now);

        // Only a member's view of another member depends on the path that is in doubt.
        var roster = _roster.Current;
        ImmutableArray<Address> targets =
        [
            .. roster
                .Peers.Where(p => due.ContainsKey(p.Address))
                .Where(p => p.IsReachable || (roster.IsSelfMember && !p.IsAgent))
                .Select(p => p.Address),
        ];
        if (targets.IsEmpty)
            return;
        var question = new DetourQuestion(targets, targets.Min(t => due[t].GetSilence(now)));
        var members = roster
            .Members.Where(m => _peers.Find(m.Address) is { IsDirect: true, IsStalled: false })
            .Shuffle();
        foreach (var member in members)
            context.ActorSelection($"{member.Address}/user/{MembershipActor.Name}").Tell(question, context.Self);
    }

    private void Update(Address address, PeerPath next, bool reconnects = false)
    {
        var previous = _paths.GetValueOrDefault(address)?.Via;
        _paths[address] = next;
        if (next.Via == previous && !reconnects)
            return;
        var via = next.Via is null ? null : Address.Parse(next.Via);
        _peers.Find(address)?.Reroute(via);
        if (next.Via == previous)
            return;
        if (via is null)
            log.Info("ending the detour to {Peer}", address.HostPort());
        else
            log.Warning("the path to {Peer} is broken. Connecting through {Via}", address.HostPort(), via.HostPort());
        _roster.SetDetour(address, via);
    }

    private void Probe(Address address, Address? via)
    {
        _paths[address] = _paths[address] with { IsProbing = true };
        _peers
            .Detours.Probe(address)
            .PipeTo(
                context.Self,
                success: () => new PathProbed(address, via, IsOpen: true),
                failure: _ => new PathProbed(address, via, IsOpen: false)
            );
    }
}
