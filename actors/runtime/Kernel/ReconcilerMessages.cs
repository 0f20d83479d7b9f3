using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>A request for one link, network or route, which waits while a run is under way.</summary>
public interface IKernelRequest : INoSerializationVerificationNeeded;

/// <summary>
/// Make this slave; answered by <see cref="SlaveHandled"/>. The journal says already that it should be there.
/// </summary>
/// <param name="Fresh">It cannot be there yet; otherwise look first, and make or repair what is missing.</param>
public sealed record PlugEndpoint(Slave Slave, bool Fresh) : IKernelRequest
{
    public ActivityContext Trace { get; init; }
}

/// <summary>
/// Delete this slave; answered by <see cref="SlaveHandled"/>. Until the journal says so too, no run brings it back.
/// </summary>
/// <param name="IsHandedOver">It may stand in the host's own namespace as well as in the sandbox.</param>
public sealed record UnplugEndpoint(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, bool IsHandedOver = false)
    : IKernelRequest;

/// <summary>
/// It does not leave after all: what <see cref="UnplugEndpoint"/> deleted, or still will, comes back. Not answered.
/// </summary>
public sealed record KeepEndpoint(EndpointId Endpoint) : IKernelRequest;

/// <summary>
/// Make this slave for a container runtime to take; answered by <see cref="SlaveHandled"/>. The journal says already
/// that it may be there.
/// </summary>
/// <param name="Fresh">It cannot be there yet; otherwise look first, in both places.</param>
public sealed record MakeRuntimeLink(RuntimeLink Slave, Sandbox Sandbox, bool Fresh) : IKernelRequest;

public sealed record SlaveHandled(EndpointId Endpoint, KernelFault? Fault) : INoSerializationVerificationNeeded;

/// <summary>
/// The desired state of the host's own namespace changed; answered by <see cref="KernelReport"/> after a run that saw
/// it.
/// </summary>
/// <param name="WithSandboxes">Look into every container as well.</param>
public sealed record Reconcile(bool WithSandboxes) : INoSerializationVerificationNeeded;

/// <summary>
/// A network has come to this host, or gone from it: the host's own namespace is to follow. Answered by
/// <see cref="NetworkFollowed"/>.
/// </summary>
/// <param name="Gone">What it was here; null: it has come.</param>
public sealed record FollowNetwork(NetworkId Network, HostNetworkState? Gone = null) : IKernelRequest;

/// <param name="IsDone">False: it takes a run, which says why; ask for one.</param>
public sealed record NetworkFollowed(bool IsDone) : INoSerializationVerificationNeeded;

/// <summary>
/// Routes to peers that should stand: all of them, which is followed by a run; or what has changed since this was last
/// said, and that alone is applied.
/// </summary>
public sealed record PeerRoutes(bool IsWhole, ImmutableArray<Route> Adds, ImmutableArray<Route> Removes)
    : IKernelRequest;

/// <summary>
/// From a reconciler that was started again, to whoever tells it what has changed: tell all. Published, too, when it
/// starts again.
/// </summary>
public sealed class AllPeerRoutes : INoSerializationVerificationNeeded
{
    private AllPeerRoutes() { }

    public static AllPeerRoutes Instance { get; } = new();
}

/// <summary>
/// Of routes that follow from the host's own journal, those that one event has changed: they need no look at the whole
/// table.
/// </summary>
public sealed record OwnRoute(Route Route, bool Stands = true) : IKernelRequest;

/// <summary>This host is fenced, or is no more: what it announces to routers follows. Published.</summary>
public sealed class FenceChanged : INoSerializationVerificationNeeded
{
    private FenceChanged() { }

    public static FenceChanged Instance { get; } = new();
}

/// <summary>Somebody changed the kernel.</summary>
public sealed record KernelChanged(KernelChanges Changes) : INoSerializationVerificationNeeded;

/// <summary>What a run found and did. Published after each.</summary>
/// <param name="Observed">Before the run.</param>
/// <param name="Failed">Operations that the kernel refused.</param>
/// <param name="Writes">How many operations were applied; zero when nothing had changed.</param>
public sealed record KernelReport(
    ObservedKernel Observed,
    ImmutableArray<KernelProblem> Problems,
    ImmutableArray<(KernelOp Op, KernelFault Fault)> Failed,
    int Writes
) : INoSerializationVerificationNeeded
{
    /// <summary>Endpoints whose namespace is no more.</summary>
    public ImmutableArray<EndpointId> Gone { get; init; } = [];

    /// <summary>
    /// Namespaces that are no more, with nothing of ours left: they are looked for again only if an endpoint is joined
    /// to them.
    /// </summary>
    public ImmutableHashSet<Sandbox> Ended { get; init; } = [];

    /// <summary>Links of containers that the journal does not know.</summary>
    public StrayLinks Strays { get; init; } = StrayLinks.None;

    /// <summary>All namespaces of the machine have been looked through since this node started.</summary>
    public bool IsSurveyed { get; init; }

    /// <summary>Why the last run was aborted, or null if it completed.</summary>
    public string? Failure { get; init; }

    /// <summary>The refusal for new addresses while the search for <see cref="Strays"/> fails, or null.</summary>
    public Refusal? SurveyRefusal =>
        IsSurveyed || Failure is null
            ? null
            : new(
                RefusalCodes.KernelRefused,
                $"the search for running containers failed ({Failure}), so this host allocates no addresses. "
                    + "See 'journalctl -u ipvland'. The node retries automatically."
            );

    /// <summary>Routes of ours, to other hosts or for this host's own blocks, that the kernel does not go by.</summary>
    public ImmutableDictionary<Prefix, RouteOverruled> Overruled { get; init; } = [];

    /// <summary>What is wrong with a network on this host, and so with each endpoint of it; null: nothing.</summary>
    public KernelProblem? Of(NetworkId network) =>
        Problems.FirstOrDefault(p => p.Endpoint is null && p.Networks.Contains(network));

    /// <summary>Returns the report of a run that failed, which keeps the findings of this one.</summary>
    public KernelReport Aborted(Exception cause) =>
        this with
        {
            Writes = 0,
            Gone = [],
            Failure = cause.GetBaseException().Message,
        };

    public static KernelReport Empty { get; } = new(ObservedKernel.Empty, [], [], 0);
}
