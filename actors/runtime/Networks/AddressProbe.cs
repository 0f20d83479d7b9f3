using System.Collections.Immutable;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Prevents the allocation of addresses that are in use elsewhere. A host that was declared dead or lost its data
/// directory may still have running containers, so the addresses of its former blocks are probed when those are granted
/// to this host.
/// </summary>
internal sealed class AddressProbe(IHostNetwork network, NodeContext node, NetlinkWorkerPool netlink)
{
    private int _running;

    /// <param name="requested">The address that the block was claimed for, if any.</param>
    /// <returns>
    /// The addresses in use with their MAC addresses. If the probe cannot run, the block must not be used.
    /// </returns>
    public async ActorTask<Result<ImmutableDictionary<Ip, string>>> FindInUse(BlockGranted granted, Ip? requested)
    {
        if (
            granted.PreviousOwner is null
            || network.PendingState is not { Spec: { IsIsolated: false } spec, Parent: { } parent }
            || parent.Made == ParentKind.Container
        )
        {
            return ImmutableDictionary<Ip, string>.Empty;
        }

        var orphans = node.ReadModels.Kernel.Current.Orphans.Addresses;
        ImmutableArray<Ip> addresses =
        [
            .. BlockProbe
                .SelectAddresses(granted.Block, requested, spec)
                .Where(a =>
                    network.PendingState.FindBlock(a)?.Value.Used.ContainsKey(a) != true && !orphans.ContainsKey(a)
                ),
        ];
        if (addresses.IsEmpty)
            return ImmutableDictionary<Ip, string>.Empty;
        var probed = await Probe(parent.Name, spec, addresses);
        return probed.Map(responders => BlockProbe.GetAddressesInUse(responders, addresses.Length));
    }

    /// <summary>Excludes an address from allocation for as long as it responds.</summary>
    public async ActorTask ReserveInUse(Ip address, string mac, HostId previousOwner)
    {
        var command = new LendOutAddress(
            node.Now(),
            address,
            previousOwner,
            LentAddress.InUseEpoch,
            node.ReadModels.OwnAddresses
        )
        {
            OtherHosts = node.ReadModels.OtherHosts.Current,
        };

        // Reserving a gateway or host address is refused. That is harmless, because they are never allocated.
        if (await network.Execute(command) is not null)
            return;
        network.Log.Warning(
            "{Mac} is using {Address} of network {Network}, in a block previously owned by host {Host}. The "
                + "address will not be allocated",
            mac,
            address,
            network.State.Spec?.Name,
            previousOwner
        );
        RecordResponder(address, mac);
    }

    /// <summary>
    /// Probes addresses found in use earlier and frees those that no longer respond. Retries probes that could not run.
    /// </summary>
    public void Reprobe()
    {
        if (_running > 0 || network.PendingState is not { Spec: { } spec, Parent: { } parent })
            return;
        var reserved = network
            .PendingState.Blocks.SelectMany(b => b.Value.Lent)
            .Where(l => l.Value.IsInUse)
            .Select(l => l.Key)
            .ToHashSet();
        var retries = node.ReadModels.ProbeFailures.Current.Where(f => f.Key.Network == network.Id);
        foreach (var family in reserved.Union(retries.Select(f => f.Value.Address)).GroupBy(a => a.Family))
            _ = Reprobe(parent.Name, spec, [.. family], reserved);
    }

    private async ActorTask Reprobe(
        LinkName parent,
        NetworkSpec spec,
        ImmutableArray<Ip> addresses,
        HashSet<Ip> reserved
    )
    {
        var responders = await Probe(parent, spec, addresses);
        if (responders.Refusal is not null)
            return;
        foreach (var address in addresses.Where(reserved.Contains))
        {
            if (responders.Value.TryGetValue(address, out var mac))
                RecordResponder(address, mac);
            else
                _ = Free(address);
        }
    }

    /// <summary>Probes addresses of one family, and records whether the probe could run.</summary>
    private async ActorTask<Result<ImmutableDictionary<Ip, string>>> Probe(
        LinkName parent,
        NetworkSpec spec,
        ImmutableArray<Ip> addresses
    )
    {
        var (failures, key) = (node.ReadModels.ProbeFailures, (network.Id, addresses[0].Family));
        _running++;
        var result = await network.WaitFor(netlink.ProbeAddresses(parent, spec.Mode, addresses), e =>
            new(RefusalCodes.KernelRefused, e.GetBaseException().Message)
        );
        _running--;
        if (result.Refusal is not { } cause)
        {
            failures.Update(all => all.Remove(key));
            return result.Value.Responders;
        }

        var message = SafetyConditions.ProbeFailed(spec.Name, cause.Text).Message;
        if (!failures.Current.ContainsKey(key))
            network.Log.Error("{Failure}", message);
        failures.Update(all => all.SetItem(key, new(addresses[0], cause.Text)));
        return cause with { Text = message };
    }

    private async ActorTask Free(Ip address)
    {
        await network.Execute(new TakeBackAddress(node.Now(), address, LentAddress.InUseEpoch));
        node.ReadModels.AddressResponders.Update(current => current.Remove((network.Id, address)));
    }

    private void RecordResponder(Ip address, string mac) =>
        node.ReadModels.AddressResponders.Update(current => current.SetItem((network.Id, address), mac));
}
