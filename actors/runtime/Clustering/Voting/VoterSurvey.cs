using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Voting;

/// <summary>
/// Queries the members for <see cref="VoterPolicy"/>, and announces the leader to all hosts. Runs inside
/// <see cref="VoterActor"/>.
/// </summary>
/// <param name="voterTimeout">How long a voter may be silent before another host replaces it.</param>
internal sealed class VoterSurvey(NodeContext node, ActorSystem system, TimeSpan voterTimeout)
{
    /// <summary>Slightly less than the interval at which <see cref="VoterActor"/> is prompted.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long other candidates are preferred after a host has failed to take a seat.</summary>
    private static readonly TimeSpan PassOverTime = TimeSpan.FromSeconds(5);

    /// <summary>How long a host must answer every survey before it takes a seat only to add a rack.</summary>
    private static readonly TimeSpan StabilizationTime = TimeSpan.FromSeconds(10);

    private readonly ClusterRoster _roster = ClusterRoster.Get(system);
    private readonly long _start = node.Clock.GetTimestamp();
    private readonly Dictionary<HostId, TimeSpan> _silentSince = [];
    private readonly Dictionary<HostId, TimeSpan> _passedOverUntil = [];

    /// <summary>When each peer is next sent <see cref="_announced"/>. Never, once it has confirmed it.</summary>
    private readonly Dictionary<UniqueAddress, TimeSpan> _announceAt = [];
    private Leadership? _announced;
    private Dictionary<HostId, TimeSpan> _answersSince = [];
    private VoterPolicy? _lastPolicy;
    private TimeSpan _dueAt;

    public bool IsDue => Now >= _dueAt;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    private IEnumerable<Peer> Others => _roster.Current.Primaries.Values.Where(p => p.Host != node.Host);

    /// <summary>
    /// Delivers a packet to a host's replica. Needs no membership, so voters can elect during a search.
    /// </summary>
    public static async Task<byte[]> Send(
        ActorSystem system,
        IClusterModels models,
        HostId host,
        byte[] packet,
        TimeSpan timeout
    )
    {
        var address = ClusterRoster.Get(system).Current.Primaries.GetValueOrDefault(host)?.Address
            ?? Address.Parse(
                MembershipSettings.ToAkkaAddress(
                    KnownMembers.GetAll(models).First(m => m.Host == host && m.Address.Length > 0).Address,
                    Cluster.Get(system).SelfAddress
                )
            );
        return (await Select(system, address).Ask<ReplicaPacket>(new ReplicaPacket(packet), timeout)).Data;
    }

    public static ImmutableHashSet<HostId> FindExcluded(Roster roster) =>
        [.. roster.Peers.Where(p => p.Host is not null && p.HasRole(MemberRoles.NonVoter)).Select(p => p.Host!.Value)];

    /// <summary>Returns the subnet of this host's cluster address, or null if the kernel has not reported it.</summary>
    public Prefix? FindSegment() =>
        GetIp(Cluster.Get(system).SelfAddress) is { } ip
        && node.ReadModels.Kernel.Current.Observed.Addresses.FirstOrDefault(a => a.Address.Address == ip) is { } own
            ? Prefix.Create(ip, own.Address.PrefixLength)
            : null;

    public void MakeDue() => _dueAt = Now;

    public void PassOver(HostId host) => _passedOverUntil[host] = Now + PassOverTime;

    /// <param name="seeksVoters">Whether this host chooses the voters, so that it may need agents.</param>
    /// <returns>Each member's answer, or null for one that did not answer.</returns>
    public async Task<ImmutableArray<VoterStatus?>> Run(bool seeksVoters)
    {
        _dueAt = Now + Interval;
        var voters = node.View.Current.Host.Voters;
        var peers = Others
            .Where(p => p.IsStaying && !p.IsOutdated)
            .ToLookup(p => p.IsAgent && !voters.Contains(p.Host!.Value));
        var agents = peers[true].Where(p => seeksVoters && MayNeed(p)).Take(VoterPolicy.GroupSize);
        return [.. await Task.WhenAll(peers[false].Concat(agents).Select(peer => Ask(peer, new(null))))];
    }

    public Task Notify(HostId host, VoterQuestion question) =>
        Task.WhenAll(Others.Where(p => p.Host == host).Select(peer => Ask(peer, question)));

