using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Attaches a network to this host, updates it and removes it. Runs inside <see cref="HostNetworkActor"/>.
/// </summary>
/// <remarks>
/// A removal has two steps. The host releases its address blocks, then tears the network down once the registry has
/// removed it. A host that leaves the cluster does both in one step.
/// </remarks>
internal sealed class NetworkLifecycle(
    HostNetworkActor network,
    NodeContext node,
    NetworkServices services,
    HostBlocks blocks,
    HostAccess hostAccess
)
{
    private ActorTask<Refusal?>? _update;

    /// <summary>The first attachment, which creates the parent link if necessary. Null if there was none.</summary>
    public ActorTask<Refusal?>? Setup { get; private set; }

    /// <summary>Chooses the parent link, journals the choice and waits for the kernel to match.</summary>
    public async ActorTask<Refusal?> Attach(Attach attach)
    {
        // An update arrives from both the catalogue and its command. Neither may be acknowledged before it is applied.
        while (_update is { IsCompleted: false } running)
        {
            await running;
            if (!network.PendingState.IsAttached) // The network was removed during the update.
                return AddressAllocator.NotAttached;
        }

        if (network.PendingState.Spec is { } current && attach.Spec.Supersedes(current))
            return await (_update = Update(attach.Spec));
        if (network.PendingState.IsAttached && _update is { } applied && await applied is null)
            return GetLinkFailure(node.ReadModels.Kernel.Current);
        return await (network.PendingState.IsAttached ? PersistAndSync(attach) : Setup = PersistAndSync(attach));
    }

    private async ActorTask<Refusal?> PersistAndSync(Attach attach)
    {
        if (network.PendingState.IsAttached)
            await network.Execute(CreateCommand(attach, network.PendingState.Parent!)); // Waits for pending writes.
        else if (await Persist(attach.Spec, parent => CreateCommand(attach, parent)) is { } refusal)
            return refusal;

        var failure = await WaitForKernel(services.SyncKernel(new(network.Id)));
        // The policy rules that keep IPv6 on the parent need a scan that sees the parent link.
        if (failure is null && attach.Spec.Mode != IpvlanMode.L2 && attach.Spec.GetSubnets(IpFamily.V6).Any())
            failure = (await network.WaitFor(services.Reconcile(), NetworkServices.KernelFailure)).Refusal;
        return failure;
    }

    private async ActorTask<Refusal?> Update(NetworkSpec spec)
    {
        if (network.PendingState is { Spec: { } old, Parent: { } kept } && UpdateImpact.ChangesOnlyLabels(old, spec))
        {
            return await network.Execute(new ApplyUpdate(node.Now(), spec, kept, node.HostName))
                ?? GetLinkFailure(node.ReadModels.Kernel.Current);
        }

        if (await Persist(spec, parent => new ApplyUpdate(node.Now(), spec, parent, node.HostName)) is { } refusal)
            return refusal;
        await hostAccess.Sync(); // Its routes cannot be reconciled while its link is being created.
        return await WaitForKernel(services.Reconcile(withSandboxes: true));
    }

    private async ActorTask<Refusal?> WaitForKernel(Task<KernelReport> sync)
    {
        var report = await network.WaitFor(sync, NetworkServices.KernelFailure);
        node.CrashPoint("network-create.linked");
        return report.Refusal ?? GetLinkFailure(report.Value);
    }

    private async ActorTask<Refusal?> Persist(NetworkSpec spec, Func<ParentLink, HostNetworkCommand> createCommand)
    {
        var kernel = await network.WaitFor(services.Netlink.GetLinks(), NetworkServices.KernelFailure);
        if (kernel.Refusal is { } failure)
            return failure;
        var (parent, refusal) = ChooseParent(spec, kernel.Value);
        if (parent is null)
            return refusal;

        refusal = await network.Execute(createCommand(parent));
        node.CrashPoint("network-create.attached");
        // Publishing the state frees the reserved parent link if the network could not be set up on this host.
        node.View.Update(view => view.With(network.Id, network.State, events: 0));
        return refusal;
    }

    private AttachNetwork CreateCommand(Attach attach, ParentLink parent) =>
        new(node.Now(), network.Id, attach.Spec, parent, attach.Created);

    /// <summary>
    /// Chooses and reserves the parent atomically. Networks attach concurrently, and on a shared parent the last mode
    /// set would apply to all of them.
    /// </summary>
    private (ParentLink? Link, Refusal? Refusal) ChooseParent(NetworkSpec spec, ObservedKernel kernel)
    {
        var auto = services.GetAutoParent(spec, node.HostName, node.Fabric, kernel);
        (ParentLink? Link, Refusal? Refusal) choice = default;
        node.View.Update(view =>
        {
            choice = AttachRules.Check(network.Id, spec, node.HostName, auto, view, kernel);
            return choice.Link is { } parent ? view.WithAttaching(network.Id, spec, parent) : view;
        });
        return choice;
    }

    private Refusal? GetLinkFailure(KernelReport report)
    {
        if (report.GetNetworkProblem(network.Id) is { } problem)
            return new(RefusalCodes.NetworkDegraded, problem.Text);
        return report.FindFault(network.State) switch
        {
            null => null,
            { Class: FaultClass.Unsupported } fault => KernelRefusal.FromFault(fault, network.State.Spec?.LinkType),
            var fault => new(RefusalCodes.KernelRefused, fault.Text),
        };
    }

    public async ActorTask<Result<SurrenderResult>> Surrender()
    {
        await hostAccess.RemoveIfLast();
        if (await blocks.CheckCanSurrender() is { } busy)
            return busy;

        // Limit the reply's size. If the network's removal fails, the unlisted blocks are released when this host next
        // compares its blocks with the registry's.
        ImmutableArray<Claim> released =
        [
            .. network
                .PendingState.Blocks.Take(ReleaseBlocksRequest.MaxClaims)
                .Select(b => new Claim(b.Key, b.Value.Epoch)),
        ];
        var refusal = await network.Execute(new SurrenderBlocks(node.Now()));
        node.CrashPoint("network-rm.surrendered");
        return refusal is null ? new SurrenderResult(released) : WithContainerNames(refusal);
    }

    /// <summary>Releases only the blocks that an update affects.</summary>
    public async ActorTask<Result<SurrenderResult>> PrepareUpdate(PrepareUpdateRequest update)
    {
        await hostAccess.RemoveIfLast();
        var busy = await blocks.CheckCanSurrender();
        var command = new PrepareUpdate(node.Now(), update.Spec, node.HostName);
        var decision = HostNetworkDecider.Decide(command, network.PendingState);
        if (decision is Decision<HostNetworkEvent>.Refused refused)
            return WithContainerNames(refused.Reason);
        if (update.IsDryRun)
            return new SurrenderResult([]);
        if ((busy ?? await network.Execute(command)) is { } refusal)
            return refusal;
        var released = ((Decision<HostNetworkEvent>.Accepted)decision).Events.OfType<BlockSurrendered>();
        return new SurrenderResult([
            .. released.Take(ReleaseBlocksRequest.MaxClaims).Select(e => new Claim(e.Block, e.Epoch)),
        ]);
    }

    public async ActorTask<DetachResult> Detach()
    {
        await hostAccess.RemoveIfLast();
        var previous = network.State;
        var refusal = await network.Execute(new DetachNetwork(node.Now(), IsRemoved: true));
        node.CrashPoint("network-rm.detached");
        if (refusal is not null)
        {
            network.Log.Error("failed to detach removed network {Network}: {Refusal}", network.Id, refusal.Text);
            return new(network.Id);
        }

        // The reconciler retries kernel changes that fail, so the result does not matter.
        await network.WaitFor(services.SyncKernel(new(network.Id, previous)), NetworkServices.KernelFailure);
        node.CrashPoint("network-rm.unlinked");
        return new(network.Id);
    }

    public async ActorTask<Refusal?> LeaveCluster()
    {
        await hostAccess.RemoveIfLast();
        if (await blocks.CheckCanSurrender() is { } busy)
            return busy;

        var refusal = await network.Execute(new DetachNetwork(node.Now()));
        node.CrashPoint("cluster-leave.surrendered");
        if (refusal is null)
            await network.WaitFor(services.Reconcile(), NetworkServices.KernelFailure);
        return refusal;
    }

    /// <summary>Replaces the generated names in a refusal with those that the container runtime uses.</summary>
    private Refusal WithContainerNames(Refusal refusal)
    {
        var text = refusal.Text;
        foreach (var endpoint in node.View.Current.GetEndpoints(network.Id))
        {
            var name = endpoint.Names.GetDisplayName(endpoint.Name);
            if (name != endpoint.Name && text.IndexOf(endpoint.Name, StringComparison.Ordinal) is >= 0 and var start)
                text = text[..start] + name + text[(start + endpoint.Name.Length)..];
        }

        // The dispatcher replaces a generated network name.
        if (
            network.State.Spec?.Name is { } ownName
            && !DockerOrigin.IsGenerated(ownName)
            && node.ReadModels.DockerNetworkNames.Current.GetValueOrDefault(network.Id) is { } docker
            && docker != ownName
        )
        {
            text = text.Replace($"network {ownName} ", $"network {docker} ({ownName}) ", StringComparison.Ordinal);
        }

        return refusal with
        {
            Text = text,
        };
    }
}
