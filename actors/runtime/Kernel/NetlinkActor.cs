using System.Diagnostics;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>Applies kernel operations. The reply is <see cref="OpsApplied"/>.</summary>
public sealed record ApplyOps(ImmutableArray<KernelOp> Ops);

/// <param name="Faults">The error of each operation, in order, or null where it succeeded.</param>
public sealed record OpsApplied(ImmutableArray<KernelOp> Ops, ImmutableArray<KernelFault?> Faults);

/// <summary>
/// Reads the host namespace and the given container namespaces. The reply is <see cref="ObservedKernel"/>.
/// </summary>
public sealed record ObserveKernel(ImmutableArray<Sandbox> Sandboxes);

/// <summary>Reads the host's links and addresses. The reply is <see cref="ObservedKernel"/>.</summary>
public sealed record ObserveLinks;

/// <summary>Finds a host link by name. The reply is <see cref="LinkFound"/>.</summary>
public sealed record FindLink(LinkName Name);

/// <param name="Link">The link, or null if it does not exist.</param>
public sealed record LinkFound(ObservedLink? Link);

/// <summary>Searches a parent for other programs' ipvlan links. The reply is <see cref="ModeConflictFound"/>.</summary>
public sealed record FindModeConflict(LinkName Parent, IpvlanMode Mode, IpvlanFlag Flag);

/// <param name="Link">A link with another mode or flag, or null if there is none.</param>
public sealed record ModeConflictFound(ForeignLink? Link);

/// <summary>Searches all namespaces for links on a parent. The reply is <see cref="ObstacleFound"/>.</summary>
public sealed record FindObstacle(LinkName Parent);

public sealed record ObstacleFound(ParentObstacle? Obstacle);

/// <summary>Searches ipvlan links for addresses. The reply is <see cref="AddressesFound"/>.</summary>
public sealed record FindAddresses(AddressSearch Search);

public sealed record AddressesFound(ImmutableArray<LinkAddress> Addresses);

/// <summary>Reads a single container namespace. The reply is <see cref="ObservedSandbox"/>.</summary>
public sealed record ObserveOneSandbox(Sandbox Sandbox);

/// <summary>Reads these sandboxes. The reply is <see cref="SandboxesObserved"/>.</summary>
public sealed record ObserveSandboxes(ImmutableArray<Sandbox> Sandboxes);

public sealed record SandboxesObserved(ImmutableArray<ObservedSandbox> Sandboxes);

/// <summary>Scans all namespaces for our ipvlan links. The reply is <see cref="SandboxesFound"/>.</summary>
public sealed record DiscoverSandboxes(ImmutableHashSet<ulong> ExcludedInodes);

public sealed record SandboxesFound(ImmutableArray<ObservedSandbox> Sandboxes);

/// <summary>Reads the neighbour state of next hops. The reply is <see cref="NeighboursObserved"/>.</summary>
public sealed record ObserveNeighbours(ImmutableArray<Hop> Hops);

public sealed record NeighboursObserved(ImmutableArray<(Hop Hop, NeighbourState State)> Neighbours);

/// <summary>Probes a link for addresses in use. The reply is <see cref="AddressProbeResult"/>.</summary>
public sealed record AddressProbeRequest(
    LinkName Link,
    IpvlanMode Mode,
    ImmutableArray<Ip> Addresses,
    ProbeOptions Options
);

public sealed record AddressProbeResult(ImmutableArray<ProbeReply> Replies);

/// <summary>
/// Finds the given routes that another program's routes override. The reply is <see cref="ShadowedRoutesFound"/>.
/// </summary>
public sealed record ShadowedRoutesRequest(ImmutableArray<Route> Routes);

public sealed record ShadowedRoutesFound(ImmutableArray<ShadowedRoute> Routes);

/// <summary>Identifies the namespace at a path. The reply is <see cref="SandboxIdentified"/>.</summary>
public sealed record IdentifySandbox(string Path);

public sealed record SandboxIdentified(Sandbox? Sandbox, KernelFault? Fault);

/// <summary>Probes for supported link types. The reply is <see cref="KernelFeatures"/>.</summary>
public sealed record ProbeKernel;

