using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>
/// Simulates three machines that start standalone and then go through normal use, cluster merges and data loss. Message
/// loss and reordering are covered by <see cref="Deciding.OwnershipWorld"/>.
/// </summary>
internal sealed class RecoveryWorld
{
    public const int HostCount = 3;

    private const int MaxRounds = 12;

    /// <summary>
    /// Equal, conflicting and disjoint network definitions. The subnets are tiny so that hosts compete for addresses.
    /// </summary>
    private static readonly NetworkSpec[] Specs =
    [
        .. Enumerable.Repeat(Spec("10.1.0.0/28", "parent=eth0 block_size=30", name: "web"), 4),
        Spec("10.1.0.0/28", "parent=eth0 block_size=30 mtu=1400", name: "web"),
        Spec("10.1.0.8/29", "parent=eth0 block_size=30", name: "half"),
        Spec("10.2.0.0/28", "parent=eth0 block_size=29", name: "db"),
        Spec("10.3.0.0/29", "parent=eth0 block_size=32", name: "tiny"),
    ];

    private readonly SimContext _sim;
    private readonly SimHost[] _hosts;
    private readonly HashSet<NetworkId> _removedByUser = [];
    private readonly HashSet<string> _allowedByUser = [];

    public RecoveryWorld(SimContext sim)
    {
        _sim = sim;
        _hosts = [.. Enumerable.Range(0, HostCount).Select(n => new SimHost(sim, $"h{n}"))];
        foreach (var host in _hosts)
        {
            host.Cluster.StartRegistry(needsRecovery: false);
            host.Cluster.Register(host);
        }
    }

    public IReadOnlyList<SimHost> Hosts => _hosts;

    public void Apply(HistoryStep step)
    {
        var (host, choice) = (_hosts[step.Host], step.Choice);
        var cluster = host.Cluster;
        switch (step.Act)
        {
            case Act.Create or Act.Remove or Act.Recover or Act.Revoke or Act.Allow when cluster.Serves(host):
                Administer(step.Act, host, choice);
                break;
            case Act.Join or Act.JoinFixed when !host.Networks.IsEmpty:
                Join(host, choice, isFixed: step.Act == Act.JoinFixed);
                break;
            case Act.Leave when host.Containers.Count > 0:
                host.Stop(Pick(host.Containers, choice));
                break;
            case Act.ReleaseIdle when !host.Networks.IsEmpty:
                host.ReleaseIdle(Pick(host.Networks.Keys, choice));
                break;
            case Act.Backup:
                Subset(host, choice).ForEach(h => h.Backup = h.Disk);
                break;
            case Act.Restore:
                Subset(host, choice).FindAll(h => h.Backup is not null).ForEach(h => Restart(h, h.Backup!));
                break;
            case Act.Wipe:
                Subset(host, choice).ForEach(h => Restart(h, h.EmptyDisk()));
                break;
            case Act.Failover when cluster.RegistryHost.Backup is { } replica:
                cluster.Registry = replica.Registry;
                cluster.StartRegistry(needsRecovery: true);
                break;
            case Act.Promote:
                cluster.RegistryHost = host;
                cluster.StartRegistry(needsRecovery: true);
                break;
            case Act.Forget when host != cluster.RegistryHost: // the machine is off, so its containers are gone
                host.Containers.Clear();
                host.Restart(host.Disk);
                (host.IsPartitioned, host.IsForgotten) = (true, true);
                cluster.Forget(host.Id);
                break;
            case Act.Cut or Act.Heal:
                host.IsPartitioned = step.Act == Act.Cut;
                break;
            case Act.Merge when Pick(_hosts, choice).Cluster is var target && target != cluster:
                Merge(cluster, target, isForced: choice % 4 == 3);
                break;
            case Act.Report when cluster.Reaches(host):
                host.InFlight = host.Report();
                break;
            case Act.Register:
                cluster.Register(host, crashes: choice % 8 == 7);
                break;
            case Act.Receive when cluster.Reaches(host) && !cluster.State.IsInRecovery:
                host.Accept(cluster.Catalogue, isMerged: false);
                break;
            case Act.Settle:
                Settle(cluster);
                break;
        }
    }

