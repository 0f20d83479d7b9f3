using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Compares this host's blocks with the registry's catalogue. A block that is another host's by now is given up, and
/// endpoints with an address of it lose their links; one that the registry has for this host, and the host has not, is
/// released.
/// </summary>
internal sealed class BlockOwnership(
    IHostNetwork network,
    NodeContext node,
    NetworkServices services,
    BlockClaims claims,
    EndpointActors endpoints
)
{
    /// <summary>
    /// The registry gives back what this machine had under another id when the host registers, which it does within
    /// seconds.
    /// </summary>
    private static readonly TimeSpan InheritsWithin = TimeSpan.FromSeconds(30);

    private long? _firstCompared;
    private ComparedBlocks _compared = ComparedBlocks.Never;

    private CatalogueEntry? _comparedEntry;

    /// <summary>Catches up with a catalogue whose notification is still in the mailbox.</summary>
    public void CompareIfChanged()
    {
        if (!ReferenceEquals(_comparedEntry, network.Entry))
            Compare();
    }

    public void Compare()
    {
        if (!network.Decided.IsAttached || network.Entry is not { } entry)
            return;
        _comparedEntry = entry;
        _firstCompared ??= node.Clock.GetTimestamp();
        var doubtful = _compared.Doubtful(network.Decided, entry);
        _compared = ComparedBlocks.After(node.Host, network.Decided, entry, doubtful);
        var unjournaled = node.ReadModels.UnjournaledIn(network.Id);
        foreach (var command in node.CheckBlocks(node.Now(), network.Decided, entry, doubtful, unjournaled))
        {
            if (command is ReceiveBlock { IsRecovered: true })
                network.Decide(command, _ => services.Reconciler.Tell(new Reconcile(WithSandboxes: false)));
            else if (command is not LoseBlock lose)
                network.Decide(command, static _ => { });
            else if (!IsToComeBack(lose.Block, entry))
                network.Decide(lose, refusal => Lost(lose, refusal));
        }

        FenceEndpoints();
        ReleaseUnheld(entry, doubtful);
    }

    /// <summary>
    /// Endpoints whose addresses are this host's no more lose their links, at once: another host may have such an
    /// address already.
    /// </summary>
    public void FenceEndpoints()
    {
        if (network.State.Lost.IsEmpty)
            return;
        var fenced = node
            .View.Current.EndpointsOf(network.Id)
            .Where(e => e.IsJoined && !network.State.Owns(e.Addresses))
            .Select(e => e.Endpoint)
            .ToList();
        foreach (var endpoint in fenced)
            endpoints.Tell(endpoint, new FenceEndpoint(network.Id, endpoint), ActorRefs.Nobody);
    }

    /// <summary>
    /// A data directory that was missing for a while is back: meanwhile this machine was another host, of the same
    /// name, which is gone now and has what this one had. Its containers are the same.
    /// </summary>
    private bool IsToComeBack(Prefix block, CatalogueEntry entry) =>
        node.Clock.GetElapsedTime(_firstCompared!.Value) < InheritsWithin
        && entry.Blocks.TryGetValue(block, out var owner)
        && node.ReadModels.Catalogue.Current.Hosts.GetValueOrDefault(owner.Host)?.Name == node.HostName
        && !node.ReadModels.Cluster.Current.Members.Any(m => m.Host == owner.Host && m.Reachable);

    private void Lost(LoseBlock lose, Refusal? refusal)
    {
        if (refusal is not null)
            return; // by a journal that failed; the actor that comes after this one compares again
        node.CrashPoint("block-lost.journaled");
        if (!network.State.Lost.ContainsKey(lose.Block))
        {
            network.Log.Info(
                "{Block} of network {Network} no longer belongs to this host; no endpoint is affected",
                lose.Block,
                network.State.Spec?.Name
            );
            services.Reconciler.Tell(new Reconcile(WithSandboxes: false));
            return;
        }

        network.Log.Error(
            "fenced: the registry took {Block} of network {Network} from this host "
                + "(its claim of epoch {Epoch} is over): no address of it is given out here, "
                + "and endpoints that hold one lose their links",
            lose.Block,
            network.State.Spec?.Name,
            lose.Epoch
        );
        FenceEndpoints();
        services.Reconciler.Tell(new Reconcile(WithSandboxes: true));
    }

    /// <summary>
    /// While a claim is under way, what the registry has for us may be its answer; and a host on a copied journal does
    /// not know what it holds, or speaks for another. Nor does a block go back in which a container has an address that
    /// the journal does not know.
    /// </summary>
    private void ReleaseUnheld(CatalogueEntry entry, IEnumerable<Prefix> doubtful)
    {
        var kernel = node.ReadModels.Kernel.Current;
        if (claims.AreUnderWay || node.ReadModels.Fence is not null || !kernel.IsSurveyed)
            return;
        var unheld = BlockCheck.Unheld(node.Host, network.Decided, entry, doubtful);
        claims.Release([.. unheld.Where(c => !node.ReadModels.UnjournaledIn(network.Id).Any(c.Block.Contains))]);
    }
}
