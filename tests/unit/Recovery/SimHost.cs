using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Recovery;

internal sealed record Container(NetworkId Network, EndpointId Endpoint, Ip Address);

/// <summary>A simulated host's data directory. A backup copies it; a wipe replaces it with an empty one.</summary>
internal sealed record Disk(HostView View, Catalogue Catalogue, RegistrySnapshot Registry)
{
    /// <summary>Every network ever set up on the host with this data directory. Used only in assertions.</summary>
    public ImmutableHashSet<NetworkId> KnownNetworks { get; init; } = [];

    public ImmutableHashSet<string> KnownRevocations { get; init; } = [];
}

/// <summary>Simulates a host with its containers and data directory, using production logic without actors.</summary>
internal sealed class SimHost
{
    private readonly SimContext _sim;
    private readonly Dictionary<NetworkId, ComparedBlocks> _compared = [];

    public SimHost(SimContext sim, string name)
    {
        (_sim, Name) = (sim, name);
        Disk = EmptyDisk();
        Cluster = new(sim, this);
    }

    public string Name { get; }

    public HostId Id => Disk.View.Host.Id!.Value;

    public Disk Disk { get; set; }

    public Disk? Backup { get; set; }

    public SimCluster Cluster { get; set; }

    public List<Container> Containers { get; } = [];

    public bool IsPartitioned { get; set; }

    public bool IsFenced { get; set; }

    /// <summary>
    /// Whether an operator forcibly removed this host from the cluster and freed its address blocks. While true, the
    /// simulation allows its containers to lose their interfaces.
    /// </summary>
    public bool IsForgotten { get; set; }

    /// <summary>A snapshot of this host's state in transit to the registry. The host keeps working.</summary>
    public HostReport? InFlight { get; set; }

    public SortedMap<NetworkId, HostNetworkState> Networks => Disk.View.Networks;

    public IEnumerable<Container> OrphanedContainers =>
        Containers.Where(c => Networks.GetValueOrDefault(c.Network)?.Holders.ContainsKey(c.Endpoint) != true);

    public ILookup<NetworkId, Ip> Unjournaled => OrphanedContainers.ToLookup(c => c.Network, c => c.Address);

    public Stamp Now => _sim.Now(Id);

    public IEnumerable<Ip> UnjournaledIn(NetworkId id) =>
        CatalogueCheck.GetUnjournaled(Disk.Catalogue, id, Unjournaled);

    public HostReport Report() => HostReport.Create(Disk.View, Disk.Catalogue, Unjournaled);

    public Disk EmptyDisk() =>
        new(
            HostView.Empty.With(HostDecider.Initial with { Id = new(_sim.NewId()) }),
            Catalogue.Empty,
            RegistrySnapshot.Empty
        );

    /// <summary>
    /// Restarts the host on the given data directory and removes endpoints whose containers are gone.
    /// </summary>
    public void Restart(Disk disk)
    {
        (Disk, IsFenced, InFlight) = (disk, true, null);
        _compared.Clear();
        foreach (var (id, network) in Networks)
        {
            foreach (var gone in network.Holders.Keys.Except(Containers.Select(c => c.Endpoint)).Order())
                Try(id, new ReleaseAddresses(Now, gone));
        }
    }

    /// <returns>
    /// False if the host rejects the registry's state as outdated or as missing data that the host has.
    /// </returns>
    public bool Accept(Catalogue catalogue, bool isMerged)
    {
        if (catalogue.IsOlderThan(Disk.Catalogue))
            return false;
        var next = CatalogueCheck.Localize(catalogue, Disk.View, Unjournaled);
        if (!isMerged && !CatalogueCheck.CanReplace(Disk.Catalogue, next, Disk.View))
            return false;
        Disk = Disk with { Catalogue = next, KnownRevocations = Disk.KnownRevocations.Union(next.Revoked.Keys) };
        foreach (var id in Networks.Keys.Where(next.HasRemoved))
            Try(id, new DetachNetwork(Now));
        foreach (var (id, entry) in next.Networks)
        {
            Attach(id, entry.Spec);
            Compare(id, entry);
        }

        return true;
    }

