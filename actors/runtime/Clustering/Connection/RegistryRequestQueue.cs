using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Sends this host's requests to the registry, in order, and retries them while the registry restarts or moves. This is
/// the only place on the host where they wait. Runs inside <see cref="ClusterSupervisor"/>.
/// </summary>
/// <remarks>
/// A request first waits until the host has tried to register, because the registry refuses unknown hosts. It is then
/// assigned to the current connection and waits for the registry. It is never sent through a later connection, which
/// may lead to another cluster, or after its caller's timeout.
/// </remarks>
internal sealed class RegistryRequestQueue(
    IActorRef supervisor,
    ClusterConnection connection,
    ClusterStatus status,
    TimeProvider clock,
    ILoggingAdapter log
)
{
    /// <summary>How long a request for an address block waits for a reconnect. Other requests do not wait.</summary>
    private static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly long _origin = clock.GetTimestamp();
    private readonly List<Entry> _waiting = [];
    private Session _session = new(TimeSpan.Zero);

    private TimeSpan Now => clock.GetElapsedTime(_origin);

    public void Send(IRegistryRequest request, IActorRef replyTo)
    {
        // A registration after the request to leave would add this host again.
        if (request is RegisterHostRequest && _session.IsLeaving)
            return;
        Enqueue(new(request, replyTo, Now) { Session = request is RegisterHostRequest ? _session : null });
    }

    /// <summary>Handles a new request, or one that came back to the supervisor for another attempt.</summary>
    public void Enqueue(Entry entry)
    {
        if (!TryFinishWaiting(entry))
            _waiting.Add(entry);
    }

    /// <summary>Sends the requests that can be sent, and refuses those that cannot wait any longer.</summary>
    public void Flush() => _waiting.RemoveAll(TryFinishWaiting);

    public void OnOpened() => _session = new(Now);

    public void OnAdmitted() => _session.IsAdmitted = true;

    public void OnRegistrationEnded()
    {
        _session.HasTriedToRegister = true;
        Flush();
    }

    /// <summary>Switches to a new registry, or to none. Unanswered idempotent requests are sent again.</summary>
    public void OnRegistryLocated(IActorRef? registry)
    {
        _session.Registry?.Stopped.Cancel();
        _session.Registry = registry is null ? null : new(registry, new());
        Flush();
    }

    /// <summary>Fails the waiting requests when the supervisor stops.</summary>
    public void Stop()
    {
        var interrupted = RegistryRefused.From(FailureReplies.Interrupted);
        foreach (var entry in _waiting)
            entry.ReplyTo.Tell(entry.Session is null ? DisconnectedReplies.NotJoined : interrupted);
    }

    /// <returns>True if the request was sent or refused.</returns>
    private bool TryFinishWaiting(Entry entry)
    {
        if ((Now >= entry.Deadline ? TimedOut(entry) : CheckCanWait(entry)) is { } refusal)
        {
            entry.ReplyTo.Tell(refusal);
            return true;
        }

        if (entry.Session is null && connection.IsOpen && _session.HasTriedToRegister)
            Assign(entry);
        if (entry.Session?.Registry is not { } registry)
            return false;
        var stopped = IsIdempotent(entry.Request) ? registry.Stopped.Token : CancellationToken.None;
        Attempt(entry, registry.Actor, stopped).PipeTo(entry.ReplyTo); // Pipes only an unexpected failure.
        return true;
    }

    /// <summary>Returns why a request may not wait for a usable connection, or null if it may or has one.</summary>
    private RegistryRefused? CheckCanWait(Entry entry)
    {
        if (entry.Session is not null)
            return null;
        if (connection.HasLeft)
            return DisconnectedReplies.HasLeft;
        var isJoining = Now - _session.OpenedAt < ClusterNodeActor.RequestTimeout;
        if (connection.IsOpen)
            return _session.IsAdmitted || isJoining ? null : DisconnectedReplies.NotJoined;
        return entry.Request is ClaimBlockRequest && Now - entry.TimedFrom < ReconnectTimeout
            ? null
            : DisconnectedReplies.NotConnected(status.Problem);
    }

    private void Assign(Entry entry)
    {
        entry.Session = _session;
        if (Now is var now && now + ClusterNodeActor.RequestTimeout < entry.Deadline)
            (entry.TimedFrom, entry.Deadline) = (now, now + ClusterNodeActor.RequestTimeout);
        _session.IsLeaving |= entry.Request is LeaveClusterRequest;
        if (entry.Request is ForgetHostRequest forget)
            DownWithoutRegistry(connection.Cluster!.System, forget.Host);
    }

    /// <summary>Sends a request once. The rest runs outside the actor, so that the reply passes no mailbox.</summary>
    private async Task Attempt(Entry entry, IActorRef registry, CancellationToken stopped)
    {
        try
        {
            // Ask would wait indefinitely if the deadline had just passed.
            var timeout = TimeSpan.FromTicks(Math.Max(1, (entry.Deadline - Now).Ticks));
            var reply = await registry.Ask<IClusterMessage>(entry.Request, timeout, stopped);
            if (!IsTransient(entry.Request, reply) || entry.Deadline - Now < 4 * RetryInterval)
            {
                entry.ReplyTo.Tell(reply, ActorRefs.NoSender);
                return;
            }

            await Task.Delay(RetryInterval, CancellationToken.None);
        }
        catch (AskTimeoutException)
        {
            entry.ReplyTo.Tell(TimedOut(entry), ActorRefs.NoSender);
            return;
        }
        catch (OperationCanceledException)
        {
            // The registry has stopped, so the request waits for its successor.
        }

        supervisor.Tell(entry, entry.ReplyTo);
    }

    /// <summary>
    /// Marks an unreachable host as down when no registry is running to do so. The registry cannot move to a new host
    /// while its old host is still a cluster member.
    /// </summary>
    private void DownWithoutRegistry(ActorSystem system, HostId lost)
    {
        if (
            ClusterRoster.Get(system).Current is { Registry: null, IsSelfMember: true }
            && new ClusterDirectory(system).DownUnreachable(lost)
        )
        {
            log.Warning(
                "marked host {Host} as down for 'ipvlanctl cluster forget'. Its address blocks cannot be released "
                    + "until the registry is available",
                lost
            );
        }
    }

    /// <summary>Checks whether a request may be sent again although it may already have taken effect.</summary>
    private static bool IsIdempotent(IRegistryRequest request) =>
        request is ClaimBlockRequest or ReleaseBlocksRequest or RegisterHostRequest or CreateNetworkRequest;

    /// <summary>
    /// Returns whether to retry. Block requests are also retried while the registry stops or recovers, because starting
    /// containers depend on them.
    /// </summary>
    private static bool IsTransient(IRegistryRequest request, IClusterMessage reply) =>
        (reply as RegistryRefused)?.Reason.Code switch
        {
            RefusalCodes.RegistryUnreachable => true,
            RefusalCodes.NotReady or RefusalCodes.OutcomeUnknown => request is ClaimBlockRequest,
            _ => reply is RegistryRefused refused && FailureReplies.IsNotStarted(refused.Reason),
        };

    private static RegistryRefused TimedOut(Entry entry) =>
        DisconnectedReplies.TimedOut(entry.Deadline - entry.TimedFrom);

    internal sealed class Entry(IRegistryRequest request, IActorRef replyTo, TimeSpan queuedAt)
    {
        public IRegistryRequest Request { get; } = request;

        public IActorRef ReplyTo => replyTo;

        /// <summary>The connection that the request is assigned to, or null if it has none yet.</summary>
        public Session? Session { get; set; }

        /// <summary>The start of the period that ends with <see cref="Deadline"/>.</summary>
        public TimeSpan TimedFrom { get; set; } = queuedAt;

        /// <summary>The caller's deadline. It is shortened once the request only waits for the registry.</summary>
        public TimeSpan Deadline { get; set; } = queuedAt + request.Timeout;
    }

    /// <summary>The progress of one cluster connection towards the registry.</summary>
    internal sealed class Session(TimeSpan openedAt)
    {
        public TimeSpan OpenedAt => openedAt;

        public bool IsAdmitted { get; set; }

        public bool HasTriedToRegister { get; set; }

        public bool IsLeaving { get; set; }

        public RunningRegistry? Registry { get; set; }
    }

    internal sealed record RunningRegistry(IActorRef Actor, CancellationTokenSource Stopped);
}
