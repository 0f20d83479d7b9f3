using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Simulates a registry and its hosts, using the production decision and merge logic without actors.</summary>
internal sealed class SimCluster(SimContext sim, SimHost founder)
{
    private readonly Dictionary<HostId, HostReport> _reports = [];
    private readonly HashSet<HostId> _registered = [];
    private (RegistrySnapshot? Of, Catalogue Catalogue) _published;

    public Guid Id { get; } = sim.NewId();

    public SimHost RegistryHost { get; set; } = founder;

    public List<SimHost> Hosts { get; } = [founder];

    /// <summary>
    /// Whether some host may hold addresses that the others do not know about. This happens when it comes from another
    /// cluster, or when the cluster loses all records of it while it is unreachable. Until all hosts synchronise,
    /// duplicate addresses can be reported but not prevented.
    /// </summary>
    public bool IsSplit { get; set; }

    public RegistrySnapshot Registry
    {
        get => RegistryHost.Disk.Registry;
        set => RegistryHost.Disk = RegistryHost.Disk with { Registry = value };
    }

    public RegistryState State => Registry.State;

    public Catalogue Catalogue
    {
        get
        {
            if (!ReferenceEquals(_published.Of, Registry))
            {
                var listed = State.Networks.Keys.ToSortedMap(n => n, n => Registry.Networks[n].State.ToEntry());
                _published = (Registry, State.ToCatalogue(Registry.Version, listed));
            }

            return _published.Catalogue;
        }
    }

    public bool Reaches(SimHost host) => host == RegistryHost || (!host.IsPartitioned && !RegistryHost.IsPartitioned);

    public bool Serves(SimHost host) =>
        Reaches(host) && !State.IsInRecovery && _registered.Contains(host.Id) && State.Hosts.ContainsKey(host.Id);

    public void StartRegistry(bool needsRecovery)
    {
        DropReports();
        _registered.Clear();
        Try(new InitializeCluster(RegistryHost.Now, Id, 0, Id));
        if (needsRecovery)
            Try(new BeginRegistryRecovery(RegistryHost.Now, "test", Registry.Version));
    }

    public void DropReports()
    {
        _reports.Clear();
        Hosts.ForEach(h => h.InFlight = null);
    }

    /// <summary>
    /// Registers a host: it sends its state to the registry if needed, receives the cluster state, and records running
    /// containers that are missing from its journal.
    /// </summary>
    /// <param name="crashes">Whether the registry crashes between writing the networks' journals and its own.</param>
    public void Register(SimHost host, bool crashes = false)
    {
        if (!Reaches(host))
            return;
        var isNew = !State.Hosts.ContainsKey(host.Id);
        Try(new RegisterHost(host.Now, host.Name, 1) { Machine = host.Name });
        if (
            State.IsInRecovery
            || isNew
            || State.GetEarlierIdentities(host.Id).Any()
            || !host.Accept(Catalogue, isMerged: false)
            || IsInConflict(host.Id)
            || CatalogueCheck.FindInconsistentNetworks(host.Disk.Catalogue, host.Disk.View, host.Unjournaled).Any()
        )
        {
            if (!State.IsInRecovery || !_reports.ContainsKey(host.Id))
                _reports[host.Id] = WithBug(host.InFlight ?? host.Report());
            host.InFlight = null;
            Merge(crashes);
            if (State.IsInRecovery || crashes || !host.Accept(Catalogue, isMerged: true))
                return;
        }

        _registered.Add(host.Id);
        (host.IsFenced, host.InFlight) = (false, null);
        foreach (var orphan in host.OrphanedContainers.ToList())
            host.Allocate(orphan.Network, orphan.Endpoint, orphan.Address);
    }

    public void Merge(bool crashes = false)
    {
        var (now, before, context) = (
            RegistryHost.Now,
            Registry,
            new MergeContext([.. Hosts.Where(Reaches).Select(h => h.Id)])
        );
        var result = RegistryMerge.Run(now, before, _reports.Values, context);
        if (crashes)
        {
            Registry = result.NetworkEvents.Aggregate(before, (r, n) => n.Aggregate(r, (s, e) => s.Apply(n.Key, e)));
            StartRegistry(needsRecovery: false);
            Merge();
            return;
        }

        Registry = result.After;
        if (!State.IsInRecovery)
            CheckCooldowns();
        foreach (var @event in result.RegistryEvents.Concat<object>(result.NetworkEvents.SelectMany(n => n)))
            sim.Count(((@event as TombstoneRecorded)?.Tombstone ?? @event).GetType().Name);
        if (State.IsInRecovery)
        {
            if (!before.State.IsInRecovery)
                DropReports();
            return;
        }

        IsSplit |= before.State.IsInRecovery && Hosts.Exists(h => !_reports.ContainsKey(h.Id));
        foreach (var (host, _) in _reports.Where(r => !IsInConflict(r.Key) || r.Value.Catalogue.Cluster != Id).ToList())
            _reports.Remove(host);
    }

    public void Forget(HostId host)
    {
        Try(new ForgetHost(RegistryHost.Now, host));
        _reports.Remove(host);
        Merge();
        foreach (var network in Registry.Networks.Keys)
            Try(network, new TakeBlocks(RegistryHost.Now, host));
    }

