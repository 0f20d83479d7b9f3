using System.Diagnostics;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <param name="Faults">The error of each operation, in order, or null where it succeeded.</param>
public sealed record OpsApplied(ImmutableArray<KernelOp> Ops, ImmutableArray<KernelFault?> Faults);

/// <summary>Reads the kernel on the worker's thread. The reply is <see cref="QueryResult"/>.</summary>
/// <param name="FollowsOps">Whether the result must reflect the operations that were sent earlier.</param>
internal sealed record KernelQuery(Func<IKernel, object?> Read, bool FollowsOps);

internal sealed record QueryResult(object? Value);

/// <summary>Has changes to the host's nftables tables published as <see cref="KernelChanged"/> from now on.</summary>
internal sealed record WatchTables;

public sealed record NeighboursObserved(ImmutableArray<(Hop Hop, NeighbourState State)> Neighbours);

/// <summary>Probes a link for addresses in use. The reply is <see cref="AddressProbeResult"/>.</summary>
public sealed record AddressProbeRequest(
    LinkName Link,
    IpvlanMode Mode,
    ImmutableArray<Ip> Addresses,
    ProbeOptions Options
);

public sealed record AddressProbeResult(ImmutableArray<ProbeReply> Replies);

/// <summary>Identifies the namespace at a path. The reply is <see cref="SandboxIdentified"/>.</summary>
public sealed record IdentifySandbox(string Path);

public sealed record SandboxIdentified(Sandbox? Sandbox, KernelFault? Fault);

/// <summary>Probes for supported link types. The reply is <see cref="KernelFeatures"/>.</summary>
public sealed record ProbeKernel;

/// <summary>
/// A netlink worker with a dedicated thread, and the only user of its <see cref="IKernel"/>. A message that
/// is an array of operations gets the reply <see cref="OpsApplied"/>. All queued operations are applied as one batch.
/// </summary>
public sealed class NetlinkActor(Func<IKernel> openKernel) : UntypedActor
{
    private readonly List<(IActorRef ReplyTo, ImmutableArray<KernelOp> Ops)> _pending = [];
    private readonly IKernel _kernel = openKernel();
    private IDisposable? _tableWatch;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ImmutableArray<KernelOp> ops:
                // Requests already in the mailbox precede the Flush and so join this batch.
                if (_pending.Count == 0)
                    Self.Tell(new Flush());
                _pending.Add((Sender, ops));
                break;
            case Flush:
                ApplyPending();
                break;
            case KernelQuery query:
                if (query.FollowsOps)
                    ApplyPending();
                Sender.Tell(Read(query.Read));
                break;
            case AddressProbeRequest probe:
                ProbeAddresses(probe).PipeTo(Sender);
                break;
            case WatchTables:
                // The reconciler treats the tables like routes: it reads the host, but not the containers.
                var events = Context.System.EventStream;
                _tableWatch ??= _kernel.WatchTables(() => events.Publish(new KernelChanged(KernelChanges.Routes)));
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
        foreach (var replyTo in _pending.Select(p => p.ReplyTo).Append(Sender))
            FailureReplies.Tell(replyTo, FailureReplies.ToLocalReply(FailureReplies.Interrupted));
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        _tableWatch?.Dispose();
        _kernel.Dispose();
    }

    /// <summary>Runs a read and returns an I/O error to the caller instead of failing the actor.</summary>
    private object Read(Func<IKernel, object?> read)
    {
        try
        {
            return new QueryResult(read(_kernel));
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
        ImmutableArray<KernelOp> ops = [.. batch.SelectMany(b => b.Ops)];
        var started = Stopwatch.GetTimestamp();
        var faults = _kernel.Apply(ops);
        Instruments.RecordKernelBatch(ops, faults, Stopwatch.GetElapsedTime(started));
        _pending.Clear();
        var next = 0;
        foreach (var (replyTo, request) in batch)
        {
            replyTo.Tell(new OpsApplied(request, faults.Slice(next, request.Length)));
            next += request.Length;
        }
    }

    private sealed record Flush;
}
