using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Adopts containers that are missing from the journal once their networks are attached. Failures are retried, because
/// the registry may be unavailable or may still attribute the addresses to another host. A container of a
/// retired identity is disconnected instead if another host has since allocated its address.
/// </summary>
internal sealed class AdoptionActor(NodeContext node, IActorRef networks, IActorRef reconciler)
    : UntypedActor,
        IWithTimers
{
    private static readonly TimeSpan AdoptTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(3);

    /// <summary>Links to adopt, one at a time per network, so that each address block is requested once.</summary>
    private readonly Dictionary<NetworkId, Queue<OrphanedLink>> _waiting = [];
    private readonly HashSet<EndpointId> _adopted = [];
    private readonly HashSet<EndpointId> _disconnected = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.SubscribeToReports(node);
        Context.System.EventStream.Subscribe(Self, typeof(CatalogueCompared));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case KernelReport or CatalogueCompared or RetryAdoptions:
                StartAdoptions();
                break;
            case AdoptionResult result:
                OnResult(result);
                AdoptNext(result.Link.Network);
                break;
            case SlaveHandled { Fault: null }:
                reconciler.Tell(new Reconcile(WithSandboxes: true));
                break;
            case SlaveHandled failed:
                _disconnected.Remove(failed.Endpoint);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void StartAdoptions()
    {
        var (orphans, attached) = (node.ReadModels.Kernel.Current.Orphans.All, node.View.Current.Networks);
        // The reconciler stops reporting a link as orphaned once it sees the endpoint in the journal.
        _adopted.IntersectWith(orphans.Select(s => s.Endpoint));
        UpdateRefusals(refusals => refusals.RemoveRange(refusals.Keys.Except(orphans.Select(s => s.Endpoint))));
        var remaining = orphans.Where(s => !_adopted.Contains(s.Endpoint)).ToList();
        if (remaining.Count > 0)
            Timers.StartSingleTimer(nameof(RetryAdoptions), new RetryAdoptions(), RetryInterval);
        foreach (var link in remaining.Where(IsTaken).Where(l => _disconnected.Add(l.Endpoint)))
        {
            _log.Warning(
                "disconnecting the container at {Sandbox}: another host has allocated {Addresses} since this host was "
                    + "removed from the cluster",
                link.Sandbox.Path,
                string.Join(" or ", link.Addresses)
            );
            reconciler.Tell(new UnplugEndpoint(link.Network, link.Endpoint, link.Sandbox, link.IsRuntimeManaged));
        }

        remaining.RemoveAll(l => _disconnected.Contains(l.Endpoint));
        foreach (var network in remaining.GroupBy(s => s.Network).Where(n => attached.ContainsKey(n.Key)))
        {
            if (_waiting.TryAdd(network.Key, new(network)))
                AdoptNext(network.Key);
        }
    }

    private bool IsTaken(OrphanedLink link)
    {
        var (models, tombstones) = (node.ReadModels, node.ReadModels.Catalogue.Current.Tombstones);
        return node.RetiredEndpoints.Contains(link.Endpoint)
            && link.Addresses.Where(a => !a.IsLinkLocal)
                .SelectMany(a => models.Directory.Current.FindByAddress(a))
                .Any(holder =>
                    holder.Endpoint != link.Endpoint
                    && tombstones.Resolve(holder.Network) == tombstones.Resolve(link.Network)
                    && !models.IsHostStale(holder.Host)
                );
    }

    private void AdoptNext(NetworkId network)
    {
        if (_waiting[network].TryDequeue(out var link))
        {
            networks
                .Request(new Adopt(link), AdoptTimeout)
                .PipeTo(
                    Self,
                    success: reply => new AdoptionResult(link, reply.Refusal),
                    failure: e => new AdoptionResult(link, new(RefusalCodes.NotReady, e.Message))
                );
            return;
        }

        _waiting.Remove(network);
        if (_waiting.Count == 0 && _adopted.Count > 0)
            reconciler.Tell(new Reconcile(WithSandboxes: true)); // Releases what was held for these links.
    }

    private void OnResult(AdoptionResult result)
    {
        var endpoint = result.Link.Endpoint;
        if (result.Refusal is { } refusal)
        {
            UpdateRefusals(refusals => refusals.SetItem(endpoint, refusal));
            return;
        }

        _adopted.Add(endpoint);
        if (node.View.Current.Endpoints.TryGetValue(endpoint, out var adopted))
            node.ReadModels.Adopted.Add(adopted);
        UpdateRefusals(refusals => refusals.Remove(endpoint));
    }

    private void UpdateRefusals(
        Func<ImmutableDictionary<EndpointId, Refusal>, ImmutableDictionary<EndpointId, Refusal>> change
    ) => node.Writers.Adoptions.Current = change(node.ReadModels.Adoptions.Current);

    private sealed record RetryAdoptions;

    private sealed record AdoptionResult(OrphanedLink Link, Refusal? Refusal);
}
