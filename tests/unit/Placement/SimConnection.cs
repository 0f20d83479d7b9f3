using System.Collections.Immutable;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>One cluster connection. Stands in for ClusterSystem.</summary>
internal sealed class SimConnection
{
    private const int LeaveTimeout = 2 * Ticks.Second;

    private readonly int _openedAt;
    private (List<Peer>? Peers, Leadership? Leadership, Roster? Value) _roster;
    private (Roster? Roster, string? Text) _mismatch;
    private int? _closesAt;

    public SimConnection(SimDaemon daemon, RoleChoice role, ImmutableArray<string> seeds)
    {
        (Daemon, Role, UsesDatabase) = (daemon, role, daemon.Machine.UsesDatabase);
        _openedAt = World.Now + Machine.ClockOffset;
        var storage = UsesDatabase ? MemberRoles.PostgresRegistry : MemberRoles.SqliteRegistry;
        ImmutableArray<string> roles = [MemberRoles.Host(daemon.Id), MemberRoles.ProtocolRole(storage)];
        if (role.HasRole)
            roles = roles.Add(MemberRoles.Registry);
        if (role is { HasRole: true, Promotion: { } promotion })
            roles = roles.Add(MemberRoles.PromotionRole(promotion));
        roles = roles.AddRange(MemberRoles.Common);
        Peer = new(new(Machine.AkkaAddress, World.NextNumber()), string.Join(' ', roles), 0);
        (Gossip, Membership, Replica, Voter) = (new(this), new(this, seeds), new(this), new(this));
    }

    public SimDaemon Daemon { get; }

    public RoleChoice Role { get; }

    public bool UsesDatabase { get; }

    public Peer Peer { get; }

    public SimGossip Gossip { get; }

    public SimMembership Membership { get; }

    public SimReplica Replica { get; }

    public SimVoter Voter { get; }

    /// <summary>The registry, or null if it does not run here.</summary>
    public SimRegistry? Registry { get; set; }

    public Leadership? Leadership { get; set; }

    public bool IsAdmitted { get; set; }

    public bool IsClosing => _closesAt is not null;

    public bool IsOpen => Machine.Connection == this;

    public SimMachine Machine => Daemon.Machine;

    public PlacementWorld World => Daemon.World;

    /// <summary>The time since the connection was opened, by the machine's clock.</summary>
    public TimeSpan Now => Ticks.ToTime(World.Now + Machine.ClockOffset - _openedAt);

    public Roster Roster
    {
        get
        {
            if (Gossip.Peers is var peers && (peers != _roster.Peers || Leadership != _roster.Leadership))
                _roster = (peers, Leadership, new(peers, Peer.Id, Leadership));
            return _roster.Value!;
        }
    }

    public string? FindMismatch()
    {
        if (_mismatch.Roster != Roster)
            _mismatch = (Roster, MemberCompatibility.FindMismatch(Roster.Self!, Roster));
        return _mismatch.Text;
    }

    /// <summary>Leaves the cluster. The actors keep running until that is confirmed or times out.</summary>
    public void Close()
    {
        _closesAt ??= World.Now + (Gossip.Founder is null ? 0 : LeaveTimeout);
        if (Gossip.Founder is not null)
            Gossip.Leave();
    }

    /// <summary>Closes without leaving, after the other members have removed this one.</summary>
    public void Abort()
    {
        World.Log($"{Machine} reconnects: it was removed");
        Daemon.OnClosed(3 * Ticks.Second);
    }

    public void Tick()
    {
        Gossip.Tick();
        if (IsClosing && (World.Now >= _closesAt || Gossip.Status is MemberStatus.Exiting or MemberStatus.Removed))
        {
            Daemon.OnClosed(Ticks.Second);
            return;
        }

        if (UsesDatabase)
        {
            Registry =
                IsAdmitted && Roster.Oldest is { } oldest && oldest == Roster.Self ? Registry ?? new(this) : null;
        }
        else
        {
            Replica.Tick();
            Voter.Tick();
        }

        Registry?.Tick();
        if (!IsClosing && (World.Now + Machine.Number) % 2 == 0)
            Membership.Tick();
    }
}
