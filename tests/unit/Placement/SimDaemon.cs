using System.Collections.Immutable;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>One process. Stands in for HostActor, and for ClusterSupervisor with its RegistryRole.</summary>
internal sealed class SimDaemon
{
    private readonly Queue<Action> _writes = [];
    private RegistryData _unsaved;
    private RegistryMode? _decided;
    private bool _wasAccepted;
    private string? _joinTarget;
    private int _reconnectAt;
    private int _registerAt;
    private Roster? _reviewed;

    public SimDaemon(SimMachine machine)
    {
        (Machine, Commands) = (machine, new(this));
        _unsaved = Catalogue = machine.Disk.Catalogue;
        Apply(new StartHost(new(default, Host.Id ?? new(World.NewId())), "boot", machine.File));
    }

    public SimMachine Machine { get; }

    public SimCommands Commands { get; }

    public SimConnection? Connection { get; private set; }

    public RegistryData Catalogue { get; private set; }

    /// <summary>The number of registrations that have ended, and the registry that accepted the last one.</summary>
    public (long Count, SimRegistry? AcceptedBy, bool IsRecovering) Registration { get; private set; }

    public bool IsStopping { get; private set; }

    public PlacementWorld World => Machine.World;

    public HostState Host => Machine.Disk.Host;

    public HostId Id => Machine.Id;

    public Stamp Stamp => new(DateTimeOffset.UnixEpoch + Ticks.ToTime(World.Now + Machine.ClockOffset), Id);

    /// <summary>The roster that commands see, or null while this host is in no cluster.</summary>
    public Roster? Roster => Connection is { IsAdmitted: true, IsClosing: false } open ? open.Roster : null;

    public ImmutableArray<KnownMember> KnownMembers =>
        Host.Cluster is { Members.IsEmpty: false } known ? known.Members : Catalogue.Members;

    public void Tick()
    {
        for (var count = Machine.IsDiskReady ? _writes.Count : 0; count > 0; count--)
            _writes.Dequeue()();
        if (Connection is null && IsStopping)
        {
            Machine.Kill();
            return;
        }

        if (Connection is null && World.Now >= _reconnectAt)
            Open();
        Connection?.Tick();
        var isDue = (World.Now + Machine.Number) % Ticks.Second == 0;
        if (Connection is { IsClosing: false, Roster: { Self: not null } roster } && (isDue || roster != _reviewed))
            ReviewMembers(_reviewed = roster);
        if (Connection is { IsAdmitted: true } && World.Now >= _registerAt)
            Register();
        if (isDue)
            Save();
        Commands.Tick();
    }

    public void Stop()
    {
        IsStopping = true;
        Connection?.Close();
    }

    /// <summary>Reconnects after a delay. A graceful close takes up to two seconds first.</summary>
    public void Close(string reason, string? joinTarget = null)
    {
        World.Log($"{Machine} reconnects: {reason}");
        _joinTarget = joinTarget;
        Connection?.Close();
    }

    public void OnClosed(int delay) => (Connection, _reconnectAt) = (null, World.Now + delay + World.Random.Next(2));

    public void Receive(RegistryData catalogue)
    {
        if (catalogue.Cluster != Catalogue.Cluster || catalogue.Version > Catalogue.Version)
            Catalogue = catalogue;
    }

    /// <summary>Journals a command in a later tick, unless the process ends first.</summary>
    public void Journal(HostCommand command, Action? then = null) =>
        _writes.Enqueue(() =>
        {
            Apply(command);
            then?.Invoke();
        });

    /// <summary>Journals the cluster, and keeps the old list of hosts until the registry sends a current one.</summary>
    public void Remember(Guid cluster, long term, ImmutableArray<HostId> voters)
    {
        var isCurrent = Catalogue.Cluster == (cluster == default ? Host.Cluster?.Id : cluster);
        var hasMembers = _wasAccepted && isCurrent && Roster?.Registry is not null;
        var members = hasMembers ? [.. Catalogue.Members] : Host.Cluster?.Members ?? [];
        if (cluster != default || (hasMembers && members != Host.Cluster!.Members))
            Journal(new RememberCluster(Stamp, cluster, term, members) { Voters = voters });
    }

    /// <summary>Journals a registering host before it is accepted, unless voters exclude a second registry.</summary>
    /// <returns>False if the disk is not ready.</returns>
    public bool StoreMembers(HostId host, RegistryData registry)
    {
        if (Host.Voters.Length > 1 || Host.Cluster?.Members.Any(m => m.Host == host) == true)
            return true;
        if (!Machine.IsDiskReady)
            return false;
        for (var count = _writes.Count; count > 0; count--)
            _writes.Dequeue()();
        Receive(registry);
        Apply(new RememberCluster(Stamp, default, 0, registry.Members));
        return true;
    }

    /// <summary>Gives up the registry role, because a member reports that another host has taken over.</summary>
    public void StepDown(Promotion? successor)
    {
        _decided = new RegistryMode.Replaced();
        Journal(successor is null ? new AllowRegistry(Stamp, IsAllowed: false) : new RecordPromotion(Stamp, successor));
        Close("it steps down");
    }