    /// <summary>
    /// Ends all network partitions and checks the invariants, then applies the suggested fix for each reported
    /// conflict.
    /// </summary>
    public void Finish()
    {
        Array.ForEach(_hosts, h => h.IsPartitioned = false);
        foreach (var cluster in _hosts.Select(h => h.Cluster).Distinct())
        {
            for (var round = 0; ; round++)
            {
                Settle(cluster);
                Assert.False(cluster.State.IsInRecovery, "the registry never finished its recovery");
                cluster.Hosts.ForEach(CheckHost);
                if (cluster.State.Conflicts is not [var conflict, ..])
                    break;
                Assert.True(round < MaxRounds * 2, $"the suggested fix did not resolve: {conflict.Text}");
                _sim.Count($"{conflict.Kind}Conflict");
                Resolve(cluster, conflict);
            }
        }
    }

    private void Administer(Act act, SimHost host, int choice)
    {
        var (cluster, id, holder) = (host.Cluster, NetworkId.From(_sim.NewId()), $"user{choice % 2}");
        switch (act)
        {
            case Act.Create
                when Pick(Specs, choice) is var spec && cluster.Try(new ReserveNetwork(host.Now, id, spec, [])):
                cluster.Try(id, new CreateNetwork(host.Now, id, spec));
                host.Attach(id, spec);
                break;
            case Act.Remove when !cluster.Registry.Networks.IsEmpty:
                Remove(cluster, Pick(cluster.Registry.Networks.Keys, choice));
                break;
            case Act.Recover when !cluster.State.RemovedNetworks.IsEmpty:
                cluster.Try(
                    new RecoverNetwork(
                        host.Now,
                        Pick(cluster.State.RemovedNetworks.Order(), choice),
                        id,
                        cluster.Registry.Version
                    )
                );
                cluster.DropReports();
                break;
            case Act.Revoke:
                cluster.Try(new RevokeAccess(host.Now, holder));
                break;
            case Act.Allow when cluster.State.Revoked.ContainsKey(holder):
                cluster.Try(new AllowAccess(host.Now, holder));
                _allowedByUser.Add(holder);
                break;
        }

        if (!cluster.State.IsInRecovery && choice % 5 != 4)
            host.Accept(cluster.Catalogue, isMerged: false);
    }

    private void Join(SimHost host, int choice, bool isFixed)
    {
        var (network, endpoint) = (Pick(host.Networks.Values, choice), EndpointId.From(_sim.NewId()));
        Ip? requested = isFixed ? network.Spec!.Subnets[0].Prefix.First.Offset((ulong)(2 + (choice % 7))) : null;
        if (host.Allocate(network.Network, endpoint, requested, losesGrant: choice % 11 == 10) is not { } address)
            return;
        _sim.Count(host.Cluster.IsSplit ? "JoinWhileSplit" : "Join");
        if (!host.Cluster.IsSplit && HostsUsing(host.Cluster, address).FirstOrDefault() is { } other)
            Assert.Fail($"{address} was allocated twice, on {other.Name} and {host.Name}");
        host.Containers.Add(new(network.Network, endpoint, address));
    }

    private void Remove(SimCluster cluster, NetworkId id)
    {
        if (cluster.Remove(id))
            _removedByUser.UnionWith(cluster.Catalogue.GetIds(id));
    }

    /// <param name="isForced">Whether to merge despite conflicts, as if they arose after the pre-merge check.</param>
    private void Merge(SimCluster joining, SimCluster target, bool isForced)
    {
        var preview = MergePreview.Compute(
            target.RegistryHost.Now,
            target.Hosts.ConvertAll(h => h.Report()),
            joining.Hosts.ConvertAll(h => h.Report())
        );
        if (!isForced && !preview.Conflicts.IsEmpty)
        {
            _sim.Count("RefusedMerge");
            return;
        }

        joining.DropReports();
        joining.Hosts.ForEach(h => h.Cluster = target);
        target.Hosts.AddRange(joining.Hosts);
        target.IsSplit = true;
    }

