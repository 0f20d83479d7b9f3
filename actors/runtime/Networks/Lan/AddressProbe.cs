using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Prevents the allocation of addresses that are in use elsewhere. A host that was declared dead or lost its data
/// directory may still have running containers, so the addresses of its former blocks are probed when those are granted
/// to this host. <see cref="LanAddressCheck"/> uses the same probe to find other devices on an L2 network's LAN.
/// </summary>
internal sealed class AddressProbe(HostNetworkActor network, NodeContext node, NetlinkWorkerPool netlink)
{
    private int _running;

    /// <summary>Whether the network has a parent on this host's LAN and has not opted out of probes.</summary>
    public bool IsEnabled =>
        network.PendingState
            is { Spec: { IsIsolated: false, ProbesAddresses: true }, Parent.Made: not ParentKind.Container };

    /// <summary>
    /// Probes addresses of one family. If an L2 probe gets replies, a second one determines whether a proxy sent them.
    /// </summary>
    /// <returns>One reply for each address in use, or the reason why the probe could not run.</returns>
    public async ActorTask<Result<ImmutableDictionary<Ip, ProbeReply>>> Send(
        ImmutableArray<Ip> addresses,
        ProbeOptions options
    )
    {
        var (spec, parent) = (network.PendingState.Spec!, network.PendingState.Parent!.Name);
        var replies = await Request(addresses, options);
        if (replies.Refusal is { } failure)
            return failure;
        var remote = replies.Value.Replies.Where(r => spec.Mode == IpvlanMode.L2 && r.LocalLink is null).ToList();
        ImmutableArray<Ip> controls =
        [
            .. spec
                .Subnets.Where(s => remote.Exists(r => s.Prefix.Contains(r.Address)))
                .SelectMany(ProxyArp.GetControls),
        ];
        if (controls.IsEmpty)
            return ProxyArp.ExcludeProxies(replies.Value.Replies, [], spec);
        var control = await Request(controls, new(options.RoundTimeout));
        return control.Map(c => ProxyArp.ExcludeProxies(replies.Value.Replies, c.Replies, spec));

        ActorTask<Result<AddressProbeResult>> Request(ImmutableArray<Ip> targets, ProbeOptions how) =>
            network.WaitFor(netlink.ProbeAddresses(new(parent, spec.Mode, targets, how)), e =>
                new(RefusalCodes.KernelRefused, e.GetBaseException().Message)
            );
    }

    /// <param name="requested">The address that the block was claimed for, if any.</param>
    /// <returns>
    /// The addresses in use with their MAC addresses. If the probe cannot run, the block must not be used.
    /// </returns>
    public async ActorTask<Result<ImmutableDictionary<Ip, string>>> FindInUse(BlockGranted granted, Ip? requested)
    {
        if (granted.PreviousOwner is not { } previous || !IsEnabled)
            return ImmutableDictionary<Ip, string>.Empty;

        // A reachable host reports its containers itself. Any reply would come from an ordinary device on the LAN,
        // which is skipped during allocation and is not an error.
        var spec = network.PendingState.Spec!;
        if (spec.Mode == IpvlanMode.L2 && !node.ReadModels.IsHostStale(previous))
            return ImmutableDictionary<Ip, string>.Empty;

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
        return await Probe(spec, addresses);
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
        if (_running > 0 || network.PendingState is not { Spec: { } spec })
            return;
        var reserved = network
            .PendingState.Blocks.SelectMany(b => b.Value.Lent)
            .Where(l => l.Value.IsInUse)
            .Select(l => l.Key)
            .ToHashSet();
        var retries = node.ReadModels.ProbeFailures.Current.Where(f => f.Key.Network == network.Id);
        foreach (var family in reserved.Union(retries.Select(f => f.Value.Address)).GroupBy(a => a.Family))
            _ = Reprobe(spec, [.. family], reserved);
    }

    private async ActorTask Reprobe(NetworkSpec spec, ImmutableArray<Ip> addresses, HashSet<Ip> reserved)
    {
        var responders = await Probe(spec, addresses);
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
        NetworkSpec spec,
        ImmutableArray<Ip> addresses
    )
    {
        var (failures, key) = (node.Writers.ProbeFailures, (network.Id, addresses[0].Family));
        _running++;
        var result = IsEnabled
            ? await Send(addresses, ProbeOptions.Thorough)
            : ImmutableDictionary<Ip, ProbeReply>.Empty;
        _running--;
        if (result.Refusal is not { } cause)
        {
            failures.Update(all => all.Remove(key));
            return result.Value.ToImmutableDictionary(r => r.Key, r => r.Value.Mac);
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
        node.Writers.AddressResponders.Update(current => current.Remove((network.Id, address)));
    }

    private void RecordResponder(Ip address, string mac) =>
        node.Writers.AddressResponders.Update(current => current.SetItem((network.Id, address), mac));
}
