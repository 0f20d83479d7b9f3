using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Attaches or updates a network: chooses its parent link, journals the choice and waits for the kernel to match.
/// </summary>
internal sealed class NetworkAttachment(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    HostAccess hostAccess
)
{
    private ActorTask<Refusal?>? _update;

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
        var auto = services.GetAutoParent(spec, node.HostName);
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
        return report.Failed.FirstOrDefault(f => AffectsNetwork(f.Op)).Fault switch
        {
            null => null,
            { Class: FaultClass.Unsupported } fault => new(
                RefusalCodes.KernelLacks,
                fault.SuggestedFix is { } fix
                    ? $"{fault.Text}. {fix}"
                    : $"{fault.Text}: this kernel lacks a required feature. Run 'ipvlanctl doctor'."
            ),
            var fault => new(RefusalCodes.KernelRefused, fault.Text),
        };
    }

    private bool AffectsNetwork(KernelOp operation) =>
        operation switch
        {
            CreateDummy op => op.Name == network.State.Parent?.Name,
            CreateVlan op => op.Name == network.State.Parent?.Name,
            SetNat or CreateNatLink => network.State.Spec is { HasNat: true },
            AddRoute op => network.State.Spec?.Subnets.Any(s => s.Prefix.Overlaps(op.Route.Destination)) == true,
            _ => false,
        };
}
