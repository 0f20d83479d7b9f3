using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>Tells <see cref="SqliteRegistryActor"/> in which tenure to run the registry, or null to stop it.</summary>
internal sealed record RunRegistry(long? Tenure);

/// <summary>
/// Receives the registry requests of a SQLite cluster on every host, and runs the registry while it is placed here.
/// A deposed leader does not know that it is one, so no answer leaves until a majority has confirmed its leadership,
/// either by storing a write or before the request is handled.
/// </summary>
internal sealed class SqliteRegistryActor(Supervised registry, IReplica replica, IActorRef feeds)
    : UntypedActor,
        IWithTimers
{
    /// <summary>How long a request waits for the registry to start. Other hosts can learn of it first.</summary>
    private static readonly TimeSpan StartGracePeriod = TimeSpan.FromSeconds(1);

    private static readonly RegistryRefused NotHere = new(
        new(
            RefusalCodes.RegistryUnreachable,
            "the registry has no leader or is moving to another host. No changes were made. Check 'ipvlanctl cluster "
                + "status', then retry."
        )
    );

    private readonly List<(IRegistryRequest Request, IActorRef ReplyTo)> _waiting = [];

    /// <summary>Each host's process, as of its last confirmed registration with the running registry.</summary>
    private readonly Dictionary<HostId, Guid> _registered = [];
    private IActorRef? _running;
    private bool _isStopping;
    private long? _wanted;

    public ITimerScheduler Timers { get; set; } = null!;

    private IActorRef? Registry => _isStopping ? null : _running;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RunRegistry run when run.Tenure != _wanted:
                Registry?.Tell(new RegistryActor.Stop());
                (_isStopping, _wanted) = (_running is not null, run.Tenure);
                StartIfWanted();
                break;
            case RunRegistry:
                break;
            case Terminated:
                (_running, _isStopping) = (null, false);
                _registered.Clear();
                feeds.Tell(new StopPublishingCatalogue());
                StartIfWanted();
                break;
            case IRegistryRequest request:
                Handle(request, Sender);
                break;
            case Confirmed { Registry: { } confirmed } passed when confirmed.Equals(Registry):
                if (passed.Request is RegisterHostRequest registration)
                    _registered[registration.Stamp.Host] = registration.InstanceId;
                confirmed.Forward(passed.Request);
                break;
            case Confirmed:
                Sender.Tell(NotHere);
                break;
            case GraceEnded:
                _waiting.ForEach(w => w.ReplyTo.Tell(NotHere));
                _waiting.Clear();
                break;
            default:
                Registry?.Forward(message);
                break;
        }
    }

    private void StartIfWanted()
    {
        if (_running is not null || _wanted is null)
            return;
        _running = Context.Watch(registry.Start(Context, "lasting"));
        _waiting.ForEach(w => Handle(w.Request, w.ReplyTo));
        _waiting.Clear();
    }

    private void Handle(IRegistryRequest request, IActorRef replyTo)
    {
        if (Registry is not { } running)
        {
            if (_waiting.Count == 0)
                Timers.StartSingleTimer(new GraceEnded(), new GraceEnded(), StartGracePeriod);
            _waiting.Add((request, replyTo));
        }
        else if (replica.Tenure is { Election: 0 } || IsRefresh(request))
        {
            running.Tell(request, replyTo);
        }
        else if (request is ClaimBlockRequest)
        {
            Claim(running, request).PipeTo(replyTo, failure: _ => RegistryRefused.From(FailureReplies.Interrupted));
        }
        else
        {
            replica
                .Confirm()
                .PipeTo(
                    Self,
                    replyTo,
                    success: () => new Confirmed(request, running),
                    failure: _ => new Confirmed(request, null)
                );
        }
    }

    /// <summary>A host repeats its registration every few seconds. The reply to that ends no fence.</summary>
    private bool IsRefresh(IRegistryRequest request) =>
        request is RegisterHostRequest { MustConfirm: false, NeedsMerge: false } registration
        && _registered.GetValueOrDefault(request.Stamp.Host) == registration.InstanceId;

    /// <summary>Saves a round trip. A grant is a write, so only a refusal needs confirmation.</summary>
    private async Task<IClusterMessage> Claim(IActorRef running, IRegistryRequest request)
    {
        var reply = await running.Ask<IClusterMessage>(request, request.Timeout);
        if (reply is RegistryRefused)
            await replica.Confirm();
        return reply;
    }

    /// <param name="Registry">The registry whose leadership was confirmed, or null if that failed.</param>
    private sealed record Confirmed(IRegistryRequest Request, IActorRef? Registry);

    private sealed record GraceEnded;
}

/// <summary>Stands where Akka's singleton manager would, so that its child has the path that all hosts use.</summary>
internal sealed class RegistryManagerActor(Props child) : UntypedActor
{
    private readonly IActorRef _child = Context.ActorOf(child, "singleton");

    protected override void OnReceive(object message) => _child.Forward(message);
}
