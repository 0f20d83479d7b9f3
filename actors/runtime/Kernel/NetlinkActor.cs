using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>Applies kernel operations. The reply is <see cref="OpsApplied"/>.</summary>
public sealed record ApplyOps(ImmutableArray<KernelOp> Ops) : INoSerializationVerificationNeeded;

/// <param name="Faults">The error of each operation, in order, or null where it succeeded.</param>
public sealed record OpsApplied(ImmutableArray<KernelOp> Ops, ImmutableArray<KernelFault?> Faults)
    : INoSerializationVerificationNeeded;

/// <summary>Reads the host's namespace and these sandboxes. The reply is <see cref="ObservedKernel"/>.</summary>
public sealed record ObserveKernel(ImmutableArray<Sandbox> Sandboxes) : INoSerializationVerificationNeeded;

/// <summary>Reads the host's links and addresses. The reply is <see cref="ObservedKernel"/>.</summary>
public sealed class ObserveLinks : INoSerializationVerificationNeeded
{
    public static readonly ObserveLinks Instance = new();
}

/// <summary>Finds a host link by name. The reply is <see cref="LinkFound"/>.</summary>
public sealed record FindLink(LinkName Name) : INoSerializationVerificationNeeded;

/// <param name="Link">The link, or null if it does not exist.</param>
public sealed record LinkFound(ObservedLink? Link) : INoSerializationVerificationNeeded;

/// <summary>Reads this sandbox alone. The reply is <see cref="ObservedSandbox"/>.</summary>
public sealed record LookIntoSandbox(Sandbox Sandbox) : INoSerializationVerificationNeeded;

/// <summary>Reads these sandboxes. The reply is <see cref="SandboxesSeen"/>.</summary>
public sealed record LookIntoSandboxes(ImmutableArray<Sandbox> Sandboxes) : INoSerializationVerificationNeeded;

public sealed record SandboxesSeen(ImmutableArray<ObservedSandbox> Sandboxes) : INoSerializationVerificationNeeded;

/// <summary>Scans all namespaces for our slaves. The reply is <see cref="SandboxesFound"/>.</summary>
public sealed record SurveySandboxes(ImmutableHashSet<ulong> But) : INoSerializationVerificationNeeded;

public sealed record SandboxesFound(ImmutableArray<ObservedSandbox> Sandboxes) : INoSerializationVerificationNeeded;

/// <summary>Reads the neighbour state of next hops. The reply is <see cref="NeighboursSeen"/>.</summary>
public sealed record LookAtNeighbours(ImmutableArray<Hop> Hops) : INoSerializationVerificationNeeded;

public sealed record NeighboursSeen(ImmutableArray<(Hop Hop, NeighbourState State)> Neighbours)
    : INoSerializationVerificationNeeded;

/// <summary>Probes a link for addresses in use. The reply is <see cref="AddressesAnswered"/>.</summary>
public sealed record AskForAddresses(LinkName Link, IpvlanMode Mode, ImmutableArray<Ip> Addresses)
    : INoSerializationVerificationNeeded;

/// <param name="By">The MAC address that responded for each IP address.</param>
public sealed record AddressesAnswered(ImmutableDictionary<Ip, string> By) : INoSerializationVerificationNeeded;

/// <summary>Finds which of these routes are shadowed. The reply is <see cref="RoutesOverruled"/>.</summary>
public sealed record LookForOverruled(ImmutableArray<Route> Ours) : INoSerializationVerificationNeeded;

public sealed record RoutesOverruled(ImmutableArray<RouteOverruled> Routes) : INoSerializationVerificationNeeded;

/// <summary>Identifies the namespace at a path. The reply is <see cref="SandboxIdentified"/>.</summary>
public sealed record IdentifySandbox(string Path) : INoSerializationVerificationNeeded;

public sealed record SandboxIdentified(Sandbox? Sandbox, KernelFault? Fault) : INoSerializationVerificationNeeded;

/// <summary>Probes for supported link types. The reply is <see cref="KernelAbilities"/>.</summary>
public sealed class ProbeKernel : INoSerializationVerificationNeeded
{
    public static readonly ProbeKernel Instance = new();
}

/// <summary>
/// A netlink worker with a dedicated thread, and the only user of its <see cref="IKernel"/>. Applies all queued
/// operations as one batch.
/// </summary>
public sealed class NetlinkActor(Func<IKernel> open) : UntypedActor
{
    private readonly List<(IActorRef Asker, ApplyOps Request)> _waiting = [];
    private readonly IKernel _kernel = open();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ApplyOps apply:
                // Requests already in the mailbox precede the Flush and so join this batch.
                if (_waiting.Count == 0)
                    Self.Tell(Flush.Instance);
                _waiting.Add((Sender, apply));
                break;
            case Flush:
                ApplyWaiting();
                break;
            case ObserveKernel observe:
                ApplyWaiting();
                Sender.Tell(Read(() => _kernel.Observe(observe.Sandboxes)));
                break;
            case ObserveLinks:
                ApplyWaiting();
                Sender.Tell(Read(_kernel.ObserveLinks));
                break;
            case FindLink find:
                ApplyWaiting();
                Sender.Tell(Read(() => new LinkFound(_kernel.Find(find.Name))));
                break;
            case LookIntoSandbox look:
                ApplyWaiting();
                Sender.Tell(Read(() => _kernel.Look(look.Sandbox)));
                break;
            case LookIntoSandboxes look:
                ApplyWaiting();
                Sender.Tell(Read(() => new SandboxesSeen([.. look.Sandboxes.Select(_kernel.Look)])));
                break;
            case SurveySandboxes survey:
                Sender.Tell(Read(() => new SandboxesFound(_kernel.Survey(survey.But))));
                break;
            case LookAtNeighbours look:
                Sender.Tell(Read(() => new NeighboursSeen([.. look.Hops.Zip(_kernel.Neighbours(look.Hops))])));
                break;
            case AskForAddresses ask:
                Sender.Tell(Read(() => new AddressesAnswered(_kernel.WhoHas(ask.Link, ask.Mode, ask.Addresses))));
                break;
            case LookForOverruled look:
                ApplyWaiting();
                Sender.Tell(Read(() => new RoutesOverruled(_kernel.Overruled(look.Ours))));
                break;
            case IdentifySandbox identify:
                var (sandbox, fault) = _kernel.Identify(identify.Path);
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
        foreach (var asker in _waiting.Select(w => w.Asker).Append(Sender))
            Unanswered.Tell(asker, Unanswered.InHost(Unanswered.Interrupted));
        base.PreRestart(reason, message);
    }

    protected override void PostStop() => _kernel.Dispose();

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

    private void ApplyWaiting()
    {
        if (_waiting.Count == 0)
            return;
        var batch = _waiting.ToImmutableArray();
        ImmutableArray<KernelOp> ops = [.. batch.SelectMany(b => b.Request.Ops)];
        var started = Stopwatch.GetTimestamp();
        var faults = _kernel.Apply(ops);
        Instruments.Applied(ops, faults, Stopwatch.GetElapsedTime(started));
        _waiting.Clear();
        var next = 0;
        foreach (var (asker, request) in batch)
        {
            asker.Tell(new OpsApplied(request.Ops, faults.Slice(next, request.Ops.Length)));
            next += request.Ops.Length;
        }
    }

    private sealed class Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }
}