    public VoterPolicy CreatePolicy(VoterStatus own, ImmutableArray<VoterStatus?> answers)
    {
        var (now, others) = (Now, answers.OfType<VoterStatus>().ToList());
        var silent = own
            .Replica.Voters.Select(v => v.Host)
            .Except(others.Where(s => VoterPolicy.IsStoring(own, s)).Select(s => s.Host))
            .ToHashSet();
        foreach (var host in _silentSince.Keys.Except(silent).ToList())
            _silentSince.Remove(host);
        foreach (var host in silent)
            _silentSince.TryAdd(host, now);
        _answersSince = others.ToDictionary(s => s.Host, s => _answersSince.GetValueOrDefault(s.Host, now));
        return _lastPolicy = new(
            own,
            [
                .. others.Select(s =>
                    now < _passedOverUntil.GetValueOrDefault(s.Host) ? s with { IsEligible = false } : s
                ),
            ],
            [.. GetAdmittedHosts(node.ReadModels.Catalogue.Current)]
        )
        {
            Excluded = FindExcluded(_roster.Current),
            Newcomers = [.. _answersSince.Where(s => now - s.Value < StabilizationTime).Select(s => s.Key)],
            Overdue = [.. _silentSince.Where(s => now - s.Value >= voterTimeout).Select(s => s.Key)],
            IsComplete =
                others.Count == answers.Length
                && AreAllHostsPresent(GetExpectedHosts(), _roster.Current.Primaries.Values),
        };
    }

    /// <summary>Sends an announcement to each peer that has not confirmed it, at most once per interval.</summary>
    public void Announce(Leadership leadership, IActorRef replyTo)
    {
        if (leadership != _announced || _announceAt.Count > 2 * _roster.Current.Peers.Length)
            _announceAt.Clear();
        _announced = leadership;
        foreach (var peer in Others.Where(p => Now >= _announceAt.GetValueOrDefault(p.Id)))
        {
            _announceAt[peer.Id] = Now + Interval;
            Select(system, peer.Address).Tell(new VoterQuestion(leadership), replyTo);
        }
    }

    public void OnAnnounced(Address from, VoterStatus status)
    {
        var peer = _roster.Current.Primaries.GetValueOrDefault(status.Host);
        if (peer?.Address == from && _announced?.Supersedes(status.Leadership) == false)
            _announceAt[peer.Id] = TimeSpan.MaxValue;
    }

    private static IEnumerable<HostId> GetAdmittedHosts(Catalogue catalogue) =>
        catalogue
            .Hosts.Where(host => !catalogue.Revoked.Keys.Any(holder => HostNames.Match(holder, host.Value.Name)))
            .Select(host => host.Key);

    private static ActorSelection Select(ActorSystem system, Address address) =>
        system.ActorSelection(new RootActorPath(address) / "user" / VoterActor.Name);

    /// <summary>
    /// A host that lost its data has a new ID. Its old one is gone if another host has its address. A leaving member
    /// counts as absent: it is not queried, and may be about to rejoin as the promoted host.
    /// </summary>
    internal static bool AreAllHostsPresent(IReadOnlyCollection<KnownMember> known, IEnumerable<Peer> peers)
    {
        var present = peers.Where(p => p.IsStaying).ToDictionary(p => p.Host!.Value);
        var addresses = present.Values.Select(p => KnownMembers.HostPort(p.Address.ToString())).ToHashSet();
        return known.Count > 0 && known.All(m => present.ContainsKey(m.Host) || addresses.Contains(m.Address));
    }

    private bool MayNeed(Peer agent) =>
        _lastPolicy is { } policy
        && !policy.Excluded.Contains(agent.Host!.Value)
        && Now >= _passedOverUntil.GetValueOrDefault(agent.Host.Value)
        && policy.MayNeed(GetRack(agent));

    private static Rack? GetRack(Peer peer) =>
        Rack.Create(MemberRoles.GetRack(peer), GetIp(peer.Address) is { } ip ? Prefix.Single(ip) : null);

    private static Ip? GetIp(Address address) => Ip.TryParse(address.Host?.Trim('[', ']'), out var ip) ? ip : null;

    private ImmutableArray<KnownMember> GetExpectedHosts()
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        return VoterPolicy.GetExpectedHosts(
            KnownMembers.GetAll(node.ReadModels),
            host => catalogue.Tombstones.HostRemovals.ContainsKey(host) && !catalogue.Hosts.ContainsKey(host),
            () => KnownMembers.FromCatalogue(node.ReadModels)
        );
    }

    private async Task<VoterStatus?> Ask(Peer peer, VoterQuestion question)
    {
        var answer = Select(system, peer.Address).Ask<VoterAnswer>(question, AnswerTimeout);
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer.IsCompletedSuccessfully && (await answer).Status is var status && status.Host == peer.Host
            ? status
            : null;
    }
}
