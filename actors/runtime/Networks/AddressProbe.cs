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
internal sealed class AddressProbe(IHostNetwork network, NodeContext node, KernelLanes lanes)
{
    private int _running;

    /// <param name="wanted">The address that the block was claimed for, if any.</param>
    /// <param name="then">Called with the addresses in use and the MAC address that responded for each.</param>
    /// <param name="failed">Called instead if the probe cannot run. The block must not be used then.</param>
    public void FindInUse(
        BlockGranted granted,
        Ip? wanted,
        Action<ImmutableDictionary<Ip, string>> then,
        Action<Refusal> failed
    )
    {
        if (
            granted.Before is null
            || network.Decided is not { Spec: { IsIsolated: false } spec, Parent: { } parent }
            || parent.Made == ParentKind.Container
        )
        {
            then([]);
            return;
        }

        var strays = node.ReadModels.Kernel.Current.Strays.Addresses;
        ImmutableArray<Ip> addresses =
        [
            .. BlockProbe
                .Addresses(granted.Block, wanted, spec)
                .Where(a => network.Decided.BlockOf(a)?.Value.Used.ContainsKey(a) != true && !strays.ContainsKey(a)),
        ];
        if (addresses.IsEmpty)
            then([]);
        else
            Probe(parent.Name, spec, addresses, answers => then(BlockProbe.InUse(answers, addresses.Length)), failed);
    }

    /// <param name="before">The previous owner of the block.</param>
    public void Keep(ImmutableDictionary<Ip, string> inUse, HostId? before)
    {
        foreach (var (address, mac) in inUse)
        {
            // Gateway and host addresses may respond too. They are never allocated, so the refusal is harmless.
            var keep = new LendOutAddress(
                node.Now(),
                address,
                before!.Value,
                LentAddress.InUse,
                node.ReadModels.OwnAddresses
            )
            {
                OtherHosts = node.ReadModels.OtherHosts.Current,
            };
            network.Decide(keep, refusal =>
            {
                if (refusal is not null)
                    return;
                network.Log.Warning(
                    "{Mac} is using {Address} of network {Network}, in a block previously owned by host {Host}. The "
                        + "address will not be allocated",
                    mac,
                    address,
                    network.State.Spec?.Name,
                    before
                );
                Show(address, mac);
            });
        }
    }

    /// <summary>Frees reserved addresses that no longer respond, and retries probes that could not run.</summary>
    public void AskAgain()
    {
        if (_running > 0 || network.Decided is not { Spec: { } spec, Parent: { } parent })
            return;
        var kept = network
            .Decided.Blocks.SelectMany(b => b.Value.Lent)
            .Where(l => l.Value.IsInUse)
            .Select(l => l.Key)
            .ToHashSet();
        var retries = node.ReadModels.ProbeFailures.Current.Where(f => f.Key.Network == network.Id);
        foreach (var family in kept.Union(retries.Select(f => f.Value.Address)).GroupBy(a => a.Family))
            Probe(parent.Name, spec, [.. family], by => Update(family.Where(kept.Contains), by), static _ => { });
    }

    /// <summary>Probes addresses of one family, and records whether the probe could run.</summary>
    private void Probe(
        LinkName parent,
        NetworkSpec spec,
        ImmutableArray<Ip> addresses,
        Action<ImmutableDictionary<Ip, string>> then,
        Action<Refusal> failed
    )
    {
        var (failures, key) = (node.ReadModels.ProbeFailures, (network.Id, addresses[0].Family));
        _running++;
        network.Then(
            lanes.WhoHas(parent, spec.Mode, addresses),
            answered =>
            {
                _running--;
                failures.Change(all => all.Remove(key));
                then(answered.By);
            },
            e =>
            {
                _running--;
                var cause = e.GetBaseException().Message;
                var message = SafetyConditions.ProbeFailed(spec.Name, cause).Message;
                if (!failures.Current.ContainsKey(key))
                    network.Log.Error("{Failure}", message);
                failures.Change(all => all.SetItem(key, new(addresses[0], cause)));
                failed(new(RefusalCodes.KernelRefused, message));
            }
        );
    }

    private void Update(IEnumerable<Ip> kept, ImmutableDictionary<Ip, string> answers)
    {
        foreach (var address in kept)
        {
            if (answers.TryGetValue(address, out var mac))
                Show(address, mac);
            else
                Free(address);
        }
    }

    private void Free(Ip address) =>
        network.Decide(new TakeBackAddress(node.Now(), address, LentAddress.InUse), _ =>
            node.ReadModels.Answering.Change(answering => answering.Remove((network.Id, address)))
        );

    private void Show(Ip address, string mac) =>
        node.ReadModels.Answering.Change(answering => answering.SetItem((network.Id, address), mac));
}
