using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Nat;

/// <summary>Keeps the nftables table, the private links and conntrack in step with networks and endpoints.</summary>
public sealed class NatStep(NodeContext node, NetlinkWorkerPool netlink) : ReconcilerStep
{
    private readonly PrivateLinkStep _links = new(node, netlink);

    /// <summary>Whether the table was desired or present in the last run.</summary>
    private bool _hasTable;

    private ObservedKernel? _observed;

    /// <summary>The hosts that a previous process admitted, and that have not connected to this one yet.</summary>
    private HashSet<Ip>? _retainedHosts;

    /// <summary>Reads the table only if one is desired or may remain, so that other hosts load no modules.</summary>
    public override async Task Plan(ReconcilePlan plan)
    {
        var (view, observed) = (plan.View, plan.Observed);
        if (
            _hasTable
            || !DesiredNat.GetParents(view).IsEmpty
            || observed.Tables.Contains(NatRules.Table)
            || observed.Links.Any(PrivateLink.IsGateway)
        )
        {
            netlink.WatchTables();
            plan.Observed = observed with { Nat = await netlink.ReadAfterOps(k => k.For<INatKernel>().ReadNat()) };
        }

        _observed = observed;
        _retainedHosts ??= [.. DesiredNat.FindHosts(plan.Observed)];
        var rules = GetRules(view, plan.Leaving);
        plan.Add(new DesiredNat(rules), []);
        PrivateLinkStep.Plan(plan);
        _hasTable = (rules ?? plan.Observed.Nat) is not null;
    }

    /// <summary>The table lists the subnets of all routed networks, and of any that <c>nat_allow</c> names.</summary>
    public override bool NeedsRun(NetworkSpec spec) => spec.HasNat || _hasTable;

    public override Task<KernelFault?> Publish(EndpointId endpoint, IReadOnlySet<EndpointId> leaving, bool isEdit) =>
        isEdit
        || (
            node.View.Current.Endpoints.GetValueOrDefault(endpoint) is { } e
            && DesiredNat.IsInRules(e, node.View.Current)
        )
            ? SetTable(leaving)
            : Success;

    public override Task<KernelFault?> Prepare(EndpointId endpoint) => _links.Prepare(endpoint);

    /// <summary>
    /// Closes the endpoint's ports and, once its link is deleted, deletes its conntrack entries. Only the link
    /// determines the result: the next reconciliation retries the table, and conntrack entries expire.
    /// </summary>
    public override async Task<OpsApplied> Withdraw(
        EndpointId endpoint,
        IReadOnlySet<EndpointId> leaving,
        Task<OpsApplied> deletion
    )
    {
        var view = node.View.Current;
        if (
            view.Endpoints.GetValueOrDefault(endpoint) is not { } state
            || view.Networks.GetValueOrDefault(state.Network) is not { Spec.HasNat: true }
        )
        {
            return await deletion;
        }

        await Publish(endpoint, leaving, isEdit: false);
        var result = await deletion;
        await netlink.Unplug([
            .. result.Faults.Any(f => f is { Class: not FaultClass.NotFound }) ? [] : _links.GetRemovals(endpoint),
            new DeleteConnections([.. state.Addresses.Select(a => a.Address)]),
        ]);
        return result;
    }

    private NatRules? GetRules(HostView view, IReadOnlySet<EndpointId> leaving)
    {
        var isComplete = node.ReadModels.Routes.Current.KnowsAllHosts;
        var known = node.ReadModels.OtherHosts.Current;
        _retainedHosts?.RemoveWhere(address => isComplete || known.ContainsKey(address));
        return DesiredNat.GetRules(view, node.Fabric, leaving, _observed, known.Keys.Concat(_retainedHosts ?? []));
    }

    /// <summary>Sends the table before it waits, so that tables are applied in the order of their derivation.</summary>
    private async Task<KernelFault?> SetTable(IReadOnlySet<EndpointId> leaving) =>
        (await netlink.Apply([new SetNat(GetRules(node.View.Current, leaving))])).Faults[0];
}