    private static void Restart(SimHost host, Disk disk)
    {
        host.Restart(disk);
        if (host == host.Cluster.RegistryHost)
            host.Cluster.StartRegistry(needsRecovery: true);
    }

    /// <summary>Lets the reachable hosts register until nothing changes any more.</summary>
    private static void Settle(SimCluster cluster)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var before = Progress();
            cluster.Hosts.ForEach(h => cluster.Register(h));
            if (round == 0 || before != Progress())
                continue;
            if (!cluster.State.IsInRecovery && cluster.Hosts.TrueForAll(cluster.Reaches))
            {
                cluster.IsSplit = false;
                cluster.Hosts.ForEach(h => h.IsForgotten = false);
            }

            return;
        }

        Assert.Fail("the cluster does not converge");

        (long, long) Progress() =>
            (cluster.Registry.Version, cluster.Hosts.Sum(h => h.Disk.View.Events + h.Disk.Catalogue.Version));
    }

    private void CheckHost(SimHost host)
    {
        var (cluster, catalogue) = (host.Cluster, host.Disk.Catalogue);
        Assert.True(
            !host.IsFenced && (catalogue.Cluster, catalogue.Version) == (cluster.Id, cluster.Registry.Version),
            "a host is out of date"
        );
        foreach (var id in host.Disk.KnownNetworks.Where(n => !cluster.StateOf(n).Exists))
        {
            Assert.True(
                _removedByUser.Contains(catalogue.Tombstones.Resolve(id)),
                $"a network that {host.Name} knew was lost"
            );
        }

        Assert.True(
            host.Disk.KnownRevocations.Except(_allowedByUser).All(catalogue.Revoked.ContainsKey),
            "a revocation was lost"
        );
        foreach (var container in host.Containers)
        {
            var address = Prefix.Single(container.Address);
            if (catalogue.Conflicts.Any(c => c.Covers(address)))
                continue;
            Assert.True(
                HostsUsing(cluster, container.Address).Count() == 1,
                $"{address} is in use twice, and no conflict is reported"
            );

            // After two networks merge, a container link may still carry the discarded network ID. It keeps its
            // address, but cannot be added back to the journal.
            var network = catalogue.GetKey(container.Network);
            Assert.True(
                network != container.Network || !host.OrphanedContainers.Contains(container),
                $"{address} on {host.Name} was not adopted"
            );
            Assert.True(
                catalogue.Networks.GetValueOrDefault(network)?.FindOwner(address)?.Host == host.Id,
                $"{address} on {host.Name} has no route"
            );
        }
    }

    private void Resolve(SimCluster cluster, Conflict conflict)
    {
        var containers = cluster
            .Hosts.SelectMany(h => h.Containers.Select(c => (Host: h, Container: c)))
            .Where(c =>
                cluster.State.Tombstones.Resolve(c.Container.Network)
                == cluster.State.Tombstones.Resolve(conflict.Network)
            );
        var stopped = (
            conflict.Kind == ConflictKind.Block
                ? containers.GroupBy(c => c.Container.Address).SelectMany(g => g.Skip(1))
                : containers
        ).ToList();
        stopped.ForEach(c => c.Host.Stop(c.Container));
        if (conflict.Kind == ConflictKind.Network)
            Remove(cluster, conflict.Network);
        else
            Assert.True(stopped.Count > 0, $"a conflict was reported, but affects no container: {conflict.Text}");
    }

    private List<SimHost> Subset(SimHost host, int choice) =>
        [.. _hosts.Where((h, n) => h == host || (choice % 2 == 1 && (choice & (2 << n)) != 0))];

    private static IEnumerable<SimHost> HostsUsing(SimCluster cluster, Ip address) =>
        cluster.Hosts.SelectMany(h => h.Containers.Where(c => c.Address == address).Select(_ => h));

    private static T Pick<T>(IEnumerable<T> items, int choice) => items.ElementAt(choice % items.Count());
}
