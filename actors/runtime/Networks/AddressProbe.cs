using System.Collections.Immutable;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;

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
    /// <param name="callback">Called with the addresses in use and the MAC address that responded for each.</param>
    /// <param name="onError">Called instead if the probe cannot run. The block must not be used then.</param>
    public void FindInUse(
        BlockGranted granted,
        Ip? requested,
        Action<ImmutableDictionary<Ip, string>> callback,
        Action<Refusal> onError
    )
    {
        if (
            granted.PreviousOwner is null
            || network.PendingState is not { Spec: { IsIsolated: false } spec, Parent: { } parent }
            || parent.Made == ParentKind.Container
        )
        {
            callback([]);
            return;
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
            callback([]);
        else
            Probe(
                parent.Name,
                spec,
                addresses,
                responders => callback(BlockProbe.GetAddressesInUse(responders, addresses.Length)),
                onError
            );
    }

    /// <param name="previousOwner">The previous owner of the block.</param>
    public void ReserveInUse(ImmutableDictionary<Ip, string> inUse, HostId? previousOwner)
    {
        foreach (var (address, mac) in inUse)
        {
            // Gateway and host addresses may respond too. They are never allocated, so the refusal is harmless.
            var command = new LendOutAddress(
                node.Now(),
                address,
                previousOwner!.Value,
                LentAddress.InUseEpoch,
                node.ReadModels.OwnAddresses
            )
            {
                OtherHosts = node.ReadModels.OtherHosts.Current,
            };
            network.Decide(command, refusal =>
            {
                if (refusal is not null)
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
            });
        }
    }

    /// <summary>Frees reserved addresses that no longer respond, and retries probes that could not run.</summary>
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
            Probe(
                parent.Name,
                spec,
                [.. family],
                responders => Update(family.Where(reserved.Contains), responders),
                static _ => { }
            );
    }

    /// <summary>Probes addresses of one family, and records whether the probe could run.</summary>
    private void Probe(
        LinkName parent,
        NetworkSpec spec,
        ImmutableArray<Ip> addresses,
        Action<ImmutableDictionary<Ip, string>> callback,
        Action<Refusal> onError
    )
    {
        var (failures, key) = (node.ReadModels.ProbeFailures, (network.Id, addresses[0].Family));
        _running++;
        network.ContinueWith(
            netlink.ProbeAddresses(parent, spec.Mode, addresses),
            result =>
            {
                _running--;
                failures.Update(all => all.Remove(key));
                callback(result.Responders);
            },
            e =>
            {
                _running--;
                var cause = e.GetBaseException().Message;
                var message = SafetyConditions.ProbeFailed(spec.Name, cause).Message;
                if (!failures.Current.ContainsKey(key))
                    network.Log.Error("{Failure}", message);
                failures.Update(all => all.SetItem(key, new(addresses[0], cause)));
                onError(new(RefusalCodes.KernelRefused, message));
            }
        );
    }

    private void Update(IEnumerable<Ip> reserved, ImmutableDictionary<Ip, string> responders)
    {
        foreach (var address in reserved)
        {
            if (responders.TryGetValue(address, out var mac))
                RecordResponder(address, mac);
            else
                Free(address);
        }
    }

    private void Free(Ip address) =>
        network.Decide(new TakeBackAddress(node.Now(), address, LentAddress.InUseEpoch), _ =>
            node.ReadModels.AddressResponders.Update(current => current.Remove((network.Id, address)))
        );

    private void RecordResponder(Ip address, string mac) =>
        node.ReadModels.AddressResponders.Update(current => current.SetItem((network.Id, address), mac));
}
