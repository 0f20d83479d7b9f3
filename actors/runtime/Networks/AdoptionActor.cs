using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>
/// Adopts containers that are missing from the journal once their networks are attached. Failures are retried, because
/// the registry may be unavailable or may still attribute the addresses to another host.
/// </summary>
internal sealed class AdoptionActor(NodeContext node, IActorRef networks, IActorRef reconciler)
    : UntypedActor,
        IWithTimers
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Again = TimeSpan.FromSeconds(3);

    /// <summary>One queue per network, so that the first adoption claims the block and the rest reuse it.</summary>
    private readonly Dictionary<NetworkId, Queue<StrayLink>> _waiting = [];
    private readonly HashSet<EndpointId> _adopted = [];

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.FollowReports(node);
        Context.System.EventStream.Subscribe(Self, typeof(CatalogueCompared));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case KernelReport or CatalogueCompared or TryAgain:
                Begin();
                break;
            case Answered answered:
                Take(answered);
                Next(answered.Link.Network);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Begin()
    {
        var (strays, attached) = (node.ReadModels.Kernel.Current.Strays.All, node.View.Current.Networks);
        // The reconciler stops reporting a link as orphaned once it sees the endpoint in the journal.
        _adopted.IntersectWith(strays.Select(s => s.Endpoint));
        Tell(refusals => refusals.RemoveRange(refusals.Keys.Except(strays.Select(s => s.Endpoint))));
        var left = strays.Where(s => !_adopted.Contains(s.Endpoint)).ToList();
        if (left.Count > 0)
            Timers.StartSingleTimer(nameof(TryAgain), TryAgain.Instance, Again);
        foreach (var network in left.GroupBy(s => s.Network).Where(n => attached.ContainsKey(n.Key)))
        {
            if (_waiting.TryAdd(network.Key, new(network)))
                Next(network.Key);
        }
    }

    private void Next(NetworkId network)
    {
        if (_waiting[network].TryDequeue(out var link))
        {
            networks
                .Ask<object>(new Adopt(link), Patience)
                .PipeTo(
                    Self,
                    success: answer => new Answered(link, answer as Refusal),
                    failure: e => new Answered(link, new(RefusalCodes.NotReady, e.Message))
                );
            return;
        }

        _waiting.Remove(network);
        if (_waiting.Count == 0 && _adopted.Count > 0)
            reconciler.Tell(new Reconcile(WithSandboxes: true)); // Releases what was held for these links.
    }

    private void Take(Answered answered)
    {
        var endpoint = answered.Link.Endpoint;
        if (answered.Refusal is { } refusal)
        {
            Tell(refusals => refusals.SetItem(endpoint, refusal));
            return;
        }

        _adopted.Add(endpoint);
        Tell(refusals => refusals.Remove(endpoint));
    }

    private void Tell(
        Func<ImmutableDictionary<EndpointId, Refusal>, ImmutableDictionary<EndpointId, Refusal>> change
    ) => node.ReadModels.Adoptions.Current = change(node.ReadModels.Adoptions.Current);

    private sealed class TryAgain : INoSerializationVerificationNeeded
    {
        public static readonly TryAgain Instance = new();
    }

    private sealed record Answered(StrayLink Link, Refusal? Refusal) : INoSerializationVerificationNeeded;
}