/// <summary>
/// A netlink worker with a dedicated thread, and the only user of its <see cref="IKernel"/>. Applies all queued
/// operations as one batch.
/// </summary>
public sealed class NetlinkActor(Func<IKernel> openKernel) : UntypedActor
{
    private readonly List<(IActorRef Asker, ApplyOps Request)> _pending = [];
    private readonly IKernel _kernel = openKernel();
    private IDisposable? _natWatch;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ApplyOps apply:
                // Requests already in the mailbox precede the Flush and so join this batch.
                if (_pending.Count == 0)
                    Self.Tell(new Flush());
                _pending.Add((Sender, apply));
                break;
            case Flush:
                ApplyPending();
                break;
            case ObserveKernel observe:
                ApplyPending();
                Sender.Tell(Read(() => _kernel.Observe(observe.Sandboxes)));
                break;
            case ObserveLinks:
                ApplyPending();
                Sender.Tell(Read(_kernel.ObserveLinks));
                break;
            case FindLink find:
                ApplyPending();
                Sender.Tell(Read(() => new LinkFound(_kernel.Find(find.Name))));
                break;
            case FindModeConflict query:
                Sender.Tell(
                    Read(() => new ModeConflictFound(_kernel.FindModeConflict(query.Parent, query.Mode, query.Flag)))
                );
                break;
            case FindObstacle query:
                Sender.Tell(Read(() => new ObstacleFound(_kernel.FindObstacles([query.Parent]).FirstOrDefault())));
                break;
            case FindAddresses query:
                Sender.Tell(Read(() => new AddressesFound(_kernel.FindAddresses(query.Search))));
                break;
            case ObserveOneSandbox query:
                ApplyPending();
                Sender.Tell(Read(() => _kernel.ObserveSandbox(query.Sandbox)));
                break;
            case ObserveSandboxes query:
                ApplyPending();
                Sender.Tell(Read(() => new SandboxesObserved([.. query.Sandboxes.Select(_kernel.ObserveSandbox)])));
                break;
            case DiscoverSandboxes survey:
                Sender.Tell(Read(() => new SandboxesFound(_kernel.ScanNamespaces(survey.ExcludedInodes))));
                break;
            case ObserveNeighbours query:
                Sender.Tell(
                    Read(() => new NeighboursObserved([.. query.Hops.Zip(_kernel.CheckNeighbours(query.Hops))]))
                );
                break;
            case AddressProbeRequest probe:
                ProbeAddresses(probe).PipeTo(Sender);
                break;
            case OpenDhcpChannel open:
                Sender.Tell(Read(() => new DhcpChannelOpened(_kernel.OpenDhcp(open.Parent))));
                break;
            case ShadowedRoutesRequest query:
                ApplyPending();
                Sender.Tell(Read(() => new ShadowedRoutesFound(_kernel.FindShadowedRoutes(query.Routes))));
                break;
            case ObserveNat(var subscriber):
                ApplyPending();
                // The reconciler treats the table like routes: it reads the host again, but not the containers.
                _natWatch ??= _kernel.WatchNat(() => subscriber.Tell(new KernelChanged(KernelChanges.Routes), null));
                Sender.Tell(Read(() => new NatObserved(_kernel.ReadNat())));
                break;
            case FindBoundPort query:
                Sender.Tell(Read(() => new BoundPortFound(_kernel.FindBoundPort(query.Ports))));
                break;
            case IdentifySandbox identify:
                var (sandbox, fault) = _kernel.ResolveSandbox(identify.Path);
                Sender.Tell(new SandboxIdentified(sandbox, fault));
                break;
            case ProbeKernel:
                Sender.Tell(_kernel.Probe());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Fails pending requests before a restart. The actor has no other state to preserve.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
        foreach (var replyTo in _pending.Select(w => w.Asker).Append(Sender))
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        _natWatch?.Dispose();
        _kernel.Dispose();
    }

    /// <summary>Runs a read and returns an I/O error to the caller instead of failing the actor.</summary>
    private static object Read(Func<object> read)
    {
        try
        {
            return read();
        }
        catch (IOException e)
        {
            return new Status.Failure(e);
        }
    }

    private async Task<AddressProbeResult> ProbeAddresses(AddressProbeRequest probe) =>
        new(await _kernel.ProbeAddresses(probe.Link, probe.Mode, probe.Addresses, probe.Options));

    private void ApplyPending()
    {
        if (_pending.Count == 0)
            return;
        var batch = _pending.ToImmutableArray();
        ImmutableArray<KernelOp> ops = [.. batch.SelectMany(b => b.Request.Ops)];
        var started = Stopwatch.GetTimestamp();
        var faults = _kernel.Apply(ops);
        Instruments.RecordKernelBatch(ops, faults, Stopwatch.GetElapsedTime(started));
        _pending.Clear();
        var next = 0;
        foreach (var (replyTo, request) in batch)
        {
            replyTo.Tell(new OpsApplied(request.Ops, faults.Slice(next, request.Ops.Length)));
            next += request.Ops.Length;
        }
    }

    private sealed record Flush;
}