    /// <summary>Validates and journals a forced promotion of this host.</summary>
    public void Force(Action<Refusal?> onEnded)
    {
        if (Connection is not { IsClosing: false, Roster: var roster })
        {
            onEnded(new(RefusalCodes.RegistryUnreachable, "not connected"));
            return;
        }

        var check = new PromotionCheck
        {
            KnowsCluster = !KnownMembers.IsEmpty,
            IsShared = Machine.UsesDatabase,
            HasDatabase = true,
            IsPlanned = roster.Registry is { Status: MemberStatus.Up },
            Missing = GetMissing(),
        };
        if (check.Evaluate() is { } refusal)
        {
            onEnded(refusal);
            return;
        }

        var promotion = RegistryPlacement.CreatePromotion(Id, Host, roster.Promotions);
        if (Machine.UsesDatabase)
            Rejoin();
        else
            Journal(new RecordPromotion(Stamp, promotion), Rejoin);

        void Rejoin()
        {
            _decided = new RegistryMode.Promoted(promotion);
            World.Checker.OnPromoted();
            Close($"it is promoted to term {promotion.Term}");
            onEnded(null);
        }
    }

    public bool Sees(HostId host) => host == Id || Roster?.Primaries.ContainsKey(host) == true;

    public ImmutableArray<string> GetMissing() => [.. KnownMembers.Where(m => !Sees(m.Host)).Select(m => m.Name)];

    /// <summary>Returns the registry that this host's requests reach now, or null.</summary>
    public SimRegistry? FindRegistry() =>
        Roster?.Registry is { } peer
        && World.Find(peer) is { Registry.IsStarted: true } host
        && World.Exchange(Machine, host.Machine)
            ? host.Registry
            : null;

    private void Apply(HostCommand command)
    {
        var events = ((Decision<HostEvent>.Accepted)HostDecider.Decide(command, Host)).Events;
        if (!events.IsEmpty)
            Machine.Disk = Machine.Disk with { Host = events.Aggregate(Host, HostDecider.Evolve) };
    }

    private void Open()
    {
        var choice = Machine.Placement.ChooseRole(Host, Machine.UsesDatabase || Machine.IsConfigured, _decided);
        if (choice.IsMoveObsolete)
            Journal(new AllowRegistry(Stamp, IsAllowed: true));
        Connection = new(this, choice, _joinTarget is null ? Machine.Seeds : Machine.Seeds.Add(_joinTarget));
        (_joinTarget, _registerAt) = (null, 0);
    }

    private void ReviewMembers(Roster roster)
    {
        _decided = _decided as RegistryMode.Replaced;
        var members = roster.Members.RemoveAll(m => !m.HasRole(MemberRoles.Registry));
        var holders = ImmutableArray.CreateRange(members, m => RegistryRole.Describe(m, roster.Self!));
        var step = Machine.Placement.Review(Host, holders);
        if (step.Record is { } promotion && promotion != Host.Promotion)
            Journal(new RecordPromotion(Stamp, promotion));
        if (!step.Down.IsEmpty)
            Connection!.Gossip.Down(m => members.Contains(m) && step.Down.Contains(holders[members.IndexOf(m)]));
        if (step.Rejoins)
        {
            _decided = step.StepsDown ? new RegistryMode.Replaced() : _decided;
            Close("another host was promoted");
        }
        else if (Connection!.FindMismatch() is { } mismatch)
        {
            Close(mismatch);
        }
        else
        {
            Connection.IsAdmitted = true;
            Remember(default, 0, []);
        }
    }

    private void Register()
    {
        if (FindRegistry() is not { } registry || registry.Register(this) is not { } isAccepted)
            return;
        Registration = (Registration.Count + 1, isAccepted ? registry : null, !isAccepted);
        _registerAt = World.Now + (isAccepted ? 5 : 1) * Ticks.Second;
        if (!isAccepted)
            return;
        _wasAccepted = true;
        Receive(registry.Data);
        Remember(registry.Data.Cluster, registry.Data.Term, []);
        if (Host.MustConfirm)
            Journal(new ConfirmHost(Stamp, 0));
    }

    /// <summary>Stores the catalogue, and an enrolled host's seeds, up to a second after they have changed.</summary>
    private void Save()
    {
        if (ReferenceEquals(_unsaved, Catalogue) || Registration.AcceptedBy is null && World.IsEnrolled)
            return;
        var catalogue = _unsaved = Catalogue;
        _writes.Enqueue(() =>
        {
            Machine.Disk = Machine.Disk with { Catalogue = catalogue };
            var peers = catalogue.Members.Select(m => m.Address).Except([Machine.Address]).Take(3).ToList();
            if (World.IsEnrolled && !Machine.Seeds.IsEmpty)
                Machine.Seeds = Machine.IsConfigured || peers.Count == 0 ? [Machine.Address, .. peers] : [.. peers];
        });
    }
}