    public void Attach(NetworkId id, NetworkSpec spec)
    {
        if (Networks.ContainsKey(id))
            return;
        Try(id, new AttachNetwork(Now, id, spec, ParentLink.Given(Link("eth0")), Noon));
        Disk = Disk with { KnownNetworks = Disk.KnownNetworks.Add(id) };
    }

    /// <returns>The address, or null if the request was refused.</returns>
    public Ip? Allocate(NetworkId network, EndpointId endpoint, Ip? requested, bool losesGrant = false)
    {
        if (IsFenced || !Networks.ContainsKey(network) || Disk.Catalogue.Tombstones.IsRemoved(network))
            return null;
        var command = new AllocateAddresses(
            Now,
            endpoint,
            endpoint.Value,
            RequestedAddresses.OnePerFamily(requested, null),
            [.. OrphanedContainers.Where(c => c.Endpoint != endpoint).Select(c => c.Address)],
            [],
            TimeSpan.Zero
        )
        {
            Conflicts = Disk.Catalogue.Conflicts,
        };
        if (AddressSelector.FindBlockToClaim(command, Networks[network]) is { } need)
        {
            if (Cluster.Claim(this, network, need) is not { } granted || losesGrant)
                return null;
            Try(network, new ReceiveBlock(Now, granted.Block, granted.Epoch));
            if (Disk.Catalogue.Networks.TryGetValue(network, out var entry))
                Compare(network, entry);
        }

        return Try(network, command) ? Networks[network].Holders[endpoint].Addresses[0] : null;
    }

    public void Stop(Container container)
    {
        Containers.Remove(container);
        Try(container.Network, new ReleaseAddresses(Now, container.Endpoint));
    }

    public void ReleaseIdle(NetworkId id)
    {
        var network = Networks[id];
        if (!IsFenced)
        {
            Try(
                id,
                new SurrenderIdle(
                    Now,
                    [.. network.Blocks.Keys.Where(b => !UnjournaledIn(id).Any(b.Contains))],
                    TimeSpan.Zero,
                    [network.Spec!.Subnets[0].Prefix]
                )
            );
        }
    }

    public bool Try(NetworkId id, HostNetworkCommand command)
    {
        var state = Networks.GetValueOrDefault(id, HostNetworkDecider.Initial);
        if (HostNetworkDecider.Decide(command, state) is not Decision<HostNetworkEvent>.Accepted accepted)
            return false;
        foreach (var @event in accepted.Events)
        {
            state = HostNetworkDecider.Evolve(state, @event);
            if (!state.Lost.IsEmpty && !IsForgotten)
                Assert.Fail($"a container on {Name} lost its link in {state.Lost.Keys.First()}");
            Disk = Disk with { View = Disk.View.With(id, state) };
        }

        if (command is LoseBlock)
        {
            Containers
                .FindAll(c => state.Holders.ContainsKey(c.Endpoint) && state.FindBlock(c.Address) is null)
                .ForEach(Stop);
        }

        return true;
    }

    private void Compare(NetworkId id, CatalogueEntry entry)
    {
        var blocks = _compared.GetValueOrDefault(id, ComparedBlocks.Empty).GetBlocksToCheck(Networks[id], entry);
        _compared[id] = ComparedBlocks.Create(Id, Networks[id], entry, blocks);
        if (blocks.IsEmpty)
            return;
        var unjournaled = UnjournaledIn(id);
        foreach (var command in BlockCheck.GetCommands(Now, Networks[id], entry, blocks, unjournaled))
        {
            if (
                (_sim.Bug, command)
                is not (

                    (Bug.LoansNotDerived, RecordLoan)
                    or
                    (Bug.BlockNotDerived, ReceiveBlock { IsRecovered: true, Block.IsSingle: false })
                )
            )
            {
                Try(id, command);
            }
        }

        if (!IsFenced && Cluster.Serves(this))
        {
            Cluster.Try(
                id,
                new ReleaseBlocks(
                    Now,
                    [
                        .. BlockCheck
                            .FindOrphanedClaims(Id, Networks[id], entry, blocks)
                            .Where(c => !unjournaled.Any(c.Block.Contains)),
                    ]
                )
            );
        }
    }
}