    public Claim? Claim(SimHost host, NetworkId network, BlockNeed need)
    {
        var claim = new ClaimBlock(
            host.Now,
            need.Subnet,
            need.RequestedAddress,
            TimeSpan.Zero,
            host.Networks[network].LastEpoch
        )
        {
            Conflicts = State.Conflicts,
        };
        if (!Serves(host) || claim.LastSeenEpoch > StateOf(network).Granted.GetValueOrDefault(host.Id))
            return null;
        if (StateOf(network).FindLender(claim) is not { } lender)
            return Try(network, claim) ? StateOf(network).FindGrant(claim) : null;

        Try(network, new OfferAddress(claim.Stamp, claim));
        var loan = StateOf(network).Loans[need.RequestedAddress!.Value];
        var agrees =
            Find(lender) is { IsFenced: false } owner
            && owner.Try(
                owner.Disk.Catalogue.GetKey(State.Tombstones.Resolve(network)),
                new LendOutAddress(
                    owner.Now,
                    loan.Address,
                    loan.To,
                    loan.Epoch,
                    [.. owner.OrphanedContainers.Select(c => c.Address)]
                )
            );
        Try(
            network,
            agrees
                ? new LendAddress(claim.Stamp, loan.Address, loan.Epoch)
                : new ReturnAddress(claim.Stamp, loan.Address, loan.Epoch)
        );
        sim.Count(agrees ? "Loan" : "RefusedLoan");
        return agrees ? StateOf(network).FindGrant(claim) : null;
    }

    public bool Remove(NetworkId id)
    {
        var claimants = StateOf(id).GetClaimants().ToList();
        if (!StateOf(id).Exists || !claimants.TrueForAll(TrySurrender))
            return false;
        foreach (var host in claimants)
            Try(id, new ReleaseBlocks(sim.Now(host), [.. StateOf(id).GetClaims(host)]));
        Assert.True(Try(id, new RemoveNetwork(RegistryHost.Now)));
        Try(new FreeNetworkName(RegistryHost.Now, id, Registry.Journal(id).Events));
        if (!State.Conflicts.IsEmpty)
            Merge();
        return true;

        bool TrySurrender(HostId claimant) =>
            Find(claimant) is { } host
            && host.Disk.Catalogue.Cluster == Id
            && !host.UnjournaledIn(id).Any()
            && host.Try(host.Disk.Catalogue.GetKey(id), new SurrenderBlocks(host.Now));
    }

    public NetworkState StateOf(NetworkId network) => Registry.Journal(State.Tombstones.Resolve(network)).State;

    public bool Try(RegistryCommand command)
    {
        if (RegistryDecider.Decide(command, State) is not Decision<RegistryEvent>.Accepted accepted)
            return false;
        foreach (var @event in accepted.Events)
            Registry = Registry.Apply(@event);
        return true;
    }

    public bool Try(NetworkId network, NetworkCommand command)
    {
        if (NetworkDecider.Decide(command, StateOf(network)) is not Decision<NetworkEvent>.Accepted accepted)
            return false;
        foreach (var @event in accepted.Events)
            Registry = Registry.Apply(State.Tombstones.Resolve(network), @event);
        return true;
    }

    /// <summary>A revocation that a host reported still applies, unless the prefix has been claimed since.</summary>
    private void CheckCooldowns()
    {
        foreach (var (id, entry) in _reports.Values.SelectMany(r => r.Catalogue.Networks))
        {
            var state = StateOf(id);
            foreach (var (prefix, revoked) in entry.Cooldowns.Where(c => c.Value.ByForce && state.Exists))
            {
                sim.Count("Cooldown");
                Assert.True(
                    state.Owners.ContainsKey(prefix)
                        || state.Cooldowns.GetValueOrDefault(prefix)?.Since >= revoked.Since,
                    $"the cooldown of {prefix} was lost"
                );
            }
        }
    }

    private SimHost? Find(HostId host) => Hosts.Find(h => h.Id == host && Reaches(h));

    private bool IsInConflict(HostId host) => State.Conflicts.Any(c => c.Hosts.Contains(host));

    /// <summary>Alters a host's state report to reproduce the version 0.9 bug named by <c>sim.Bug</c>.</summary>
    private HostReport WithBug(HostReport report)
    {
        var seen = report.Catalogue;
        if (sim.Bug == Bug.AbsenceDeletes && seen.Version > Registry.Version)
        {
            var absent = State.Networks.Where(n => !seen.Networks.ContainsKey(n.Key));
            return report with
            {
                Catalogue = seen with
                {
                    Tombstones = Tombstones.Create(absent.Select(n => new RemovedNetwork(n.Key, n.Value.Name, Noon))),
                },
            };
        }

        if (sim.Bug != Bug.RecreatedNetworkSkipped)
            return report;
        var recreated = seen.Networks.Where(n =>
            State.FindByName(n.Value.Spec.Name) is { } old && seen.Tombstones.IsRemoved(old)
        );
        return report with
        {
            Catalogue = seen with
            {
                Tombstones = recreated.Aggregate(seen.Tombstones, (all, n) =>
                    all.With(new RemovedNetwork(n.Key, n.Value.Spec.Name, Noon))
                ),
            },
        };
    }
}
